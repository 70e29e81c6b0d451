#include "daemon/node/membership/ring_delta.h"

#include <gtest/gtest.h>

#include "libdynamo/ring/route.h"
#include "libdynamo/wire/state_codec.h"
#include "libdynamo/wire/struct_codec.h"
#include "tests/libdynamo/ring/settled.h"

namespace dynamo::test {
namespace {

Member numbered(unsigned number) {
    const std::string name = "n" + std::to_string(number);
    return {NodeId::from(Bytes(16, static_cast<char>(number))),
            name,
            "",
            100,
            name + ":1",
            name + ":2"};
}

void stage_join(RingState& state, unsigned number, WallMs now = 2000) {
    stage(state, numbered(1).id, MemberOp::Kind::add, numbered(number), "", now);
}

void commit(RingState& state) {
    state.epochs.push_back(plan(state, wire::digest_of(state.head())).value());
}

RingState formed() {
    RingState state = found(ClusterId::from("0123456789abcdef"), {}, numbered(1), 1000);
    for (unsigned number = 2; number <= 20; ++number) stage_join(state, number);
    commit(state);
    settle(state);
    return state;
}

wire::GossipSummary summary(const RingState& state) {
    return summary_of(state, wire::digest_of(state.head()));
}

std::optional<wire::GossipDelta> delta(const RingState& from, const RingState& to) {
    return delta_for(from, summary(from), summary(to));
}

std::optional<RingState> applied(const RingState& state, const wire::GossipDelta& sent) {
    return may_add(state, summary(state), sent) ? with_delta(state, summary(state), sent) : state;
}

TEST(ring_delta, gives_what_a_join_of_whole_states_gives) {
    std::vector<RingState> states = {formed()};
    const auto next = [&]() -> RingState& { return states.emplace_back(states.back()); };
    stage_join(next(), 21);
    commit(next());
    const std::uint16_t moving = Routes(states.back(), {}).moving().front();
    ASSERT_TRUE(note_synced(next(), numbered(21).id, moving));
    settle(next());
    next().released[numbered(30).id] = 2;
    forget_rings(next(), 1);
    RingState& aside = states.emplace_back(states[2]);
    stage(aside, numbered(2).id, MemberOp::Kind::remove, numbered(3), "", 5000);
    for (const RingState& sender : states)
        for (const RingState& receiver : states) {
            EXPECT_EQ(summary(sender).root == summary(receiver).root, sender == receiver);
            const auto sent = delta(sender, receiver);
            const std::uint64_t known = receiver.head().number;
            ASSERT_EQ(sent.has_value(),
                      sender.epochs.front().number <= known && known <= sender.head().number);
            RingState joined = receiver;
            ASSERT_TRUE(join(joined, sender).has_value());
            EXPECT_TRUE(!sent || applied(receiver, *sent) == joined);
        }
}

TEST(ring_delta, of_a_finished_copy_is_a_small_part_of_the_state) {
    RingState before = formed();
    stage_join(before, 21);
    commit(before);
    RingState after = before;
    ASSERT_TRUE(note_synced(after, numbered(21).id, Routes(after, {}).moving().front()));
    EXPECT_LT(50 * wire::encode_message(delta(after, before).value(), wire::Style::array).size(),
              wire::encode(after).size());
}

TEST(ring_delta, never_mixes_two_histories_of_one_issuer) {
    RingState one = formed();
    RingState other = one;
    stage_join(one, 21);
    stage_join(other, 22);
    EXPECT_FALSE(delta(one, other));
    stage_join(one, 23);
    EXPECT_FALSE(applied(other, delta(one, other).value()));
}

TEST(ring_delta, leaves_forks_and_forced_removals_to_whole_states) {
    const RingState start = formed();
    RingState one = start;
    RingState other = start;
    stage_join(one, 21);
    commit(one);
    stage(other, numbered(2).id, MemberOp::Kind::forced, numbered(3), "", 5000);
    commit(other);
    EXPECT_FALSE(delta(one, other));
    EXPECT_FALSE(delta(other, start));
    EXPECT_FALSE(applied(other, delta(one, start).value()));
}

TEST(ring_delta, that_is_damaged_changes_nothing) {
    const RingState state = formed();
    const wire::GossipDelta empty = delta(state, state).value();
    ASSERT_EQ(applied(state, empty), state);
    const Bytes node(numbered(2).id.bytes());
    std::vector<wire::GossipDelta> damaged(7, empty);
    damaged[0].first = 3;
    damaged[1].history = "x";
    damaged[2].epochs = {"x"};
    damaged[2].head.clear();
    damaged[3].synced = {{2, node, {256}}};
    damaged[4].synced = {{3, node, {0}}};
    damaged[5].synced = {{2, "short", {0}}};
    damaged[6].released = {{node, 0}};
    for (const wire::GossipDelta& one : damaged) EXPECT_FALSE(applied(state, one));
}

}  // namespace
}  // namespace dynamo::test
