// Keys with one winner: of several clients that change one at once, one succeeds, and the others
// are told.
#include <gtest/gtest.h>

#include <chrono>

#include "daemon/node/local/local_store.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

using namespace std::chrono_literals;
using test::TestCluster;
using wire::DelRequest;
using wire::GetRequest;
using wire::PutRequest;

const Bytes lock = ".lock/job";

wire::ClientReply create(TestCluster& rig, std::size_t node, const Bytes& value) {
    return rig.call(node, PutRequest{.key = lock, .value = value, .if_absent = true});
}

wire::ClientReply swap(TestCluster& rig, std::size_t node, const Bytes& value,
                       const Bytes& context) {
    return rig.call(
        node,
        PutRequest{.key = lock, .value = value, .mode = PutMode::context, .context = context});
}

Bytes context_of(const wire::ClientReply& reply) {
    const auto* put = std::get_if<wire::PutReply>(&reply);
    EXPECT_TRUE(put);
    return put ? put->context : Bytes{};
}

Code refusal(const wire::ClientReply& reply) {
    const auto* error = std::get_if<wire::ErrorReply>(&reply);
    EXPECT_TRUE(error);
    return error ? static_cast<Code>(error->code) : Code::internal;
}

std::uint64_t round_at(TestCluster& rig, std::size_t node) {
    const auto reply = rig.call(node, GetRequest{lock});
    const auto* got = std::get_if<wire::GetReply>(&reply);
    EXPECT_TRUE(got && got->versions.size() == 1);
    return got && !got->versions.empty() ? got->versions[0].counter : 0;
}

std::size_t register_rows(TestCluster& rig, std::size_t node) {
    std::size_t rows = 0;
    (void)rig.storage(node).scan(Table::notes(), "register/", {}, [&](BytesView key, BytesView) {
        rows += key.starts_with("register/") && key.find(lock) != BytesView::npos ? 1 : 0;
        return true;
    });
    return rows;
}

TEST(registers, a_write_succeeds_after_another_coordinator_has_deleted_the_key) {
    TestCluster rig;
    context_of(create(rig, 0, "first"));
    ASSERT_TRUE(std::holds_alternative<wire::DelReply>(rig.call(1, DelRequest{.key = lock})));
    rig.settle();
    EXPECT_TRUE(std::holds_alternative<wire::PutReply>(
        rig.call(0, PutRequest{.key = lock, .value = "second"})));
}

TEST(registers, one_of_those_that_create_a_key_at_once_succeeds) {
    TestCluster rig;
    std::vector<std::size_t> requests;
    for (std::size_t node = 0; node < 3; ++node)
        requests.push_back(rig.ask(
            node, PutRequest{.key = lock, .value = "n" + std::to_string(node), .if_absent = true}));
    rig.settle();
    rig.pass(1s);
    std::string winner;
    for (std::size_t node = 0; node < 3; ++node) {
        const auto* answer = rig.answer(requests[node]);
        ASSERT_TRUE(answer);
        if (std::holds_alternative<wire::PutReply>(*answer))
            winner += "n" + std::to_string(node);
        else
            EXPECT_EQ(refusal(*answer), Code::exists);
    }
    for (std::size_t node = 0; node < 3; ++node) EXPECT_EQ(rig.get(node, lock), winner);
}

TEST(registers, a_stall_does_not_lengthen_the_backoff) {
    TestCluster rig;
    const std::size_t node = rig.owners(lock).front();
    std::map<std::size_t, wire::RegisterReply> held;
    rig.filter = [&](std::size_t from, std::size_t, const wire::PeerMessage& message) {
        const auto* const reply = std::get_if<wire::RegisterReply>(&message);
        if (reply) held[from] = *reply;
        return !reply;
    };
    const std::size_t request = rig.ask(node, PutRequest{.key = lock, .value = "v"});
    rig.pass(500ms);
    rig.filter = nullptr;
    for (auto& [from, reply] : held) {
        reply.granted = false;
        rig.deliver(from, node, reply);
    }
    ASSERT_FALSE(rig.answer(request));
    rig.pass(150ms);
    ASSERT_TRUE(rig.answer(request));
    EXPECT_EQ(rig.get(node, lock), "v");
}

TEST(registers, a_context_wins_only_if_nobody_has_changed_the_key_since) {
    TestCluster rig;
    const Bytes first = context_of(create(rig, 0, "a"));
    const Bytes second = context_of(swap(rig, 1, "b", first));
    EXPECT_EQ(refusal(swap(rig, 2, "c", first)), Code::conflict);
    EXPECT_EQ(rig.get(2, lock), "b");
    context_of(swap(rig, 0, "d", second));
    EXPECT_EQ(rig.get(1, lock), "d");
}

Bytes read_context(TestCluster& rig, std::size_t node) {
    return std::get<wire::GetReply>(rig.call(node, GetRequest{lock})).context;
}

TEST(registers, the_context_of_an_absent_key_outlives_deletes_of_other_keys) {
    TestCluster rig({.cluster = {.partitions = 1}});
    const Bytes absent = read_context(rig, 0);
    (void)rig.put(1, ".lock/other", "v");
    (void)rig.call(1, DelRequest{.key = ".lock/other"});
    rig.pass(1s);
    const Bytes first = context_of(swap(rig, 2, "a", absent));
    (void)rig.call(1, DelRequest{.key = lock});
    rig.pass(1s);
    EXPECT_EQ(refusal(swap(rig, 0, "b", first)), Code::conflict);
    EXPECT_EQ(refusal(swap(rig, 0, "b", absent)), Code::conflict);
    context_of(swap(rig, 0, "b", read_context(rig, 1)));
}

TEST(registers, a_value_that_may_still_be_chosen_is_never_called_unwritten) {
    TestCluster rig({.nodes = 5, .cluster = {.copies = 5, .partitions = 8}});
    const Bytes first = context_of(create(rig, 0, "first"));
    const auto put = [&](std::size_t node, const Bytes& value) {
        const std::size_t request = rig.ask(
            node,
            PutRequest{.key = lock, .value = value, .mode = PutMode::context, .context = first});
        rig.pass(10ms);
        return request;
    };
    // Nodes 0 and 4 accept "ours"; then node 1 alone accepts "theirs", under a later ballot.
    bool hears_refusals = false;
    rig.filter = [&](std::size_t from, std::size_t to, const wire::PeerMessage& message) {
        const auto* ask = std::get_if<wire::RegisterAsk>(&message);
        if (!ask) return true;
        const bool accepts = ask->kind == wire::RegisterAsk::Kind::accept;
        // The others would publish what they have accepted.
        if (from > 1) return false;
        if (from == 1) return !accepts && (to == 2 || to == 3);
        if (!accepts) return to == 1 || to == 2;
        return ask->value.object.contains("ours") && (to == 4 || hears_refusals);
    };
    const std::size_t ours = put(0, "ours");
    (void)put(1, "theirs");
    // Node 0 finds "theirs" in the place of its value, but cannot have that chosen either.
    hears_refusals = true;
    rig.pass(5s);
    ASSERT_NE(rig.answer(ours), nullptr);
    EXPECT_EQ(std::get<wire::ErrorReply>(*rig.answer(ours)).applied, "maybe");
    rig.filter = nullptr;
    rig.stop(0);
    rig.stop(1);
    EXPECT_EQ(rig.get(4, lock), "ours");
}

TEST(registers, rounds_grow_over_a_delete_whose_tombstone_is_gone) {
    TestCluster rig;
    context_of(create(rig, 0, "a"));
    const std::uint64_t before = round_at(rig, 1);
    ASSERT_TRUE(std::holds_alternative<wire::DelReply>(rig.call(0, DelRequest{.key = lock})));
    rig.pass(1s);
    for (std::size_t node = 0; node < 3; ++node) EXPECT_EQ(register_rows(rig, node), 0u) << node;
    context_of(create(rig, 2, "b"));
    EXPECT_GT(round_at(rig, 0), before);
}

TEST(registers, a_majority_of_the_owners_is_enough_and_needed) {
    TestCluster rig;
    const Bytes first = context_of(create(rig, 0, "a"));
    rig.stop(2);
    context_of(swap(rig, 0, "b", first));
    EXPECT_EQ(rig.get(1, lock), "b");
    rig.stop(1);
    const auto refused = rig.call(0, GetRequest{lock});
    EXPECT_EQ(refusal(refused), Code::too_few_nodes);
    EXPECT_NE(std::get<wire::ErrorReply>(refused).message.find("missing: n"), std::string::npos)
        << std::get<wire::ErrorReply>(refused).message;
}

TEST(registers, who_has_lost_its_disk_copies_them_before_it_votes) {
    TestCluster rig;
    context_of(create(rig, 0, "a"));
    rig.wipe(1);
    rig.pass(5s);
    EXPECT_EQ(register_rows(rig, 1), 1u);
    rig.stop(0);
    EXPECT_EQ(rig.get(1, lock), "a");
    EXPECT_EQ(refusal(create(rig, 2, "b")), Code::exists);
}

TEST(registers, who_finds_one_damaged_copies_them_and_votes_again) {
    TestCluster rig;
    context_of(create(rig, 0, "a"));
    rig.pass(5s);
    const auto slot = RecordLocation::of(rig.routes(), position_of(lock), lock);
    ASSERT_TRUE(rig.storage(1).put(Table::notes(), register_key(slot.partition, slot.row), "bad"));
    EXPECT_EQ(rig.get(1, lock), "a");
    rig.pass(5s);
    rig.stop(0);
    EXPECT_EQ(rig.get(1, lock), "a");
}

TEST(registers, a_tombstone_stays_until_lost_ones_are_restored) {
    // The first owner leads tombstone GC.
    for (const std::size_t rank : {0U, 1U}) {
        TestCluster rig;
        const std::size_t node = rig.owners(lock).at(rank);
        context_of(create(rig, 0, "a"));
        ASSERT_TRUE(std::holds_alternative<wire::DelReply>(rig.call(0, DelRequest{.key = lock})));
        rig.pass(5s);
        rig.filter = [](std::size_t, std::size_t, const wire::PeerMessage& message) {
            return !std::holds_alternative<wire::RegisterRowsReply>(message);
        };
        const auto slot = RecordLocation::of(rig.routes(), lock);
        ASSERT_TRUE(
            rig.storage(node).put(Table::notes(), register_key(slot.partition, slot.row), "bad"));
        EXPECT_EQ(rig.get(node, lock), "");
        rig.pass(8min);
        EXPECT_EQ(rig.copies(lock), 3U);
        rig.filter = nullptr;
        rig.pass(3min);
        EXPECT_EQ(rig.copies(lock), 0U);
    }
}

TEST(registers, follow_the_ring) {
    TestCluster rig({.nodes = 5});
    context_of(create(rig, 0, "a"));
    const auto before = rig.owners(lock);
    const std::size_t leaves = before.front() == 0 ? before.back() : before.front();
    rig.leave(leaves);
    rig.pass(30s);
    const auto after = rig.owners(lock);
    EXPECT_EQ(std::ranges::find(after, leaves), after.end());
    for (const std::size_t node : after) {
        EXPECT_EQ(rig.get(node, lock), "a") << node;
        EXPECT_EQ(refusal(create(rig, node, "b")), Code::exists);
    }
    EXPECT_EQ(register_rows(rig, leaves), 0u);
}

TEST(registers, a_value_that_has_ended_is_no_value) {
    TestCluster rig;
    ASSERT_TRUE(std::holds_alternative<wire::PutReply>(rig.call(
        rig.owners(lock).front(), wire::TimedPutRequest{{.key = lock, .value = "a"}, 1000})));
    EXPECT_EQ(refusal(create(rig, 1, "b")), Code::exists);
    rig.pass(2s);
    EXPECT_EQ(rig.get(2, lock), "(gone)");
    context_of(create(rig, 1, "b"));
    EXPECT_EQ(rig.get(0, lock), "b");
}

/// What a release without registers has written, on all owners.
void store_ordinary(TestCluster& rig, const Bytes& value) {
    Object object;
    add_version(object, {}, {{{rig.id(0), 7}, 1}, false, 1000, value});
    for (std::size_t node = 0; node < 3; ++node)
        rig.deliver((node + 1) % 3, node,
                    wire::WriteRequest{0,
                                       {},
                                       lock,
                                       wire::encode(object),
                                       rig.node((node + 1) % 3).envelope().fence,
                                       true});
}

TEST(registers, begin_with_the_value_of_an_older_release) {
    TestCluster rig;
    store_ordinary(rig, "old");
    for (std::size_t node = 0; node < 3; ++node) EXPECT_EQ(rig.get(node, lock), "old");
    EXPECT_EQ(refusal(create(rig, 0, "new")), Code::exists);
    const auto got = rig.call(1, GetRequest{lock});
    context_of(swap(rig, 2, "new", std::get<wire::GetReply>(got).context));
    for (std::size_t node = 0; node < 3; ++node) {
        EXPECT_EQ(rig.get(node, lock), "new");
        EXPECT_EQ(rig.stored(node, lock).siblings.size(), 1u) << "the record has no old sibling";
    }
}

TEST(registers, keep_an_old_value_when_another_key_is_forgotten) {
    TestCluster rig;
    store_ordinary(rig, "old");
    const Routes routes = rig.routes();
    Bytes other = ".lock/0";
    for (int i = 1;
         routes.partition_of(position_of(other)) != routes.partition_of(position_of(lock)); ++i)
        other = ".lock/" + std::to_string(i);
    context_of(rig.call(0, PutRequest{.key = other, .value = "a"}));
    ASSERT_TRUE(std::holds_alternative<wire::DelReply>(rig.call(0, DelRequest{.key = other})));
    rig.pass(1s);
    for (std::size_t node = 0; node < 3; ++node) EXPECT_EQ(rig.get(node, lock), "old");
}

TEST(registers, are_read_but_not_written_while_a_member_is_of_an_older_release) {
    TestCluster rig;
    store_ordinary(rig, "old");
    rig.deliver(1, 0, wire::GossipDigest{{}, 0, static_cast<std::uint32_t>(wire::Stores::ends)});
    EXPECT_EQ(rig.get(0, lock), "old");
    EXPECT_EQ(refusal(rig.call(0, PutRequest{.key = lock, .value = "new"})), Code::refused);
}

TEST(registers, do_not_end_by_a_rule_for_all_keys) {
    TestCluster rig;
    rig.set_rule({.prefix = "", .ttl_ms = 1000});
    context_of(create(rig, 0, "a"));
    rig.pass(5s);
    EXPECT_EQ(rig.get(1, lock), "a");
}

TEST(registers, add_up_exactly) {
    TestCluster rig;
    std::vector<std::size_t> requests;
    for (int i = 0; i < 20; ++i)
        requests.push_back(rig.ask(static_cast<std::size_t>(i % 3), wire::AddRequest{.key = lock}));
    rig.settle();
    rig.pass(1500ms);
    for (const std::size_t request : requests)
        ASSERT_TRUE(rig.answer(request) &&
                    std::holds_alternative<wire::AddReply>(*rig.answer(request)));
    EXPECT_EQ(rig.get(0, lock), "20");
}

TEST(registers, are_listed_and_dumped_like_other_keys) {
    TestCluster rig;
    context_of(create(rig, 0, "a"));
    rig.settle();
    for (std::size_t node = 0; node < 3; ++node) {
        const Object object = rig.stored(node, lock);
        ASSERT_EQ(object.siblings.size(), 1u);
        EXPECT_EQ(object.siblings[0].value, "a");
    }
    const auto state = rig.call(1, wire::StateRequest{.key = lock});
    ASSERT_TRUE(std::holds_alternative<wire::StateReply>(state));
    // A state that was read before the delete brings nothing back.
    ASSERT_TRUE(std::holds_alternative<wire::DelReply>(rig.call(0, DelRequest{.key = lock})));
    const auto merged = rig.call(
        2, wire::MergeRequest{.key = lock, .state = std::get<wire::StateReply>(state).state});
    ASSERT_TRUE(std::holds_alternative<wire::MergeReply>(merged));
    EXPECT_FALSE(std::get<wire::MergeReply>(merged).changed);
}

}  // namespace
}  // namespace dynamo
