// Strongly consistent keys after a load, and resends after a fast clock.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "libdynamo/version/loaded_register.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

using std::chrono::seconds;

class AfterRestore : public testing::Test {
  protected:
    static constexpr WallMs hour_ms = 3'600'000;
    static constexpr std::uint64_t far_round = std::uint64_t{1} << 45;

    void SetUp() override { rig_.pass(seconds(3)); }

    WallMs now() { return std::get<wire::HelloReply>(rig_.call(0, wire::HelloRequest{})).time_ms; }
    /// `source`: 0 as from a tool of an older release.
    wire::ClientReply load(std::uint64_t source, std::uint64_t round, WallMs wall_ms) {
        Object object;
        object.clock.add(register_actor, {1, round});
        object.siblings.push_back({{register_actor, round}, false, wall_ms, "dumped"});
        if (source != 0) name_source(object, source);
        return rig_.call(0, wire::MergeRequest{key_, wire::encode(object)});
    }
    std::uint64_t token_of_put(std::size_t node, const Bytes& key) {
        (void)rig_.put(node, key, "written");
        return std::get<wire::GetReply>(rig_.call(node, wire::GetRequest{key}))
            .versions.at(0)
            .counter;
    }
    bool succeeds(const wire::ClientRequest& request, const wire::Attempt& attempt) {
        const std::size_t asked = rig_.ask(0, request, 1, attempt);
        rig_.pass(seconds(1));
        return !std::holds_alternative<wire::ErrorReply>(*rig_.answer(asked));
    }
    void set_clocks_ahead(WallMs ahead_ms) {
        for (std::size_t node = 0; node < 3; ++node) rig_.set_behind(node, -ahead_ms);
        rig_.pass(seconds(20));
    }

    test::TestCluster rig_;
    Bytes key_ = ".lock/key";
    std::uint64_t other_ = other_source("another cluster");
};

TEST_F(AfterRestore, an_older_version_with_a_higher_round_replaces_no_write) {
    (void)rig_.put(0, key_, "written");
    for (const std::uint64_t source : {other_, std::uint64_t{0}}) {
        (void)load(source, far_round, now() - 1000);
        EXPECT_EQ(rig_.get(1, key_), "written");
    }
}

TEST_F(AfterRestore, a_later_version_with_a_lower_round_is_loaded) {
    (void)rig_.put(0, key_, "written");
    rig_.pass(seconds(1));
    (void)load(other_, 7, now());
    EXPECT_EQ(rig_.get(1, key_), "dumped");
}

TEST_F(AfterRestore, the_rounds_of_the_own_cluster_count_whatever_its_clock_has_shown) {
    const std::uint64_t first = token_of_put(0, key_);
    (void)rig_.put(0, key_, "second");
    (void)load(own_source, first, now() + hour_ms);
    EXPECT_EQ(rig_.get(1, key_), "second");
}

TEST_F(AfterRestore, a_version_from_the_future_is_loaded_once_also_across_a_delete) {
    const WallMs future_ms = now() + hour_ms;
    (void)load(other_, far_round, future_ms);
    (void)rig_.call(0, wire::DelRequest{key_});
    rig_.pass(seconds(10));
    (void)rig_.put(0, key_, "written");
    (void)load(other_, far_round, future_ms);
    EXPECT_EQ(rig_.get(1, key_), "written");
}

TEST(loaded_register, an_own_dump_with_a_foreign_origin_replaces_no_later_write) {
    // As release 0.17 has loaded it: without its source, and under a round below its origin.
    Object foreign;
    foreign.clock.add(register_actor, {1, 9000});
    foreign.siblings.push_back({{register_actor, 9000}, false, 1, "dumped"});
    Object dumped{origin_marks(foreign, 10), {{{register_actor, 10}, false, 1, "dumped"}}};
    dumped.clock.add(register_actor, {1, 10});
    Object held{dumped.clock, {{{register_actor, 11}, false, 2, "written"}}};
    held.clock.add(register_actor, {1, 11});
    name_source(dumped, own_source);
    EXPECT_FALSE(replaces_register(dumped, held));
}

TEST_F(AfterRestore, a_restarted_node_tells_how_far_the_tokens_of_removed_registers_were_ahead) {
    set_clocks_ahead(hour_ms);
    (void)rig_.put(0, key_, "held");
    (void)rig_.call(0, wire::DelRequest{key_});
    set_clocks_ahead(0);
    rig_.restart(1);
    EXPECT_GT(rig_.stat(1, "registers.ahead_ms"), static_cast<double>(hour_ms) / 2);
}

TEST_F(AfterRestore, fencing_tokens_go_on_for_all_keys_at_all_nodes_and_after_restarts) {
    (void)token_of_put(0, key_);
    (void)load(other_, far_round, now() + 1);
    rig_.pass(std::chrono::milliseconds(50));
    EXPECT_GT(token_of_put(2, ".lock/other"), far_round);
    for (std::size_t node = 0; node < 3; ++node) rig_.stop(node);
    for (std::size_t node = 0; node < 3; ++node) rig_.restart(node);
    rig_.pass(seconds(3));
    EXPECT_GT(token_of_put(1, ".lock/third"), far_round);
    EXPECT_GT(rig_.stat(1, "registers.ahead_ms"), static_cast<double>(far_round) / 2);
}

TEST_F(AfterRestore, an_impossible_round_is_refused_and_moves_no_token) {
    const auto reply = load(other_, UINT64_MAX - 1, now());
    EXPECT_EQ(std::get<wire::ErrorReply>(reply).name, "bad_request");
    EXPECT_LT(token_of_put(0, key_), far_round);
}

TEST_F(AfterRestore, resends_succeed_for_every_kind_of_key_after_all_clocks_were_fast) {
    rig_.set_rule({.prefix = "last/", .last_write_wins = true});
    const std::vector<Bytes> keys = {key_, "ordinary", "last/key"};
    std::uint64_t calls = 0;
    const auto put = [&](const Bytes& key, std::uint64_t age_ms) {
        return succeeds(wire::PutRequest{key, "v"},
                        {0, ++calls << 20, now() - static_cast<WallMs>(age_ms), age_ms});
    };
    set_clocks_ahead(hour_ms);
    ASSERT_TRUE(put(".lock/removed", 0));
    ASSERT_TRUE(succeeds(wire::DelRequest{".lock/removed"}, {0, ++calls << 20, now(), 0}));
    for (int round = 0; round < 2; ++round) {
        for (const Bytes& key : keys) ASSERT_TRUE(put(key, 0));
        rig_.pass(seconds(20));
    }
    set_clocks_ahead(0);
    // A key lowers its mark with its next write.
    for (const Bytes& key : keys) ASSERT_TRUE(put(key, 0));
    EXPECT_TRUE(put(".lock/removed", 1000));
    for (const Bytes& key : keys) EXPECT_TRUE(put(key, 200)) << key;
    // By then a key lists no replaced call any more.
    for (int round = 0; round < 2; ++round) {
        rig_.pass(seconds(20));
        for (const Bytes& key : keys) EXPECT_TRUE(put(key, 200)) << key;
    }
}

TEST_F(AfterRestore, resends_succeed_when_a_node_stops_soon_after_its_clock_was_set_right) {
    rig_.set_behind(2, -hour_ms);
    rig_.pass(seconds(20));
    ASSERT_TRUE(succeeds(wire::PutRequest{key_, "v"}, {0, 1U << 20U, now() + hour_ms, 0}));
    ASSERT_TRUE(succeeds(wire::DelRequest{key_}, {0, 2U << 20U, now() + hour_ms, 0}));
    rig_.pass(seconds(20));
    rig_.set_behind(2, 0);
    // One round of gossip, which by itself reaches only one of the two others.
    rig_.pass(seconds(1));
    rig_.stop(2);
    EXPECT_TRUE(succeeds(wire::PutRequest{key_, "v"}, {0, 3U << 20U, now() - 1000, 1000}));
}

}  // namespace
}  // namespace dynamo
