// Tombstones go when nobody can bring back what they delete, and not before (purge.h, fence.h).
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>

#include "daemon/node/local/local_store.h"
#include "daemon/node/shards/shard_parts.h"
#include "daemon/storage/storage.h"
#include "libdynamo/base/check.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/ring/transition.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

using namespace std::chrono_literals;
using std::chrono::minutes;
using test::TestCluster;
using wire::ErrorReply;

void remove(TestCluster& rig, std::size_t node, const Bytes& key) {
    const auto reply = rig.call(node, wire::DelRequest{.key = key});
    ASSERT_TRUE(std::holds_alternative<wire::DelReply>(reply));
}

/// How many of three nodes store anything of the key.
std::size_t copies(TestCluster& rig, const Bytes& key) {
    std::size_t count = 0;
    for (std::size_t node = 0; node < 3; ++node) count += !rig.stored(node, key).empty();
    return count;
}

/// A key was deleted, and the third node may come to hold the value again.
struct Forgetful : TestCluster {
    Forgetful() {
        (void)put(0, "k", "v");
        pass(1s);
        const auto held = storage(2).get(slot.table(), slot.storage_key());
        DYN_CHECK(held.has_value() && held->has_value());
        record = **held;
        remove(*this, 0, "k");
    }
    void put_record_back() {
        ASSERT_TRUE(storage(2).put(slot.table(), slot.storage_key(), record).has_value());
        ASSERT_TRUE(storage(2).commit(Durability::sync).has_value());
    }

    RecordLocation slot = RecordLocation::of(routes(), "k");
    Bytes record;
};

TEST(purge, forgets_a_delete_that_all_owners_hold) {
    TestCluster rig;
    (void)rig.put(0, "k", "v");
    remove(rig, 1, "k");
    rig.pass(1min);
    EXPECT_EQ(copies(rig, "k"), 3u) << "the state that it deletes may still be on its way";
    rig.pass(minutes(10));
    EXPECT_EQ(copies(rig, "k"), 0u);
    for (std::size_t node = 0; node < 3; ++node) {
        EXPECT_EQ(rig.stat(node, "purge.reduced"), 1) << node;
        EXPECT_GE(rig.stat(node, "purge.fence"), 4) << node;
    }
    EXPECT_EQ(rig.get(2, "k"), "");
}

TEST(purge, reduces_large_records_in_small_batches) {
    TestCluster rig({.cluster = {.partitions = 1}});
    constexpr int keys = 9;
    for (int i = 0; i < keys; ++i) {
        (void)rig.put(0, std::to_string(i), Bytes(600'000, 'v'));
        (void)rig.call(0,
                       wire::TimedPutRequest{
                           {.key = std::to_string(i), .value = "v", .mode = PutMode::blind}, 1000});
    }
    std::size_t largest = 0;
    rig.filter = [&](std::size_t, std::size_t, const wire::PeerMessage& message) {
        if (const auto* offer = std::get_if<wire::PurgeOffer>(&message))
            largest = std::max(largest, offer->items.size());
        return true;
    };
    rig.pass(minutes(10));
    EXPECT_EQ(largest, 2u);
    for (int i = 0; i < keys; ++i)
        EXPECT_EQ(rig.stored(2, std::to_string(i)).siblings.size(), 1u) << i;
}

TEST(purge, refuses_at_the_next_number_at_once_and_names_it_when_it_is_saved) {
    TestCluster rig;
    rig.pass(3s);
    wire::PeerEnvelope from = rig.node(1).envelope();
    from.fence = 1;
    const NodeRuntime& runtime = rig.node(0).shard(0).runtime;
    for (int times = 0; times < 2; ++times) rig.node(0).on_peer(from, wire::Ping{}, runtime.now);
    EXPECT_EQ(runtime.fence.highest(), 1u);
    EXPECT_EQ(rig.node(0).envelope().fence, 0u);
    rig.deliver(1, 0, wire::Ping{});
    EXPECT_EQ(rig.node(0).envelope().fence, 1u);
}

TEST(purge, leaves_the_number_alone_when_there_is_nothing_to_forget) {
    TestCluster rig;
    (void)rig.put(0, "k", "v");
    rig.pass(minutes(60));
    for (std::size_t node = 0; node < 3; ++node) EXPECT_EQ(rig.stat(node, "purge.fence"), 0);
}

TEST(purge, waits_for_a_member_that_is_away_however_long) {
    TestCluster rig;
    (void)rig.put(0, "k", "v");
    rig.pass(1s);
    rig.isolate(2);
    remove(rig, 0, "k");
    rig.pass(minutes(120));
    EXPECT_FALSE(rig.stored(0, "k").empty());
    EXPECT_FALSE(rig.stored(1, "k").empty());
    EXPECT_FALSE(rig.stored(2, "k").empty());
    rig.heal();
    rig.pass(minutes(15));
    EXPECT_EQ(copies(rig, "k"), 0u);
    EXPECT_EQ(rig.get(2, "k"), "");
}

TEST(purge, keeps_what_is_written_while_it_goes_on) {
    TestCluster rig;
    (void)rig.put(0, "k", "old");
    remove(rig, 0, "k");
    for (int i = 0; i < 30; ++i) {
        (void)rig.put(static_cast<std::size_t>(i % 3), "other:" + std::to_string(i), "v");
        if (i == 12) (void)rig.put(1, "k", "new");
        rig.pass(20s);
    }
    for (std::size_t node = 0; node < 3; ++node) EXPECT_EQ(rig.get(node, "k"), "new");
}

TEST(purge, refuses_a_state_that_was_read_before_and_tells_its_fence) {
    TestCluster rig;
    (void)rig.put(0, "k", "v");
    const auto read = std::get<wire::StateReply>(rig.call(0, wire::StateRequest{"k"}));
    EXPECT_EQ(read.fence, 1u);
    remove(rig, 0, "k");
    EXPECT_TRUE(std::holds_alternative<wire::MergeReply>(
        rig.call(1, wire::MergeRequest{"k", read.state, 0, read.fence})))
        << "the tombstone is there";
    EXPECT_EQ(rig.get(1, "k"), "(gone)");
    rig.pass(minutes(15));
    ASSERT_EQ(copies(rig, "k"), 0u);
    const auto refused = rig.call(1, wire::MergeRequest{"k", read.state, 0, read.fence});
    ASSERT_TRUE(std::holds_alternative<ErrorReply>(refused));
    EXPECT_EQ(std::get<ErrorReply>(refused).name, "refused");
    EXPECT_EQ(std::get<ErrorReply>(refused).applied, "no");
    EXPECT_EQ(copies(rig, "k"), 0u);
    // Whoever does not say when it was read wants it back.
    EXPECT_TRUE(
        std::holds_alternative<wire::MergeReply>(rig.call(1, wire::MergeRequest{"k", read.state})));
    EXPECT_EQ(rig.get(0, "k"), "v");
}

TEST(purge, keeps_a_delete_while_one_that_has_left_holds_what_it_deletes) {
    Forgetful rig;
    rig.pass(1s);
    // As if it had missed that; and nobody is to find out.
    rig.filter = [](std::size_t from, std::size_t to, const wire::PeerMessage& message) {
        const bool compares = std::holds_alternative<wire::TreeOffer>(message) ||
                              std::holds_alternative<wire::ExchangeOffer>(message);
        return !compares || (from != 2 && to != 2);
    };
    rig.put_record_back();
    rig.pass(minutes(10));
    ASSERT_EQ(copies(rig, "k"), 3u) << "all have been at every number since, and one differs";

    rig.leave(2);
    rig.pass(minutes(10));
    ASSERT_FALSE(is_moving(*rig.node(0).ring()));
    EXPECT_EQ(copies(rig, "k"), 3u) << "those who stay hold it alike, and it is not handed over";
    rig.filter = nullptr;
    rig.pass(minutes(15));
    EXPECT_EQ(copies(rig, "k"), 0u);
}

TEST(purge, has_a_member_that_starts_store_nothing_before_it_is_told_the_number) {
    TestCluster rig;
    (void)rig.put(0, "k", "v", PutMode::blind);
    rig.pass(1s);
    rig.isolate(2);
    rig.restart(2);
    const auto reply = rig.call(2, wire::PutRequest{.key = "k", .value = "w", .w = 1});
    EXPECT_TRUE(std::holds_alternative<ErrorReply>(reply))
        << "passed on to another owner, who did not get it";
    EXPECT_EQ(rig.stored(2, "k"), rig.stored(0, "k"));
    rig.heal();
    rig.pass(5s);
    EXPECT_EQ(rig.get(2, "k"), "v");
    (void)rig.put(2, "k", "w");
    EXPECT_EQ(rig.get(0, "k"), "w");
}

TEST(purge, lets_a_write_wait_for_a_replica_that_has_just_started) {
    TestCluster rig;
    (void)rig.put(0, "k", "v");
    rig.filter = [](std::size_t, std::size_t, const wire::PeerMessage& message) {
        return !std::holds_alternative<wire::FenceReply>(message);
    };
    rig.restart(2);
    rig.settle();
    const auto request = rig.ask(0, wire::PutRequest{.key = "k", .value = "w", .w = 3});
    rig.settle();
    rig.filter = nullptr;
    rig.pass(1s);
    ASSERT_NE(rig.answer(request), nullptr);
    EXPECT_TRUE(std::holds_alternative<wire::PutReply>(*rig.answer(request)));
}

TEST(purge, has_a_node_that_was_put_back_show_nothing_that_is_deleted) {
    Forgetful rig;
    rig.pass(minutes(15));
    ASSERT_EQ(copies(rig, "k"), 0u);
    rig.stop(2);
    Bytes note;
    append_number(note, 0);
    ASSERT_TRUE(rig.storage(2).put(Table::notes(), "fence", note).has_value());
    rig.put_record_back();
    rig.restart(2);
    // It asks another one, whose answer tells that what it holds itself is out of date.
    const auto reply = rig.call(2, wire::GetRequest{.key = "k", .r = 2});
    ASSERT_TRUE(std::holds_alternative<ErrorReply>(reply));
    EXPECT_EQ(std::get<ErrorReply>(reply).name, "busy");
    rig.pass(1min);
    EXPECT_EQ(rig.get(2, "k"), "");
}

TEST(purge, has_a_node_that_was_put_back_give_up_what_it_holds) {
    TestCluster rig;
    for (int i = 0; i < 20; ++i) (void)rig.put(0, "kept:" + std::to_string(i), "v");
    (void)rig.put(0, "k", "v");
    rig.pass(1s);
    // As it is now: the record, and the number of the fence.
    const Object old = rig.stored(2, "k");
    ASSERT_FALSE(old.empty());
    remove(rig, 0, "k");
    rig.pass(minutes(15));
    ASSERT_EQ(copies(rig, "k"), 0u);

    rig.stop(2);
    Bytes note;
    append_number(note, 0);
    ASSERT_TRUE(rig.storage(2).put(Table::notes(), "fence", note).has_value());
    ASSERT_TRUE(rig.storage(2).commit(Durability::sync).has_value());
    rig.restart(2);
    rig.pass(1min);
    EXPECT_EQ(rig.stat(2, "purge.given_up"), 1);
    EXPECT_EQ(rig.stat(2, "purge.fence"), rig.stat(0, "purge.fence"));
    EXPECT_EQ(rig.stat(2, "partitions.rebuilding"), 0);
    for (int i = 0; i < 20; ++i)
        EXPECT_EQ(rig.stored(2, "kept:" + std::to_string(i)),
                  rig.stored(0, "kept:" + std::to_string(i)));
}

TEST(purge, tells_operators_that_the_copies_of_an_outdated_node_do_not_count) {
    TestCluster rig;
    rig.pass(3s);
    EXPECT_EQ(rig.stat(0, "partitions.rebuilding"), 0);
    rig.isolate(0);
    rig.node(0).shard(0).runtime.fence.out_of_date(true);
    EXPECT_EQ(rig.stat(0, "partitions.rebuilding"), 8);
    EXPECT_EQ(rig.stat(0, "trees.complete"), 0);
}

TEST(purge, removes_nothing_from_a_copy_that_has_stopped_counting_since_the_offer) {
    TestCluster rig({.cluster = {.partitions = 1}});
    (void)rig.put(0, "k", "v");
    remove(rig, 0, "k");
    const std::size_t first = rig.owners("k").front();
    rig.filter = [&](std::size_t, std::size_t, const wire::PeerMessage& message) {
        if (std::holds_alternative<wire::PurgeReply>(message))
            rig.node(first).shard(0).runtime.rebuilding.insert(0);
        return true;
    };
    rig.pass(minutes(10));
    EXPECT_EQ(rig.stat(first, "partitions.rebuilding"), 1);
    EXPECT_EQ(rig.stat(first, "purge.reduced"), 0);
}

TEST(purge, offers_the_next_batch_only_when_the_last_one_is_answered) {
    TestCluster rig({.cluster = {.partitions = 1}});
    for (int i = 0; i < 6; ++i)
        (void)rig.call(0, wire::TimedPutRequest{
                              {.key = std::to_string(i), .value = Bytes(600'000, 'v')}, 1000});
    // Any other timer of a busy node may come between an offer and its answers.
    rig.filter = [&](std::size_t, std::size_t to, const wire::PeerMessage& message) {
        if (std::holds_alternative<wire::PurgeReply>(message))
            rig.node(to).tick(rig.node(to).shard(0).runtime.now);
        return true;
    };
    rig.pass(minutes(10));
    for (int i = 0; i < 6; ++i) EXPECT_EQ(copies(rig, std::to_string(i)), 0u) << i;
}

}  // namespace
}  // namespace dynamo
