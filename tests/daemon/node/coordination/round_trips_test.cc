// Conditional writes, and the copies that clients compare themselves.
#include <gtest/gtest.h>

#include "libdynamo/wire/state_codec.h"
#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

class RoundTrips : public testing::Test {
  protected:
    void SetUp() override { rig_.pass(std::chrono::seconds(3)); }

    /// Node 0 misses this write.
    void put_elsewhere(const Bytes& value, PutMode mode) {
        rig_.cut(1, 0);
        (void)rig_.put(1, "k", value, mode);
        rig_.heal();
    }
    wire::GetReply copy_at(std::size_t node, bool brief, std::uint64_t behind = 0) {
        return std::get<wire::GetReply>(rig_.call(
            node,
            wire::GetRequest{.key = "k", .ring = rig_.routes().number() - behind, .brief = brief}));
    }

    test::TestCluster rig_;
};

TEST_F(RoundTrips, a_put_asks_each_other_owner_once_and_keeps_its_actor) {
    int asked = 0;
    rig_.filter = [&](std::size_t from, std::size_t, const wire::PeerMessage&) {
        asked += from == 0 ? 1 : 0;
        return true;
    };
    for (const char* value : {"a", "b", "c"}) (void)rig_.put(0, "k", value);
    EXPECT_EQ(asked, 3 * 2);
    EXPECT_EQ(rig_.stored(2, "k").clock.size(), 1U);
    EXPECT_EQ(rig_.get(1, "k"), "c");
}

TEST_F(RoundTrips, a_conflict_that_only_the_others_know_writes_nothing) {
    (void)rig_.put(0, "k", "a");
    put_elsewhere("b", PutMode::blind);
    const auto error = std::get<wire::ErrorReply>(rig_.call(0, wire::PutRequest{"k", "c"}));
    EXPECT_EQ(error.name + " " + error.applied, "conflict no");
    EXPECT_EQ(rig_.stat(0, "put.conditional_declined"), 1);
    EXPECT_EQ(rig_.get(2, "k"), "a,b");
}

TEST_F(RoundTrips, a_put_without_all_verdicts_is_unknown_and_its_dot_is_not_given_again) {
    (void)rig_.put(0, "k", "a");
    put_elsewhere("b", PutMode::observe);
    rig_.cut(2, 0);
    Dot sent;
    rig_.filter = [&](std::size_t, std::size_t, const wire::PeerMessage& message) {
        if (const auto* write = std::get_if<wire::ConditionalWrite>(&message);
            write && sent.counter == 0)
            sent = wire::decode_object(write->object)->siblings.front().dot;
        return true;
    };
    const std::size_t put = rig_.ask(0, wire::PutRequest{"k", "c"});
    rig_.pass(std::chrono::seconds(2));
    EXPECT_EQ(std::get<wire::ErrorReply>(*rig_.answer(put)).applied, "maybe");
    rig_.heal();
    (void)rig_.put(0, "k", "d");
    EXPECT_EQ(rig_.get(1, "k"), "d");
    EXPECT_FALSE(rig_.stored(1, "k").clock.covers(sent));
}

TEST_F(RoundTrips, a_conditional_write_gets_one_verdict) {
    std::optional<wire::PeerMessage> write;
    std::vector<wire::ConditionalReply::Verdict> verdicts;
    rig_.filter = [&](std::size_t from, std::size_t to, const wire::PeerMessage& message) {
        if (to == 1 && std::holds_alternative<wire::ConditionalWrite>(message)) write = message;
        if (const auto* reply = std::get_if<wire::ConditionalReply>(&message); reply && from == 1)
            verdicts.push_back(reply->verdict);
        return true;
    };
    (void)rig_.put(0, "k", "a");
    const wire::PeerMessage first = write.value_or(wire::Ping{});
    (void)rig_.put(1, "k", "b");
    rig_.deliver(0, 1, first);
    using enum wire::ConditionalReply::Verdict;
    EXPECT_EQ(verdicts, std::vector({accepted, unknown}));
}

TEST_F(RoundTrips, an_older_release_gets_no_conditional_write) {
    rig_.deliver(1, 0,
                 wire::GossipDigest{{}, 0, static_cast<std::uint32_t>(wire::Stores::replication)});
    (void)rig_.put(0, "k", "a");
    EXPECT_EQ(rig_.stat(0, "put.conditional"), 0);
}

TEST_F(RoundTrips, copies_have_equal_digests_if_they_are_equal) {
    (void)rig_.put(0, "k", "a");
    put_elsewhere("b", PutMode::blind);
    const wire::GetReply full = copy_at(1, false);
    EXPECT_EQ(full.versions.size(), 2U);
    EXPECT_EQ(copy_at(2, true).digest, full.digest);
    EXPECT_NE(copy_at(0, true).digest, full.digest);
    (void)rig_.put(1, "k", "c", PutMode::context, full.context);
    EXPECT_EQ(rig_.get(0, "k"), "c");
}

TEST_F(RoundTrips, under_another_ring_a_get_is_coordinated) {
    put_elsewhere("b", PutMode::blind);
    EXPECT_EQ(copy_at(0, true, 1).digest, "");
    const wire::GetReply reply = copy_at(0, false, 1);
    EXPECT_EQ(reply.fence, 0U);
    EXPECT_EQ(reply.versions.size(), 1U);
}

TEST_F(RoundTrips, a_run_that_was_damaged_on_its_way_is_not_stored) {
    (void)rig_.put(0, "k", "value");
    std::vector<std::pair<std::size_t, wire::ExchangeReply>> held;
    rig_.filter = [&](std::size_t from, std::size_t, const wire::PeerMessage& message) {
        const auto* reply = std::get_if<wire::ExchangeReply>(&message);
        if (reply == nullptr || reply->states.empty()) return true;
        held.emplace_back(from, *reply);
        return false;
    };
    rig_.wipe(2);
    for (int step = 0; step < 100 && held.empty(); ++step) rig_.pass(std::chrono::milliseconds(50));
    ASSERT_FALSE(held.empty());
    const auto [from, whole] = held.back();
    wire::ExchangeReply damaged = whole;
    Bytes& object = damaged.states.front().object;
    object[object.find("value")] = 'V';
    rig_.deliver(from, 2, damaged);
    EXPECT_TRUE(rig_.stored(2, "k").empty());
    rig_.deliver(from, 2, whole);
    EXPECT_EQ(rig_.stored(2, "k"), rig_.stored(0, "k"));
}

}  // namespace
}  // namespace dynamo
