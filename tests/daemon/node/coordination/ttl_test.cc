// Values with a time to live: from their end on they count as deleted, on every node and by one
// clock, and cause no traffic until they are removed.
#include <gtest/gtest.h>

#include <chrono>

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
    ASSERT_TRUE(stored(put_for(rig, 0, "k", "v", 5s)));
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
