// Writes that keep an expiry or name one, and nodes whose clocks are a little wrong.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <utility>

#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

using std::chrono::seconds;

class ExpiryForms : public testing::Test {
  protected:
    void SetUp() override {
        rig_.set_rule({.prefix = "last:", .last_write_wins = true});
        rig_.pass(seconds(3));
    }
    WallMs time_at(std::size_t node) {
        return std::get<wire::HelloReply>(rig_.call(node, wire::HelloRequest{})).time_ms;
    }
    bool writes(std::size_t node, wire::ClientRequest request) {
        return !std::holds_alternative<wire::ErrorReply>(rig_.call(node, std::move(request)));
    }
    WallMs expiry(const Bytes& key) {
        const auto got = std::get<wire::GetReply>(rig_.call(1, wire::GetRequest{key, 3}));
        EXPECT_EQ(got.versions.size(), 1U);
        return got.versions.at(0).ends_ms;
    }
    static wire::TimedPutRequest keeping(const Bytes& key) {
        return {{.key = key, .value = "kept", .overwrite = true}, 0, 0, true};
    }

    test::TestCluster rig_;
};

TEST_F(ExpiryForms, are_exact_for_every_kind_of_key) {
    for (const Bytes key : {"k", "last:k", ".lock/k"}) {
        const WallMs ends_ms = time_at(0) + 60'000;
        ASSERT_TRUE(writes(0, wire::TimedPutRequest{{key, "v"}, 1, ends_ms}));
        rig_.pass(seconds(1));
        ASSERT_TRUE(writes(2, keeping(key)));
        EXPECT_EQ(rig_.get(0, key), "kept");
        EXPECT_EQ(expiry(key), ends_ms);
        ASSERT_TRUE(writes(2, wire::TouchRequest{.key = key, .ends_ms = ends_ms - 7}));
        EXPECT_EQ(expiry(key), ends_ms - 7);
        rig_.pass(seconds(60));
        ASSERT_TRUE(writes(2, keeping(key)));
        EXPECT_EQ(expiry(key), 0) << "an expired value has no expiry to keep";
    }
    const WallMs ends_ms = time_at(0) + 60'000;
    ASSERT_TRUE(writes(0, wire::AddRequest{.key = "counter", .ends_ms = ends_ms}));
    ASSERT_TRUE(writes(1, keeping("counter")));
    EXPECT_EQ(expiry("counter"), ends_ms);
}

TEST_F(ExpiryForms, keep_the_expiry_that_only_other_owners_have) {
    rig_.isolate(2);
    const WallMs ends_ms = time_at(0) + 600'000;
    ASSERT_TRUE(writes(0, wire::TimedPutRequest{{"k", "v"}, 1, ends_ms}));
    wire::TimedPutRequest alone = keeping("k");
    alone.w = 1;
    EXPECT_FALSE(writes(2, alone));
    rig_.filter = [](std::size_t, std::size_t to, const wire::PeerMessage& message) {
        return to != 2 ||
               !(test::is_write(message) || std::holds_alternative<wire::ExchangeReply>(message));
    };
    rig_.heal();
    rig_.pass(seconds(2));
    ASSERT_TRUE(rig_.stored(2, "k").empty());
    ASSERT_TRUE(writes(2, keeping("k")));
    EXPECT_EQ(expiry("k"), ends_ms);
}

TEST_F(ExpiryForms, keep_the_expiry_in_a_write_that_becomes_a_sibling) {
    const WallMs ends_ms = time_at(0) + 60'000;
    ASSERT_TRUE(writes(0, wire::TimedPutRequest{{"k", "v"}, 1, ends_ms}));
    const Bytes seen = std::get<wire::GetReply>(rig_.call(0, wire::GetRequest{"k"})).context;
    for (const wire::PutRequest& put : {wire::PutRequest{"k", "winner", PutMode::context, seen},
                                        wire::PutRequest{"k", "loser", PutMode::context, seen},
                                        wire::PutRequest{"k", "blind", PutMode::blind}})
        ASSERT_TRUE(writes(1, wire::TimedPutRequest{put, 0, 0, true}));
    const Object stored = rig_.stored(1, "k");
    ASSERT_EQ(stored.siblings.size(), 3U);
    for (const Sibling& version : stored.siblings)
        EXPECT_EQ(version.ends_ms, ends_ms) << version.value;
}

TEST_F(ExpiryForms, read_as_many_copies_as_the_caller_asks_for_in_any_mode) {
    const wire::TimedPutRequest put{
        {.key = "k", .value = "v", .mode = PutMode::blind, .observe_r = 3}, 0, 0, true};
    EXPECT_TRUE(writes(0, put));
    rig_.stop(2);
    EXPECT_FALSE(writes(0, put));
}

TEST_F(ExpiryForms, end_all_subtotals_of_a_counter_with_a_time_in_the_past) {
    for (std::size_t node = 0; node < 3; ++node)
        ASSERT_TRUE(writes(node, wire::AddRequest{.key = "counter", .by = 10}));
    ASSERT_TRUE(writes(0, wire::AddRequest{.key = "counter", .ends_ms = time_at(0) - 5000}));
    EXPECT_EQ(rig_.get(1, "counter"), "(gone),(gone),(gone)");
}

TEST_F(ExpiryForms, refuse_an_impossible_time) {
    for (const WallMs ends_ms : {WallMs{-1}, WallMs{1} << 50}) {
        EXPECT_FALSE(writes(0, wire::TimedPutRequest{{"k", "v"}, 1, ends_ms}));
        EXPECT_FALSE(writes(0, wire::TouchRequest{.key = "k", .ends_ms = ends_ms}));
    }
}

TEST_F(ExpiryForms, follow_the_majority_from_the_start_of_a_node_with_a_wrong_clock) {
    for (const WallMs error_ms : {-3'600'000, -3000, -300, 300, 3000, 3'600'000}) {
        rig_.set_behind(0, error_ms);
        rig_.restart(0);
        rig_.pass(std::chrono::milliseconds(100));
        EXPECT_LE(std::abs(time_at(0) - time_at(1)), 2) << error_ms;
        EXPECT_NEAR(rig_.stat(0, "clock.skew_ms"), static_cast<double>(std::abs(error_ms)), 2);
        EXPECT_EQ(rig_.stat(1, "clock.skew_ms"), 0);
        ASSERT_TRUE(writes(0, wire::TimedPutRequest{{"last:k", "v"}, 3000}));
        EXPECT_LE(std::abs(expiry("last:k") - time_at(1) - 3000), 2);
        EXPECT_LE(std::abs(rig_.stored(1, "last:k").siblings.at(0).wall_ms - time_at(1)), 2);
    }
}

TEST_F(ExpiryForms, take_late_messages_for_no_wrong_clock) {
    std::vector<std::pair<std::size_t, wire::PeerMessage>> held;
    rig_.filter = [&](std::size_t from, std::size_t to, const wire::PeerMessage& message) {
        if (to != 0 || !std::holds_alternative<wire::GossipDigest>(message)) return true;
        held.emplace_back(from, message);
        return false;
    };
    rig_.pass(seconds(20));
    ASSERT_GT(held.size(), 5U);
    for (const auto& [from, message] : std::exchange(held, {})) {
        rig_.deliver(from, 0, message);
        EXPECT_EQ(time_at(0), time_at(1));
    }
}

}  // namespace
}  // namespace dynamo
