#include "daemon/node/coordination/get.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

using test::TestCluster;
using wire::PeerMessage;

TEST(get, of_a_key_never_written_has_no_versions_but_a_context) {
    TestCluster rig;
    const auto reply = rig.call(0, wire::GetRequest{"k"});
    const auto& got = std::get<wire::GetReply>(reply);
    EXPECT_TRUE(got.versions.empty());
    EXPECT_FALSE(got.context.empty());
}

TEST(get, through_any_node_returns_what_was_put) {
    TestCluster rig({.nodes = 5});
    (void)rig.put(0, "k", "v");
    for (std::size_t i = 0; i < 5; ++i) EXPECT_EQ(rig.get(i, "k"), "v") << i;
}

TEST(get, answers_after_r_nodes_and_repairs_the_stale_one_when_it_answers_late) {
    TestCluster rig;
    (void)rig.put(0, "k", "old");
    rig.cut(0, 2);
    (void)rig.put(0, "k", "new");
    rig.heal();
    ASSERT_EQ(rig.stored(2, "k").siblings.at(0).value, "old");
    EXPECT_EQ(rig.get(0, "k"), "new");
    EXPECT_EQ(rig.stored(2, "k").siblings.at(0).value, "new");
    EXPECT_EQ(rig.stat(0, "repairs.by_read"), 1);
}

TEST(get, sends_a_large_value_between_nodes_only_when_they_differ) {
    TestCluster rig;
    const Bytes old(5000, 'o');
    const Bytes now(5000, 'n');
    (void)rig.put(0, "k", old);
    std::vector<std::size_t> sizes;
    rig.filter = [&](std::size_t, std::size_t, const PeerMessage& message) {
        if (const auto* reply = std::get_if<wire::ReadReply>(&message))
            sizes.push_back(reply->object.size());
        return true;
    };
    EXPECT_EQ(rig.get(0, "k"), old);
    EXPECT_EQ(sizes, (std::vector<std::size_t>{0, 0}));
    rig.cut(0, 2);
    (void)rig.put(0, "k", now);
    rig.heal();
    sizes.clear();
    EXPECT_EQ(rig.get(0, "k"), now);
    std::ranges::sort(sizes);
    ASSERT_EQ(sizes.size(), 2u);
    EXPECT_EQ(sizes[0], 0u);
    EXPECT_GT(sizes[1], 5000u) << "the stale one";
    EXPECT_EQ(rig.stored(2, "k").siblings.at(0).value, now);
}

/// A get that needs node 1, whose commit fails in the steps of its first `failures` answers.
wire::ClientReply get_beside_failed_commits(int failures) {
    TestCluster rig;
    (void)rig.put(0, "k", "v");
    rig.stop(2);
    std::uint64_t undone = 0;
    rig.filter = [&](std::size_t, std::size_t, const PeerMessage& message) {
        const auto* const reply = std::get_if<wire::ReadReply>(&message);
        if (reply == nullptr || failures-- <= 0) return true;
        undone = reply->id;
        return false;
    };
    const std::size_t request = rig.ask(0, wire::GetRequest{"k"});
    rig.settle();
    while (undone != 0)
        rig.deliver(1, 0, wire::ReadReply{std::exchange(undone, 0), wire::PeerStatusCode::storage});
    rig.pass(NodeOptions{}.request_timeout);
    return rig.answer(request) != nullptr ? *rig.answer(request) : wire::ClientReply{};
}

TEST(get, asks_a_replica_again_whose_commit_failed) {
    const auto reply = get_beside_failed_commits(most_asks - 1);
    EXPECT_EQ(std::get<wire::GetReply>(reply).versions.at(0).value, "v");
}

TEST(get, gives_up_on_a_replica_whose_storage_keeps_failing) {
    const auto reply = get_beside_failed_commits(most_asks);
    EXPECT_EQ(std::get<wire::ErrorReply>(reply).name, "quorum_not_met");
}

TEST(get, asks_a_silent_replica_once_more_before_it_gives_up_on_it) {
    TestCluster rig;
    (void)rig.put(0, "k", "v");
    int lost = 0;
    rig.filter = [&](std::size_t, std::size_t to, const PeerMessage& message) {
        return !(std::holds_alternative<wire::ReadRequest>(message) && to != 0 && lost++ < 2);
    };
    EXPECT_EQ(rig.get(0, "k"), "v");
    EXPECT_GE(lost, 2);
}

TEST(get, without_r_reachable_nodes_is_an_error_and_not_an_absent_key) {
    TestCluster rig;
    (void)rig.put(0, "k", "v");
    rig.isolate(0);
    EXPECT_EQ(rig.get(0, "k"), "error: quorum_not_met");
    // Both peers are suspected by now, so the next one is refused before anything is sent.
    EXPECT_EQ(rig.get(0, "k"), "error: too_few_nodes");
}

TEST(get, of_r_larger_than_n_is_a_bad_request) {
    TestCluster rig;
    const auto reply = rig.call(0, wire::GetRequest{"k", 4});
    EXPECT_EQ(std::get<wire::ErrorReply>(reply).name, "bad_request");
}

TEST(get, does_not_count_a_replica_whose_storage_fails) {
    TestCluster rig;
    (void)rig.put(0, "k", "v");
    // A record under another key's bytes: its checksum cannot match.
    const RecordLocation slot = RecordLocation::of(rig.routes(), "k");
    ASSERT_TRUE(rig.storage(1).put(slot.table(), slot.row, "no record at all, only bytes"));
    const auto reply = rig.call(0, wire::GetRequest{"k", 3});
    EXPECT_EQ(std::get<wire::ErrorReply>(reply).name, "quorum_not_met");
    EXPECT_EQ(rig.get(0, "k"), "v");
}

TEST(get, is_not_answered_by_stand_ins_that_hold_nothing) {
    TestCluster rig({.nodes = 5});
    (void)rig.put(0, "k", "v");
    const auto owners = rig.owners("k");
    const std::size_t stranger = rig.stranger("k");
    for (const std::size_t owner : owners) rig.isolate(owner);
    EXPECT_TRUE(rig.get(stranger, "k").starts_with("error: "));
    EXPECT_TRUE(rig.get(stranger, "k").starts_with("error: "));
}

TEST(get, finds_with_a_stand_in_what_it_has_not_handed_over_to_a_new_owner) {
    TestCluster rig({.nodes = 4});
    (void)rig.put(0, "k", "v");
    const auto owners = rig.owners("k");
    const std::size_t former = rig.stranger("k");
    // As when the stranger's place has just gone to the first owner.
    const RecordLocation slot = RecordLocation::of(rig.routes(), "k");
    const auto record = rig.storage(owners[0]).get(slot.table(), slot.row);
    ASSERT_TRUE(record && *record);
    ASSERT_TRUE(rig.storage(former).put(slot.table(), slot.row, **record));
    ASSERT_TRUE(rig.storage(owners[0]).erase(slot.table(), slot.row));
    rig.isolate(owners[1]);
    rig.isolate(owners[2]);
    EXPECT_EQ(rig.get(owners[0], "k"), "v");
}

TEST(get, takes_the_answer_of_a_stand_in_for_a_dead_owner) {
    TestCluster rig({.nodes = 5});
    const auto owners = rig.owners("k");
    rig.isolate(owners[1]);
    rig.isolate(owners[2]);
    (void)rig.put(owners[0], "k", "v");
    EXPECT_EQ(rig.get(owners[0], "k"), "v");
}

}  // namespace
}  // namespace dynamo
