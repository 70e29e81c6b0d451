// Lists of a partition that are live at once: which they are, what ends them, and which are too
// short.
#include "libdynamo/ring/transition.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "tests/libdynamo/ring/by_hand.h"

namespace dynamo {
namespace {

using test::append;
using test::founding;
using test::id;
using test::ids;
using test::members;
using test::Numbers;
using test::ring_of;
using test::settled_four;
using test::Versions;
using test::versions_live;

TEST(live_lists, of_a_founding_ring_are_its_own_though_nobody_says_that_it_is_complete) {
    const RingState state = founding();
    EXPECT_EQ(live_lists(state, 0), (std::vector<OwnerList>{{1, ids({1}), {3, 2, 2}}}));
    EXPECT_FALSE(is_moving(state));
}

TEST(live_lists, stay_until_enough_owners_of_the_next_are_complete) {
    RingState state = settled_four();
    append(state, {1, 2, 3, 4}, {{4, 1, 2}, {2, 3, 4}});
    const std::vector<OwnerList> both{{2, ids({1, 2, 3}), {3, 2, 2}},
                                      {3, ids({4, 1, 2}), {3, 2, 2}}};
    EXPECT_EQ(live_lists(state, 0), both) << "the oldest first, owners as they are preferred";
    EXPECT_TRUE(is_moving(state));
    ASSERT_TRUE(note_synced(state, id(4), 0));
    EXPECT_EQ(live_lists(state, 0), both) << "W is 2";
    EXPECT_TRUE(is_moving(state));
    ASSERT_TRUE(note_synced(state, id(1), 0));
    EXPECT_EQ(live_lists(state, 0), (std::vector<OwnerList>{both[1]}));
    EXPECT_FALSE(is_moving(state));
}

TEST(live_lists, of_one_partition_do_not_depend_on_another) {
    RingState state = settled_four();
    append(state, {1, 2, 3, 4}, {{1, 2, 4}, {2, 3, 1}});
    test::settle(state);
    append(state, {1, 2, 3, 4}, {{1, 2, 3}, {2, 3, 4}});
    ASSERT_TRUE(note_synced(state, id(2), 0));
    ASSERT_TRUE(note_synced(state, id(3), 0));
    EXPECT_EQ(versions_live(state, 0), Versions{4});
    EXPECT_EQ(versions_live(state, 1), (Versions{3, 4}));
    EXPECT_TRUE(is_moving(state));
}

TEST(live_lists, of_a_partition_that_did_not_move_are_one) {
    RingState state = settled_four();
    append(state, {1, 2, 3, 4}, {{1, 2, 4}, {2, 3, 4}});
    EXPECT_EQ(versions_live(state, 0), (Versions{2, 3}));
    EXPECT_EQ(versions_live(state, 1), Versions{2});
}

TEST(live_lists, are_ended_by_their_owners_only) {
    RingState state = settled_four();
    append(state, {1, 2, 3, 4}, {{1, 2, 4}, {2, 3, 4}});
    ASSERT_TRUE(note_synced(state, id(3), 0));
    ASSERT_TRUE(note_synced(state, id(1), 0));
    EXPECT_EQ(versions_live(state, 0), (Versions{2, 3})) << "3 was an owner and is none now";
    ASSERT_TRUE(note_synced(state, id(4), 0));
    EXPECT_EQ(versions_live(state, 0), Versions{3});
}

// Who was complete for a list of before may lack what was written since to other owners.
TEST(live_lists, are_not_ended_by_what_was_complete_under_an_older_one) {
    RingState state = settled_four();
    for (const unsigned owner : {1U, 2U, 3U}) ASSERT_TRUE(is_synced(state, 2, id(owner), 0));
    append(state, {1, 2, 3, 4}, {{1, 2, 4}, {2, 3, 4}});
    EXPECT_EQ(versions_live(state, 0), (Versions{2, 3}));
    EXPECT_FALSE(is_synced(state, 3, id(1), 0));
}

TEST(live_lists, pile_up_when_the_ring_changes_again_before_one_has_ended) {
    RingState state = settled_four();
    append(state, {1, 2, 3, 4}, {{1, 2, 4}, {2, 3, 4}});
    RingState ended_later = state;
    append(state, {1, 2, 3, 4}, {{1, 3, 4}, {2, 3, 4}});
    EXPECT_EQ(versions_live(state, 0), (Versions{2, 3, 4}));

    // The middle one ends: what came before it is over, it stays itself.
    for (const unsigned owner : {2U, 4U}) ASSERT_TRUE(note_synced(ended_later, id(owner), 0));
    ASSERT_TRUE(join(state, ended_later).has_value());
    EXPECT_EQ(live_lists(state, 0), (std::vector<OwnerList>{{3, ids({1, 2, 4}), {3, 2, 2}},
                                                            {4, ids({1, 3, 4}), {3, 2, 2}}}));
}

TEST(live_lists, are_all_ended_by_the_newest_whatever_became_of_those_between) {
    RingState state = settled_four();
    append(state, {1, 2, 3, 4}, {{1, 2, 4}, {2, 3, 4}});
    append(state, {1, 2, 3, 4}, {{1, 3, 4}, {2, 3, 4}});
    ASSERT_TRUE(note_synced(state, id(3), 0));
    ASSERT_TRUE(note_synced(state, id(4), 0));
    EXPECT_EQ(versions_live(state, 0), Versions{4});
    EXPECT_FALSE(is_moving(state));
}

TEST(live_lists, are_no_more_by_a_ring_that_changes_another_partition) {
    RingState state = settled_four();
    append(state, {1, 2, 3, 4}, {{1, 2, 4}, {2, 3, 4}});
    append(state, {1, 2, 3, 4}, {{4, 1, 2}, {1, 3, 4}});
    EXPECT_EQ(live_lists(state, 0), (std::vector<OwnerList>{{2, ids({1, 2, 3}), {3, 2, 2}},
                                                            {3, ids({4, 1, 2}), {3, 2, 2}}}))
        << "who comes first has changed, and with it no list";
    EXPECT_EQ(versions_live(state, 1), (Versions{2, 4}));
}

// Taken back: the owners are those of before, but what was written meanwhile is elsewhere too.
TEST(live_lists, of_a_change_that_was_taken_back_are_three) {
    RingState state = settled_four();
    append(state, {1, 2, 3, 4}, {{1, 2, 4}, {2, 3, 4}});
    append(state, {1, 2, 3, 4}, {{1, 2, 3}, {2, 3, 4}});
    EXPECT_EQ(live_lists(state, 0), (std::vector<OwnerList>{{2, ids({1, 2, 3}), {3, 2, 2}},
                                                            {3, ids({1, 2, 4}), {3, 2, 2}},
                                                            {4, ids({1, 2, 3}), {3, 2, 2}}}));
}

TEST(live_lists, with_fewer_owners_than_W_are_ended_by_all_of_them) {
    RingState state = settled_four(3);
    append(state, {1, 2}, {{1, 2}, {1, 2}});
    ASSERT_TRUE(note_synced(state, id(1), 0));
    EXPECT_EQ(versions_live(state, 0), (Versions{2, 3}));
    ASSERT_TRUE(note_synced(state, id(2), 0));
    EXPECT_EQ(versions_live(state, 0), Versions{3});
}

TEST(live_lists, end_at_W_also_where_that_is_one) {
    RingState state = settled_four(1);
    append(state, {1, 2, 3, 4}, {{1, 2, 4}, {2, 3, 4}});
    EXPECT_EQ(versions_live(state, 0), (Versions{2, 3}));
    ASSERT_TRUE(note_synced(state, id(2), 0));
    EXPECT_EQ(versions_live(state, 0), Versions{3});
}

RC_GTEST_PROP(live_lists, are_several_of_some_partition_just_while_the_ring_is_moving, ()) {
    RingState state = settled_four();
    const auto steps = *rc::gen::container<std::vector<std::pair<unsigned, unsigned>>>(
        rc::gen::pair(rc::gen::inRange(0U, 5U), rc::gen::inRange(1U, 5U)));
    for (const auto& [what, number] : steps) {
        Numbers rest;
        for (unsigned other = 1; other <= 4; ++other)
            if (other != number) rest.push_back(other);
        const Numbers kept = number == 4 ? Numbers{1, 2, 3} : Numbers{2, 3, 4};
        if (what == 0)
            append(state, {1, 2, 3, 4}, {rest, kept});
        else
            (void)note_synced(state, id(number), static_cast<std::uint16_t>(what % 2));
        bool several = false;
        for (std::uint16_t p = 0; p < 2; ++p) {
            const auto lists = live_lists(state, p);
            several = several || lists.size() > 1;
            RC_ASSERT(lists.back().version == state.head().version[p]);
            RC_ASSERT(lists.back().owners == owners_in(state.head(), p));
            RC_ASSERT(std::ranges::is_sorted(lists, std::ranges::less{}, &OwnerList::version));
        }
        RC_ASSERT(several == is_moving(state));
    }
}

// ------------------------------------------------------------------------------------- notes

TEST(synced, is_noted_once_and_of_one_node_one_partition_and_the_newest_list_only) {
    RingState state = ring_of(members(4), {16, 3});
    state.synced.clear();
    EXPECT_TRUE(note_synced(state, id(2), 9));
    EXPECT_FALSE(note_synced(state, id(2), 9));
    EXPECT_TRUE(note_synced(state, id(2), 10));
    for (std::uint16_t p = 0; p < 16; ++p) {
        EXPECT_EQ(is_synced(state, 2, id(2), p), p == 9 || p == 10) << p;
        EXPECT_FALSE(is_synced(state, 2, id(3), p));
        EXPECT_FALSE(is_synced(state, 1, id(2), p));
    }
    EXPECT_TRUE(validate(state)) << "it is as long as the partitions are many";
}

// Some of W owners and some of R that were read meet in each of them; the fence is what is left to
// be asked when as many as possible of either are missing.
TEST(fence, meets_every_write_and_is_as_small_as_that_allows) {
    const auto fence = [](std::uint16_t read, std::uint16_t write, std::size_t owners) {
        return transfer_quorum({1, std::vector<NodeId>(owners), {3, read, write}});
    };
    EXPECT_EQ(fence(2, 2, 3), 2U);
    EXPECT_EQ(fence(1, 3, 3), 3U);
    EXPECT_EQ(fence(3, 1, 3), 3U);
    EXPECT_EQ(fence(3, 3, 3), 1U);
    EXPECT_EQ(fence(2, 3, 3), 2U);
    EXPECT_EQ(fence(3, 2, 5), 4U);
    EXPECT_EQ(fence(2, 2, 2), 1U);
    EXPECT_EQ(fence(2, 2, 1), 1U) << "a list that is shorter than the quorums";
}

TEST(released, is_who_was_said_to_be_until_a_later_ring_names_it) {
    RingState state = settled_four();
    append(state, {1, 2, 3}, {{1, 2, 3}, {1, 2, 3}});
    EXPECT_FALSE(is_released(state, id(4)));
    state.released[id(4)] = 3;
    EXPECT_TRUE(is_released(state, id(4))) << "ring 2, which named it, is older than that";
    EXPECT_FALSE(is_released(state, id(3)));
    append(state, {1, 2, 3, 5}, {{1, 2, 3}, {1, 2, 5}});
    EXPECT_TRUE(is_released(state, id(4)));
    append(state, {1, 2, 3, 4}, {{1, 2, 3}, {1, 2, 4}});
    EXPECT_FALSE(is_released(state, id(4)));
    append(state, {1, 2, 3}, {{1, 2, 3}, {1, 2, 3}});
    EXPECT_FALSE(is_released(state, id(4))) << "it has something to hand over again";
    state.released[id(4)] = 6;
    EXPECT_TRUE(is_released(state, id(4)));
}

// --------------------------------------------------------------------------------- short rings

std::size_t short_after(RingState state, const Numbers& all, const std::vector<Numbers>& rows,
                        const Numbers& lost = {}) {
    const RingState before = state;
    append(state, all, rows, lost);
    return short_partitions(before, state.head()).size();
}

TEST(short_partitions, are_those_whose_list_gets_shorter_than_W) {
    const RingState four = settled_four();
    EXPECT_EQ(short_after(four, {1, 2}, {{1, 2}, {1, 2}}), 0U);
    EXPECT_EQ(short_after(four, {1}, {{1}, {1}}), 2U);
    const RingState one = founding();
    EXPECT_EQ(short_after(one, {2}, {{2}, {2}}), 0U) << "it has had no more before";
}

TEST(short_partitions, are_those_that_the_lost_leave_with_fewer_than_W) {
    const RingState four = settled_four();
    EXPECT_EQ(short_after(four, {1, 2, 3}, {{1, 2, 3}, {1, 2, 3}}, {4}), 0U);
    EXPECT_EQ(short_after(four, {2, 3}, {{2, 3}, {2, 3}}, {1, 4}), 0U)
        << "each partition has lost one";
    EXPECT_EQ(short_after(four, {1, 2}, {{1, 2}, {1, 2}}, {3, 4}), 1U)
        << "partition 1 had 2, 3 and 4";
}

TEST(short_partitions, are_counted_in_every_live_list_and_once) {
    RingState moving = settled_four();
    append(moving, {1, 2, 3, 4}, {{1, 2, 4}, {2, 3, 4}});
    // Of the older list of partition 0 only 1 would be left, of the newer one 1 and 4.
    EXPECT_EQ(short_after(moving, {1, 4}, {{1, 4}, {1, 4}}, {2, 3}), 2U);
    RingState settled = moving;
    test::settle(settled);
    EXPECT_EQ(short_after(settled, {1, 4}, {{1, 4}, {1, 4}}, {2, 3}), 1U);
}

TEST(short_partitions, do_not_count_again_whom_an_earlier_ring_declared_lost) {
    RingState state = settled_four();
    append(state, {1, 2}, {{1, 2}, {1, 2}}, {3, 4});
    ASSERT_EQ(versions_live(state, 1), (Versions{2, 3}));
    EXPECT_EQ(short_after(state, {1, 2, 5}, {{1, 2, 5}, {1, 2, 5}}, {3, 4}), 0U);
}

}  // namespace
}  // namespace dynamo
