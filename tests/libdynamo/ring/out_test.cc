// Members that are out: their plans, and what older releases see of them.
#include <gtest/gtest.h>

#include "libdynamo/ring/route.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/libdynamo/ring/by_hand.h"

namespace dynamo {
namespace {

using OpKind = MemberOp::Kind;

void append_epoch(RingState& state, Result<Epoch> planned) {
    ASSERT_TRUE(planned) << planned.error().message;
    state.epochs.push_back(*std::move(planned));
    ASSERT_TRUE(validate(state)) << validate(state).error().message;
}

void commit_one(RingState& state, OpKind kind, const Member& subject) {
    stage(state, test::id(1), kind, subject, "", 1);
    append_epoch(state, plan(state, {}));
}

std::size_t owned_by_node(const RingState& state, unsigned number) {
    return Routes(state, {}).owned_by(test::id(number)).size();
}

TEST(out_member, owns_nothing_through_other_changes_until_it_is_in) {
    RingState state = test::ring_of(test::members(5));
    commit_one(state, OpKind::out, test::member(2));
    EXPECT_TRUE(Routes(state, {}).is_member(test::id(2)));
    EXPECT_EQ(owned_by_node(state, 2), 0U);
    EXPECT_EQ(owned_by_node(state, 3), 48U);
    test::settle(state);
    commit_one(state, OpKind::set, test::member(2, 2));
    EXPECT_EQ(owned_by_node(state, 2), 0U);
    commit_one(state, OpKind::in, test::member(2));
    EXPECT_EQ(owned_by_node(state, 2), 64U) << "by the weight that it has got meanwhile";
}

TEST(out_member, is_in_again_after_a_cancel) {
    RingState state = test::ring_of(test::members(5));
    const auto table = state.head().table;
    commit_one(state, OpKind::out, test::member(2));
    stage_discard(state, test::id(1), *kept_by_cancel(state), "", 1);
    append_epoch(state, plan(state, {}));
    EXPECT_TRUE(out_members(state, state.head()).empty());
    EXPECT_EQ(state.head().table, table);
}

TEST(out_member, is_needed_when_fewer_than_n_others_are_left) {
    RingState state = test::ring_of(test::members(4));
    commit_one(state, OpKind::out, test::member(2));
    stage(state, test::id(1), OpKind::lost, test::member(3), "", 1);
    EXPECT_NE(plan(state, {}).error().message.find("dyn-ring in n2"), std::string::npos);
    commit_one(state, OpKind::in, test::member(2));
}

TEST(out_at_once, leaves_staged_changes_staged) {
    RingState state = test::ring_of(test::members(5));
    stage(state, test::id(1), OpKind::remove, test::member(4), "", 1);
    stage_out(state, test::id(1), {test::id(2)}, {}, 2);
    append_epoch(state, plan_out(state, {}));
    EXPECT_EQ(state.head().members.size(), 5U);
    EXPECT_EQ(ids_of_out(state, state.head()), std::set{test::id(2)});
    ASSERT_EQ(staged(state).size(), 1U);
    EXPECT_EQ(staged(state).front().kind, OpKind::remove);
}

TEST(out_at_once, overrides_what_an_attempt_without_a_vote_has_left) {
    RingState state = test::ring_of(test::members(5));
    stage_out(state, test::id(1), {test::id(2)}, {}, 1);
    stage_out(state, test::id(4), {test::id(3)}, {}, 2);
    append_epoch(state, plan_out(state, {}));
    EXPECT_EQ(ids_of_out(state, state.head()), std::set{test::id(3)});
    EXPECT_TRUE(staged(state).empty());
}

TEST(tags_of_notes, are_read_back_and_hidden_from_older_clients) {
    RingState state = found(ClusterId::from("0123456789abcdef"), {}, test::member(1), 1);
    for (const OpKind kind : {OpKind::out, OpKind::in, OpKind::set})
        for (const char* caller : {"", "anna@10.0.0.5 as ops"})
            stage(state,
                  {.issuer = test::id(1),
                   .kind = kind,
                   .subject = test::member(1),
                   .note = "by me",
                   .caller = caller},
                  2);
    EXPECT_TRUE(wire::decode_ring(wire::encode(state)).value() == state);
    const auto plain = wire::decode_ring(wire::encode(wire::without_tags(state)));
    ASSERT_TRUE(plain);
    EXPECT_EQ(plain->epochs, state.epochs);
    for (const MemberOp& operation : staged(*plain)) {
        EXPECT_EQ(operation.kind, OpKind::set);
        EXPECT_EQ(operation.note + operation.caller, "by me");
    }
}

}  // namespace
}  // namespace dynamo
