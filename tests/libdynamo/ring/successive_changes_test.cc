// One change of the ring after another: which may begin, what stays of it, and how it is taken
// back.
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "libdynamo/ring/placement.h"
#include "libdynamo/ring/route.h"
#include "tests/libdynamo/ring/by_hand.h"

namespace dynamo {
namespace {

using Kind = MemberOp::Kind;
using test::id;
using test::ids;
using test::member;
using test::members;
using test::owner_set;
using test::ring_of;

constexpr std::uint16_t partitions = 64;

/// Stages and appends, and nobody has anything of it yet.
void commit(RingState& state) {
    auto planned = plan(state, {});
    ASSERT_TRUE(planned) << planned.error().message;
    state.epochs.push_back(*std::move(planned));
    ASSERT_TRUE(validate(state)) << validate(state).error().message;
}

void commit(RingState& state, Kind kind, const Member& subject) {
    stage(state, id(1), kind, subject, "", 1);
    commit(state);
}

Error refusal(const RingState& state) {
    const auto planned = plan(state, {});
    EXPECT_FALSE(planned);
    return planned ? Error{Code::ok, "planned"} : planned.error();
}

bool is_planned_as_new_target(const RingState& state) {
    const auto planned = plan(state, {});
    return planned && is_new_target(state, *planned);
}

void expect_versions_follow_the_owners(const RingState& state) {
    const Epoch& head = state.head();
    const Epoch& before = state.epochs[state.epochs.size() - 2];
    for (std::uint16_t p = 0; p < head.partitions; ++p) {
        const bool same = owner_set(head, p) == owner_set(before, p);
        EXPECT_EQ(head.version[p], same ? before.version[p] : head.number) << p;
    }
}

TEST(leaving, moves_what_the_leaver_held_and_nothing_else) {
    RingState state = ring_of(members(5));
    const auto held = Routes(state, {}).owned_by(id(3)).size();
    const Epoch before = state.head();
    commit(state, Kind::remove, member(3));
    EXPECT_EQ(copies_moved(before, state.head()), held);
    expect_versions_follow_the_owners(state);
    const Routes routes(state, {});
    EXPECT_EQ(routes.moving().size(), held);
    for (const std::uint16_t p : routes.moving()) EXPECT_TRUE(routes.serves(id(3), p)) << p;
    EXPECT_TRUE(routes.owned_by(id(3)).empty());
}

RC_GTEST_PROP(versions, change_where_the_set_of_owners_does_and_nowhere_else, ()) {
    RingState state = ring_of(members(4));
    const auto steps = *rc::gen::container<std::vector<std::tuple<unsigned, unsigned, unsigned>>>(
        3, rc::gen::tuple(rc::gen::inRange(0U, 3U), rc::gen::inRange(1U, 7U),
                          rc::gen::inRange(1U, 6U)));
    for (const auto& [kind, number, weight] : steps) {
        stage(state, id(1), std::array{Kind::add, Kind::remove, Kind::set}.at(kind),
              member(number, weight), "", 1);
        auto planned = plan(state, {});
        if (!planned) continue;
        state.epochs.push_back(*std::move(planned));
        test::settle(state);
        expect_versions_follow_the_owners(state);
        RC_ASSERT(!::testing::Test::HasFailure());
    }
}

TEST(change_under_way, gets_a_new_target) {
    RingState state = ring_of(members(3));
    commit(state, Kind::add, member(4));
    ASSERT_TRUE(is_moving(state));
    stage(state, id(1), Kind::add, member(5), "", 1);
    EXPECT_TRUE(is_planned_as_new_target(state));
    commit(state);
    expect_versions_follow_the_owners(state);
    // The first joiner only gives copies away, so nothing that it copies is replaced by other work.
    for (std::uint16_t p = 0; p < partitions; ++p)
        if (owner_set(state.head(), p).contains(id(4))) {
            EXPECT_TRUE(owner_set(state.epochs[2], p).contains(id(4))) << p;
        }
}

TEST(change_under_way, gets_a_new_target_that_moves_nothing) {
    RingState state = ring_of(members(3));
    commit(state, Kind::add, member(4));
    Member moved = member(2);
    moved.peer_address = "127.0.0.1:1";
    commit(state, Kind::set, moved);
    EXPECT_EQ(state.head().version, state.epochs[2].version);
}

TEST(change_under_way, returns_copies_to_the_nodes_that_still_have_them) {
    RingState state = ring_of(members(8));
    const Epoch origin = state.head();
    stage(state, id(1), Kind::add, member(9), "", 1);
    commit(state, Kind::add, member(10));
    commit(state, Kind::remove, member(9));
    const std::size_t share = test::loads(state.head()).front();
    EXPECT_LE(copies_moved(origin, state.head()), share + 1) << "only those of the other joiner";
}

TEST(change_under_way, has_a_plan_that_stays_while_partitions_arrive) {
    RingState state = ring_of(members(4));
    commit(state, Kind::add, member(5));
    stage(state, id(1), Kind::set, member(2, 2), "", 1);
    const auto first = plan(state, {});
    for (std::uint16_t p = 0; p < partitions / 2; ++p)
        for (const NodeId& owner : owners_in(state.head(), p))
            if (state.head().version[p] == state.head().number) (void)note_synced(state, owner, p);
    ASSERT_TRUE(first && is_moving(state));
    EXPECT_TRUE(plan(state, {}).value() == *first);
}

TEST(change_under_way, is_one_of_at_most_three) {
    RingState state = ring_of(members(5));
    for (const unsigned weight : {3U, 1U, 3U}) commit(state, Kind::set, member(2, weight));
    stage(state, id(1), Kind::set, member(2, 1), "", 1);
    EXPECT_EQ(refusal(state).code, Code::refused);
    EXPECT_NE(refusal(state).message.find("3 changes are under way"), std::string::npos);
    RingState with_loss = state;
    commit(with_loss, Kind::lost, member(3));
    test::settle(state);
    EXPECT_TRUE(plan(state, {}));
}

TEST(change_under_way, lets_a_node_be_declared_lost) {
    RingState state = ring_of(members(4));
    commit(state, Kind::add, member(5));
    commit(state, Kind::lost, member(2));
    EXPECT_EQ(state.head().lost, ids({2}));
    EXPECT_FALSE(Routes(state, {}).is_member(id(2)));
    expect_versions_follow_the_owners(state);
    // What is known to be lost does not count again.
    stage(state, id(1), Kind::lost, member(2), "", 1);
    stage(state, id(1), Kind::add, member(6), "", 1);
    EXPECT_TRUE(is_planned_as_new_target(state));
}

TEST(lost, stays_lost_whatever_is_said_or_taken_back) {
    RingState state = ring_of(members(4));
    const auto before = state.head().covers;
    commit(state, Kind::lost, member(2));
    const auto stays_lost = [&] {
        EXPECT_EQ(state.head().lost, ids({2}));
        EXPECT_FALSE(Routes(state, {}).is_member(id(2)));
        EXPECT_TRUE(Routes(state, {}).is_lost(id(2)));
    };
    stays_lost();
    test::settle(state);
    stage_discard(state, id(1), before, "", 1);
    commit(state);
    stays_lost();
    test::settle(state);
    commit(state, Kind::add, member(2));
    stays_lost();
}

TEST(lost, may_be_one_that_has_left_and_has_not_handed_over_all) {
    RingState state = ring_of(members(4));
    commit(state, Kind::remove, member(2));
    ASSERT_TRUE(is_moving(state));
    const Epoch before = state.head();
    commit(state, Kind::lost, member(2));
    EXPECT_EQ(state.head().lost, ids({2}));
    EXPECT_EQ(state.head().version, before.version) << "nothing moves by that";
}

TEST(discard, voids_what_is_staged_and_nothing_that_comes_later) {
    RingState state = ring_of(members(3));
    stage(state, id(1), Kind::add, member(4), "", 1);
    stage(state, id(2), Kind::remove, member(3), "", 2);
    stage_discard(state, id(3), state.head().covers, "", 3);
    EXPECT_TRUE(staged(state).empty());
    EXPECT_EQ(refusal(state).message, "no change is staged");
    stage(state, id(2), Kind::add, member(5), "", 4);
    ASSERT_EQ(staged(state).size(), 1U);
    commit(state);
    const Routes routes(state, {});
    EXPECT_TRUE(routes.is_member(id(5)));
    EXPECT_TRUE(routes.is_member(id(3)));
    EXPECT_FALSE(routes.is_member(id(4)));
}

TEST(discard, that_is_discarded_itself_voids_nothing) {
    RingState state = ring_of(members(3));
    const auto covered = state.head().covers;
    stage(state, id(1), Kind::add, member(4), "", 1);
    auto kept = covered;
    kept[id(1)] = state.history.at(id(1)).size();
    stage_discard(state, id(2), covered, "", 2);
    ASSERT_TRUE(staged(state).empty());
    stage_discard(state, id(3), kept, "", 3);
    ASSERT_EQ(staged(state).size(), 1U);
    EXPECT_EQ(staged(state).front().subject, member(4));
}

/// As an operator does: all that the last ring changed, and what has been staged since.
void take_back(RingState& state) {
    stage_discard(state, id(1), state.epochs[state.epochs.size() - 2].covers, "", 1);
}

TEST(taking_back, gives_every_partition_its_list_of_before) {
    RingState state = ring_of(members(4));
    const Epoch before = state.head();
    stage(state, id(1), Kind::add, member(5), "", 1);
    stage(state, id(1), Kind::add, member(6), "", 1);
    stage(state, id(1), Kind::remove, member(2), "", 1);
    commit(state);
    ASSERT_TRUE(is_moving(state));
    take_back(state);
    const std::vector<std::uint16_t> otherwise =
        place(before.members, partitions, 3, &state.head());
    ASSERT_NE(otherwise, before.table) << "what fits as well, and is not what was";
    commit(state);
    EXPECT_EQ(state.head().table, before.table);
    EXPECT_EQ(state.head().members, before.members);
    expect_versions_follow_the_owners(state);
    const Routes routes(state, {});
    for (const std::uint16_t p : routes.moving()) {
        EXPECT_EQ(routes.version(p), 4U);
        EXPECT_EQ(routes.lists(p).size(), 3U);
    }
    EXPECT_FALSE(routes.moving().empty());
    EXPECT_LT(routes.moving().size(), partitions);
}

TEST(taking_back, also_takes_back_what_has_been_staged_since) {
    RingState state = ring_of(members(3));
    commit(state, Kind::add, member(4));
    stage(state, id(2), Kind::add, member(5), "", 1);
    take_back(state);
    commit(state);
    EXPECT_EQ(state.head().members, state.epochs[1].members);
    EXPECT_TRUE(staged(state).empty());
}

TEST(taking_back, leaves_who_was_lost_in_the_meantime_away) {
    RingState state = ring_of(members(4));
    stage(state, id(1), Kind::lost, member(2), "", 1);
    commit(state, Kind::add, member(5));
    ASSERT_TRUE(is_moving(state));
    take_back(state);
    commit(state);
    const Routes routes(state, {});
    EXPECT_FALSE(routes.is_member(id(2)));
    EXPECT_FALSE(routes.is_member(id(5)));
    EXPECT_EQ(state.head().members.size(), 3U);
}

TEST(taking_back, goes_with_no_other_change) {
    RingState state = ring_of(members(3));
    commit(state, Kind::add, member(4));
    take_back(state);
    stage(state, id(1), Kind::add, member(5), "", 1);
    EXPECT_NE(refusal(state).message.find("under way"), std::string::npos);
}

TEST(taking_back, is_not_done_by_staging_nothing_of_weight) {
    RingState state = ring_of(members(3));
    commit(state, Kind::add, member(4));
    Member moved = member(4);
    moved.client_address = "127.0.0.1:1";
    stage(state, id(1), Kind::set, moved, "", 1);
    EXPECT_TRUE(is_planned_as_new_target(state))
        << "the members are those of the change itself, not those of before";
}

TEST(taking_back, is_a_change_under_way_itself) {
    RingState state = ring_of(members(3));
    commit(state, Kind::add, member(4));
    take_back(state);
    commit(state);
    ASSERT_TRUE(is_moving(state));
    stage(state, id(1), Kind::add, member(5), "", 1);
    EXPECT_TRUE(is_planned_as_new_target(state));
}

TEST(taking_back, lets_one_that_was_removed_return_while_it_holds_what_it_held) {
    RingState state = ring_of(members(4));
    commit(state, Kind::remove, member(3));
    RingState handed_over = state;
    take_back(state);
    commit(state);
    EXPECT_TRUE(Routes(state, {}).is_member(id(3)));

    handed_over.released[id(3)] = 3;
    take_back(handed_over);
    EXPECT_NE(refusal(handed_over).message.find("cannot return"), std::string::npos);
}

TEST(taking_back, of_what_came_to_its_end_lets_nobody_return) {
    RingState state = ring_of(members(4));
    commit(state, Kind::remove, member(3));
    test::settle(state);
    take_back(state);
    EXPECT_NE(refusal(state).message.find("cannot return"), std::string::npos);
}

TEST(taking_back, is_of_weights_as_well_as_of_nodes) {
    RingState state = ring_of(members(5));
    Member heavier = member(2);
    heavier.weight *= 3;
    commit(state, Kind::set, heavier);
    ASSERT_TRUE(is_moving(state));
    take_back(state);
    commit(state);
    EXPECT_EQ(state.head().members, state.epochs[1].members);
    EXPECT_EQ(state.head().table, state.epochs[1].table);
}

TEST(taking_back, may_come_with_a_loss) {
    RingState state = ring_of(members(4));
    const auto covered = state.head().covers;
    commit(state, Kind::add, member(5));
    stage_discard(state, id(1), covered, "", 1);
    stage(state, id(1), Kind::lost, member(5), "", 1);
    commit(state);
    EXPECT_EQ(state.head().members, state.epochs[1].members);
    EXPECT_EQ(state.head().lost, ids({5}));
    expect_versions_follow_the_owners(state);
    for (std::uint16_t p = 0; p < partitions; ++p)
        EXPECT_EQ(owners_in(state.head(), p).size(), 3U) << p;
}

}  // namespace
}  // namespace dynamo
