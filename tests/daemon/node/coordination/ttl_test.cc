// Values with a time to live: from their end on they count as deleted, on every node and by one
// clock, and cause no traffic until they are removed.
#include <gtest/gtest.h>

#include <chrono>

#include "daemon/node/shards/shard_parts.h"
#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

using namespace std::chrono_literals;
using test::TestCluster;
using wire::ErrorReply;
using wire::TimedPutRequest;

constexpr WallMs hour = 3'600'000;

wire::ClientReply put_for(TestCluster& rig, std::size_t node, const Bytes& key, const Bytes& value,
                          Duration ttl) {
    return rig.call(node, TimedPutRequest{{.key = key, .value = value}, in_milliseconds(ttl)});
}

const wire::PutReply* stored(const wire::ClientReply& reply) {
    return std::get_if<wire::PutReply>(&reply);
}

TEST(ttl, a_value_counts_as_deleted_from_its_end_on) {
    TestCluster rig;
    ASSERT_TRUE(stored(put_for(rig, 0, "k", "v", 10s)));
    rig.pass(9s);
    for (std::size_t node = 0; node < 3; ++node) EXPECT_EQ(rig.get(node, "k"), "v");
    rig.pass(1s);
    for (std::size_t node = 0; node < 3; ++node) EXPECT_EQ(rig.get(node, "k"), "(gone)");
    const auto again = rig.call(1, wire::PutRequest{.key = "k", .value = "w", .if_absent = true});
    ASSERT_TRUE(stored(again));
    EXPECT_FALSE(stored(again)->existed);
    rig.pass(1min);
    EXPECT_EQ(rig.get(2, "k"), "w");
}

TEST(ttl, most_clocks_decide_when_it_ends) {
    TestCluster rig;
    rig.pass(30s);
    rig.set_behind(0, hour);
    ASSERT_TRUE(stored(put_for(rig, 0, "k", "v", 20s)));
    rig.set_behind(2, -hour);  // between the two others, the right one is in the middle
    rig.pass(15s);
    for (std::size_t node = 0; node < 3; ++node) EXPECT_EQ(rig.get(node, "k"), "v") << node;
    rig.pass(10s);
    for (std::size_t node = 0; node < 3; ++node) EXPECT_EQ(rig.get(node, "k"), "(gone)") << node;
}

TEST(ttl, counts_from_the_write_after_all_nodes_have_slept) {
    TestCluster rig;
    rig.pass(30s);
    for (std::size_t node = 0; node < 3; ++node) rig.set_behind(node, -hour);
    ASSERT_TRUE(stored(put_for(rig, 0, "k", "v", 1min)));
    rig.pass(50s);
    EXPECT_EQ(rig.get(1, "k"), "v");
    rig.pass(11s);
    EXPECT_EQ(rig.get(1, "k"), "(gone)");
}

TEST(ttl, an_end_that_passes_causes_no_traffic) {
    TestCluster rig;
    (void)rig.put(0, "k", "old");
    for (const char* key : {"k", "once"}) ASSERT_TRUE(stored(put_for(rig, 0, key, "v", 5s)));
    rig.pass(1s);
    std::size_t states = 0;
    rig.filter = [&](std::size_t, std::size_t, const wire::PeerMessage& message) {
        const auto* exchange = std::get_if<wire::ExchangeReply>(&message);
        states += test::is_write(message) || (exchange && !exchange->states.empty());
        return true;
    };
    rig.pass(2min);
    for (std::size_t node = 0; node < 3; ++node) EXPECT_EQ(rig.get(node, "k"), "(gone)");
    EXPECT_EQ(rig.copies("k"), 3u);
    EXPECT_EQ(rig.copies("once"), 0u);
    EXPECT_EQ(states, 0u);
}

TEST(ttl, what_has_ended_is_removed_from_all_owners_and_not_before) {
    TestCluster rig;
    ASSERT_TRUE(stored(put_for(rig, 0, "short", "v", 10s)));
    ASSERT_TRUE(stored(put_for(rig, 0, "long", "v", 1h)));
    rig.pass(15min);
    EXPECT_EQ(rig.copies("short"), 0u);
    EXPECT_EQ(rig.copies("long"), 3u);
    EXPECT_EQ(rig.get(1, "long"), "v");
    rig.pass(1h);
    EXPECT_EQ(rig.copies("long"), 0u);
}

TEST(ttl, a_sibling_without_an_end_stays) {
    TestCluster rig;
    (void)rig.put(0, "k", "kept", PutMode::blind);
    ASSERT_TRUE(stored(rig.call(
        1, TimedPutRequest{{.key = "k", .value = "short", .mode = PutMode::blind}, 1000})));
    EXPECT_EQ(rig.get(2, "k"), "kept,short");
    rig.pass(15min);
    for (std::size_t node = 0; node < 3; ++node) EXPECT_EQ(rig.get(node, "k"), "kept");
}

TEST(ttl, is_refused_while_a_member_cannot_store_it) {
    TestCluster rig;
    rig.filter = [](std::size_t from, std::size_t, const wire::PeerMessage& message) {
        return from != 2 || !std::holds_alternative<wire::GossipDigest>(message);
    };
    rig.deliver(2, 0, wire::GossipDigest{});
    const auto reply = put_for(rig, 0, "k", "v", 10s);
    const auto* error = std::get_if<ErrorReply>(&reply);
    ASSERT_TRUE(error);
    EXPECT_EQ(error->name, "refused");
    EXPECT_EQ(rig.get(1, "k"), "");
    rig.filter = nullptr;
    rig.pass(30s);
    EXPECT_TRUE(stored(put_for(rig, 0, "k", "v", 10s))) << "it was upgraded";
}

/// The bytes of all values that the node stores for the key, also for others.
std::size_t bytes_at(TestCluster& rig, std::size_t node, const Bytes& key, std::size_t down) {
    return rig.stored(node, key).value_bytes() + rig.stored(node, key, rig.id(down)).value_bytes();
}

TEST(ttl, values_leave_records_and_hints_while_an_owner_is_down) {
    TestCluster rig;
    (void)rig.put(0, "again", "old");
    rig.stop(2);
    rig.pass(5s);
    for (const char* key : {"again", "once"}) ASSERT_TRUE(stored(put_for(rig, 0, key, "v", 20s)));
    rig.pass(10s);
    EXPECT_EQ(rig.stat(0, "hints.held"), 2);
    rig.restart(0);
    rig.pass(20s);
    for (std::size_t node = 0; node < 2; ++node) {
        EXPECT_EQ(bytes_at(rig, node, "again", 2), 0U);
        EXPECT_FALSE(rig.stored(node, "again").empty());
        EXPECT_TRUE(rig.stored(node, "once").empty());
    }
    EXPECT_EQ(rig.stat(0, "hints.held"), 1);
    rig.restart(2);
    rig.pass(10s);
    EXPECT_EQ(rig.stored(2, "again").value_bytes(), 0U);
}

TEST(ttl, more_values_than_timers_are_all_dropped) {
    TestCluster rig;
    rig.pass(5s);
    rig.node(0).shard(0).store.timers() = ExpiryTimers(300);
    for (int i = 0; i < 60; ++i)
        ASSERT_TRUE(stored(put_for(rig, 0, std::to_string(i), "v",
                                   std::chrono::seconds(1 + (i % 2 == 0 ? 7 : i)))));
    rig.pass(70s);
    EXPECT_EQ(rig.stat(0, "expiry.removed"), 60);
}

TEST(ttl, a_touch_that_one_owner_has_missed_decides) {
    TestCluster rig;
    ASSERT_TRUE(stored(put_for(rig, 0, "shorter", "v", 1h)));
    (void)rig.put(0, "longer", "old");
    ASSERT_TRUE(stored(put_for(rig, 0, "longer", "v", 20s)));
    rig.pass(5s);
    rig.isolate(2);
    rig.pass(5s);
    (void)rig.call(0, wire::TouchRequest{.key = "shorter", .ttl_ms = 1000});
    (void)rig.call(0, wire::TouchRequest{.key = "longer", .ttl_ms = hour});
    rig.pass(30s);
    EXPECT_EQ(rig.stored(0, "shorter").value_bytes(), 0U);
    EXPECT_EQ(rig.stored(2, "longer").value_bytes(), 0U);
    rig.heal();
    rig.pass(10s);
    EXPECT_EQ(rig.get(2, "shorter"), "(gone)");
    EXPECT_EQ(rig.get(2, "longer"), "v");
}

TEST(ttl, no_value_is_dropped_while_a_member_has_an_older_release) {
    TestCluster rig;
    ASSERT_TRUE(stored(put_for(rig, 0, "k", "v", 5s)));
    rig.pass(3s);
    rig.isolate(2);
    rig.deliver(2, 0, wire::GossipDigest{});
    rig.pass(30s);
    EXPECT_EQ(rig.stored(0, "k").value_bytes(), 1U);
}

TEST(ttl, the_register_of_an_expired_value_goes_too) {
    TestCluster rig;
    rig.pass(5s);
    const auto registers_at = [&](std::size_t node) {
        std::size_t found = 0;
        (void)rig.storage(node).scan(Table::notes(), {}, {}, [&](BytesView key, BytesView) {
            found += key.ends_with(".lock/k") ? 1U : 0U;
            return true;
        });
        return found;
    };
    ASSERT_TRUE(stored(put_for(rig, 0, ".lock/k", "v", 5s)));
    rig.pass(1s);
    ASSERT_EQ(registers_at(1), 1U);
    rig.pass(1min);
    for (std::size_t node = 0; node < 3; ++node) {
        EXPECT_EQ(registers_at(node), 0U);
        EXPECT_EQ(rig.stored(node, ".lock/k").value_bytes(), 0U);
    }
}

TEST(ttl, a_delete_frees_the_value_in_the_hint_of_another_coordinator) {
    TestCluster rig;
    rig.stop(2);
    rig.pass(5s);
    (void)rig.put(0, "k", Bytes(1000, 'v'));
    rig.pass(1s);
    ASSERT_EQ(bytes_at(rig, 0, "k", 2), 2000U);
    (void)rig.call(1, wire::DelRequest{.key = "k"});
    rig.pass(1s);
    EXPECT_EQ(bytes_at(rig, 0, "k", 2), 0U);
}

TEST(ttl, needs_a_time_within_limits) {
    TestCluster rig;
    for (const std::uint64_t ttl : {std::uint64_t{0}, std::uint64_t{1} << 52}) {
        const auto reply = rig.call(0, TimedPutRequest{{.key = "k", .value = "v"}, ttl});
        ASSERT_TRUE(std::holds_alternative<ErrorReply>(reply));
        EXPECT_EQ(std::get<ErrorReply>(reply).name, "bad_request");
    }
}

}  // namespace
}  // namespace dynamo
