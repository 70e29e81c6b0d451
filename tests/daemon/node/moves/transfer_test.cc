// What a change of the ring brings: when a gained copy counts, and when one that was kept does.
#include <gtest/gtest.h>

#include "tests/daemon/node/moves/mover.h"

namespace dynamo::test {
namespace {

// ----------------------------------------------------------------------------- gaining

TEST(gain, is_complete_after_a_fence_of_the_older_list) {
    Mover mover(3, with_one_moved());
    EXPECT_EQ(mover.transfer.gaining(), 1u);
    const auto first = mover.transfer.next();
    ASSERT_TRUE(first);
    EXPECT_EQ(first->partition, 0);
    EXPECT_EQ(first->purpose, Purpose::gain);
    mover.compared(*first);
    EXPECT_TRUE(mover.complete().empty()) << "1 of 3 may lack what W=2 have acknowledged";
    const auto second = mover.transfer.next();
    ASSERT_TRUE(second);
    EXPECT_NE(second->partner, first->partner);
    mover.compared(*second);
    EXPECT_FALSE(mover.transfer.next()) << "that is enough";
    EXPECT_EQ(mover.complete(), Partitions{0});
    EXPECT_TRUE(mover.transfer.take_complete().empty()) << "told once";
}

TEST(gain, learns_from_owners_of_the_older_lists_only) {
    Mover mover(3, then(with_one_moved(), all, {0, 3, 4}, kept));
    EXPECT_EQ(mover.asked(), ids({0, 1, 2})) << "4 has nothing to tell yet";
}

TEST(gain, begins_with_a_source_in_its_own_zone) {
    RingState ring = with_one_moved();
    for (Member& member : ring.epochs.back().members)
        member.zone = member.id == node_id(2) || member.id == node_id(3) ? "west" : "east";
    EXPECT_EQ(Mover(3, ring).transfer.next()->partner, node_id(2));
}

TEST(gain, of_a_missing_copy_goes_before_one_that_only_moves) {
    RingState ring = then(at_rest(), all, kept, {0, 1, 4});
    settle(ring);
    const RingState moving = then(ring, all, {0, 1, 3}, {0, 1, 3});
    Mover mover(3, moving);
    EXPECT_EQ(mover.transfer.next()->partition, 0);
    mover.failure_detector.unreachable(node_id(4));
    mover.follow(moving);
    EXPECT_EQ(mover.transfer.next()->partition, 1);
}

TEST(gain, counts_one_owner_once) {
    Mover mover(3, with_one_moved());
    mover.learn_from(1);
    mover.learn_from(1);
    EXPECT_TRUE(mover.complete().empty());
}

TEST(gain, counts_what_the_node_itself_holds_as_an_owner_of_before) {
    Mover mover(0, with_one_moved());
    EXPECT_EQ(mover.asked(), ids({1, 2}));
    EXPECT_TRUE(mover.complete().empty());
    mover.learn_from(2);
    mover.follow(completed_by(with_one_moved(), {3}));
    EXPECT_EQ(mover.complete(), Partitions{0});
}

TEST(gain, does_not_count_itself_while_it_rebuilds_its_copy) {
    Mover mover(0, completed_by(with_one_moved(), {3}));
    mover.runtime.rebuilding.insert(0);
    mover.learn_from(2);
    EXPECT_TRUE(mover.complete().empty());
    mover.learn_from(1);
    EXPECT_EQ(mover.complete(), Partitions{0});
}

TEST(gain, counts_itself_from_when_its_copy_is_rebuilt) {
    Mover mover(0, completed_by(with_one_moved(), {3}));
    mover.runtime.rebuilding.insert(0);
    mover.follow(completed_by(with_one_moved(), {3}));
    mover.learn_from(2);
    mover.runtime.rebuilding.erase(0);
    mover.transfer.on_rebuilt();
    EXPECT_EQ(mover.complete(), Partitions{0}) << "there is nobody left to ask";
}

TEST(gain, does_not_count_who_rebuilds_its_copy) {
    Mover mover(3, with_one_moved());
    mover.learn_from(0);
    mover.learn_from(1, false);
    EXPECT_TRUE(mover.complete().empty());
    mover.learn_from(1, true);
    EXPECT_EQ(mover.complete(), Partitions{0}) << "it has rebuilt it since";
}

TEST(gain, needs_a_fence_of_each_older_list) {
    const RingState twice = then(with_one_moved(), all, {2, 3, 4}, kept);
    // Lists 0 1 2, then 0 1 3, then 2 3 4.
    Mover mover(4, twice);
    mover.learn_from(1);
    mover.learn_from(2);
    EXPECT_TRUE(mover.complete().empty()) << "of 0 1 3 only 1";
    mover.learn_from(3);
    EXPECT_EQ(mover.complete(), Partitions{0});
    Mover other(4, twice);
    other.learn_from(3);
    other.learn_from(1);
    EXPECT_TRUE(other.complete().empty()) << "of 0 1 2 only 1";
    other.learn_from(0);
    EXPECT_EQ(other.complete(), Partitions{0});
}

TEST(gain, waits_for_nobody_who_is_lost) {
    Mover one_left(3, then(at_rest(), {0, 3, 4, 5}, {0, 3, 4}, {0, 4, 5}, {1, 2}));
    EXPECT_EQ(one_left.transfer.next()->partner, node_id(0));
    one_left.learn_from(0);
    EXPECT_EQ(one_left.complete(), Partitions{0});

    Mover two_left(3, then(at_rest(), {0, 1, 3, 4}, {0, 1, 3}, {0, 1, 4}, {2}));
    two_left.learn_from(0);
    EXPECT_TRUE(two_left.complete().empty()) << "2 of 3 are left, and both are needed";
    EXPECT_EQ(two_left.asked(), ids({1}));
    two_left.learn_from(1);
    EXPECT_EQ(two_left.complete(), Partitions{0});

    Mover nobody_left(3, then(at_rest(), {3, 4}, {3, 4}, {3, 4}, {0, 1, 2}));
    EXPECT_FALSE(nobody_left.transfer.next());
    EXPECT_EQ(nobody_left.complete(), (Partitions{0, 1})) << "there is nothing to learn";
}

TEST(gain, is_of_owners_that_are_not_noted_complete_already) {
    Mover complete(3, completed_by(with_one_moved(), {3}));
    EXPECT_EQ(complete.transfer.gaining(), 0u);
    EXPECT_FALSE(complete.transfer.next());
    Mover left(2, with_one_moved());
    EXPECT_EQ(left.transfer.gaining(), 0u) << "it is no owner of the newest list";
    Mover none(4, with_one_moved());
    EXPECT_EQ(none.transfer.gaining(), 0u);
    Mover at_its_end(3, completed_by(with_one_moved(), {0, 1}));
    EXPECT_EQ(at_its_end.transfer.gaining(), 0u) << "anti-entropy brings it what it lacks";
}

// ----------------------------------------------------------------------------- those who had it
// before

TEST(keep, is_noted_when_those_who_come_are_complete) {
    Mover mover(0, with_one_moved());
    mover.learn_from(2);
    EXPECT_TRUE(mover.complete().empty()) << "3 would be an owner with nothing";
    EXPECT_LE(mover.transfer.wake_at(), mover.runtime.now.instant + 250ms)
        << "and may be down soon";
    mover.follow(completed_by(with_one_moved(), {3}));
    mover.pass(250ms);
    EXPECT_EQ(mover.complete(), Partitions{0});
}

TEST(keep, waits_for_nobody_who_is_down) {
    Mover mover(0, with_one_moved());
    mover.learn_from(2);
    EXPECT_TRUE(mover.complete().empty());
    mover.failure_detector.unreachable(node_id(3));
    mover.pass(250ms);
    EXPECT_EQ(mover.complete(), Partitions{0});
}

TEST(keep, waits_for_one_that_is_silent_for_a_moment) {
    Mover mover(0, with_one_moved());
    mover.learn_from(2);
    mover.failure_detector.heard(node_id(3));
    mover.failure_detector.unreachable(node_id(3));
    mover.pass(9s);
    EXPECT_TRUE(mover.complete().empty()) << "it may be busy with what it is given";
    mover.pass(1s);
    EXPECT_EQ(mover.complete(), Partitions{0});
}

TEST(keep, waits_for_who_came_with_a_change_before_this_one) {
    // Lists 0 1 2, then 0 1 3, then 0 2 3: the copy of 3 is as empty as it was.
    const RingState twice = then(with_one_moved(), all, {0, 2, 3}, kept);
    Mover mover(0, twice);
    mover.learn_from(1);
    EXPECT_TRUE(mover.complete().empty());
    mover.follow(completed_by(twice, {3}));
    mover.pass(250ms);
    EXPECT_EQ(mover.complete(), Partitions{0});
}

TEST(keep, is_of_one_partition_and_holds_up_no_other) {
    Mover mover(0, then(at_rest(), all, {0, 1, 3}, {0, 1, 4}));
    for (const std::uint16_t partition : Partitions{0, 1})
        mover.compared({partition, node_id(2), Purpose::gain});
    mover.failure_detector.unreachable(node_id(4));
    EXPECT_EQ(mover.complete(), Partitions{1});
}

TEST(lacking, is_what_has_ended_before_its_new_owner_was_complete) {
    Mover mover(3, with_one_moved());
    mover.learn_from(0);
    EXPECT_TRUE(mover.transfer.take_lacking().empty());
    mover.follow(completed_by(with_one_moved(), {0, 1}));
    EXPECT_EQ(mover.transfer.take_lacking(), Partitions{0});
    EXPECT_TRUE(mover.transfer.take_lacking().empty()) << "told once";
    mover.follow(completed_by(with_one_moved(), {0, 1}));
    EXPECT_TRUE(mover.transfer.take_lacking().empty()) << "it has been told";
}

TEST(lacking, is_what_ended_before_its_new_owner_heard_of_it) {
    Mover mover(3, at_rest());
    mover.follow(completed_by(with_one_moved(), {0, 1}));
    EXPECT_EQ(mover.transfer.take_lacking(), Partitions{0});
}

TEST(lacking, is_what_never_came_in_two_changes) {
    // Lists 0 1 2, then 0 1 3, then 0 2 3, and each older one ends without 3.
    RingState ring = then(with_one_moved(), all, {0, 2, 3}, kept);
    Mover mover(3, ring);
    ring.synced[3][node_id(0)] = ring.synced[3][node_id(1)] = Bytes(1, '\x80');
    mover.follow(ring);
    ASSERT_EQ(mover.runtime.routes.lists(0).size(), 2u);
    EXPECT_TRUE(mover.transfer.take_lacking().empty());
    mover.follow(completed_by(ring, {0, 2}));
    EXPECT_EQ(mover.transfer.take_lacking(), Partitions{0});
}

TEST(lacking, is_nothing_that_was_learnt_or_had_before) {
    Mover learnt(3, with_one_moved());
    learnt.learn_from(0);
    learnt.learn_from(1);
    learnt.follow(completed_by(with_one_moved(), {0, 1}));
    EXPECT_TRUE(learnt.transfer.take_lacking().empty()) << "all but the note of it was done";
    Mover kept_it(1, with_one_moved());
    kept_it.follow(completed_by(with_one_moved(), {0, 3}));
    EXPECT_TRUE(kept_it.transfer.take_lacking().empty());
    Mover started(3, completed_by(with_one_moved(), {0, 1}));
    EXPECT_TRUE(started.transfer.take_lacking().empty()) << "what it lacked is noted on its disk";
}

// ----------------------------------------------------------------------------- sealing

TEST(gain, is_reported_only_when_it_is_committed) {
    Mover mover(3, with_one_moved());
    mover.learn_from(0);
    mover.learn_from(1);
    EXPECT_TRUE(mover.transfer.take_complete().empty());
    EXPECT_FALSE(mover.runtime.outbox.sync);
    EXPECT_LE(mover.transfer.wake_at(), mover.runtime.now.instant + 50ms);
    mover.pass(50ms);
    mover.transfer.tick();
    EXPECT_TRUE(mover.runtime.outbox.sync) << "the commit of this step is synced";
    EXPECT_TRUE(mover.runtime.outbox.seals);
    EXPECT_TRUE(mover.transfer.take_complete().empty()) << "which it has not done yet";
    mover.pass(1ms);
    mover.transfer.tick();
    EXPECT_TRUE(mover.transfer.take_complete().empty()) << "a later step that shares the commit";
    mover.commit();
    EXPECT_LE(mover.transfer.wake_at(), mover.runtime.now.instant + 1ms);
    mover.step(1ms);
    EXPECT_EQ(mover.transfer.take_complete(), Partitions{0});
    EXPECT_EQ(mover.transfer.wake_at(), Instant::max());
}

TEST(gain, is_forgotten_with_a_commit_that_failed) {
    for (const bool sealed : {false, true}) {
        Mover mover(3, with_one_moved());
        mover.learn_from(0);
        mover.learn_from(1);
        if (sealed) {
            mover.pass(50ms);
            mover.transfer.tick();
        }
        mover.storage.rollback();
        mover.transfer.rolled_back();
        EXPECT_TRUE(mover.complete().empty()) << "what came in that step is gone";
        mover.learn_from(1);
        EXPECT_TRUE(mover.complete().empty()) << "so it counts from the beginning";
        mover.learn_from(2);
        EXPECT_EQ(mover.complete(), Partitions{0});
    }
}

TEST(gain, that_is_forgotten_is_not_told_with_another) {
    Mover mover(3, then(at_rest(), all, {0, 1, 3}, {0, 1, 3}));
    mover.learn_from(0);
    mover.learn_from(1);
    mover.storage.rollback();
    mover.transfer.rolled_back();
    for (const unsigned owner : {0u, 1u}) mover.compared({1, node_id(owner), Purpose::gain});
    EXPECT_EQ(mover.complete(), Partitions{1});
}

// ----------------------------------------------------------------------------- another ring

TEST(gain, begins_again_when_its_list_changes) {
    Mover mover(3, with_one_moved());
    mover.learn_from(0);
    const Progress::Mark began = mover.progress.begin();
    mover.follow(then(with_one_moved(), all, {0, 3, 4}, kept));
    mover.compared({0, node_id(2), Purpose::gain}, true, began);
    EXPECT_TRUE(mover.complete().empty());
    mover.learn_from(1);
    EXPECT_TRUE(mover.complete().empty()) << "what 0 told it may be older than the newest list";
    mover.learn_from(0);
    mover.failure_detector.unreachable(node_id(4));
    EXPECT_EQ(mover.complete(), Partitions{0});
}

TEST(gain, begins_again_when_older_lists_end_meanwhile) {
    // Lists 0 1 2, then 0 1 3, then 2 3 4.
    const RingState before = then(with_one_moved(), all, {2, 3, 4}, kept);
    RingState after = before;
    Bytes& noted = after.synced[3][node_id(0)];
    noted = after.synced[3][node_id(1)] = Bytes(1, '\x80');
    Mover mover(4, before);
    mover.learn_from(0);
    const Progress::Mark began = mover.progress.begin();
    mover.follow(after);
    ASSERT_EQ(mover.runtime.routes.lists(0).size(), 2u);
    mover.compared({0, node_id(3), Purpose::gain}, true, began);
    EXPECT_TRUE(mover.complete().empty());
    mover.learn_from(1);
    EXPECT_TRUE(mover.complete().empty());
    mover.learn_from(0);
    EXPECT_EQ(mover.complete(), Partitions{0});
}

TEST(gain, goes_on_when_the_ring_changes_elsewhere) {
    Mover mover(3, with_one_moved());
    mover.learn_from(0);
    mover.follow(then(with_one_moved(), all, {0, 1, 3}, {0, 1, 4}));
    mover.learn_from(1);
    EXPECT_EQ(mover.complete(), Partitions{0});
}

TEST(gain, of_one_list_is_not_told_of_the_next) {
    const RingState next = then(with_one_moved(), all, {0, 3, 4}, kept);
    for (const int steps : {0, 1, 2}) {
        Mover mover(3, with_one_moved());
        mover.learn_from(0);
        mover.learn_from(1);
        if (steps > 0) mover.step(50ms);
        if (steps > 1) mover.step(1ms);
        mover.follow(next);
        EXPECT_TRUE(mover.complete().empty()) << steps;
        EXPECT_EQ(mover.transfer.gaining(), 1u);
    }
}

// ----------------------------------------------------------------------------- who is asked

TEST(gain, asks_nobody_who_is_suspected_and_tries_again_later) {
    Mover mover(3, with_one_moved());
    for (const unsigned owner : {0u, 1u}) mover.failure_detector.unreachable(node_id(owner));
    const auto turn = mover.transfer.next();
    ASSERT_TRUE(turn);
    EXPECT_EQ(turn->partner, node_id(2));
    mover.learn_from(2);
    EXPECT_FALSE(mover.transfer.next());
    EXPECT_TRUE(mover.complete().empty());
    mover.failure_detector.heard(node_id(1));
    mover.pass(1s);
    EXPECT_LE(mover.transfer.ready_at(), mover.runtime.now.instant);
    ASSERT_TRUE(mover.transfer.next());
    EXPECT_EQ(mover.transfer.next()->partner, node_id(1));
}

TEST(gain, goes_on_with_another_source_when_one_lives_and_does_not_compare) {
    Mover mover(3, with_one_moved());
    const auto first = mover.transfer.next();
    ASSERT_TRUE(first);
    mover.transfer.failed(*first);
    mover.pass(1s);
    const auto second = mover.transfer.next();
    ASSERT_TRUE(second);
    EXPECT_NE(second->partner, first->partner);
    mover.transfer.failed(*second);
    for (const unsigned owner : {0u, 1u, 2u})
        if (node_id(owner) != first->partner) mover.failure_detector.unreachable(node_id(owner));
    mover.pass(1s);
    ASSERT_TRUE(mover.transfer.next()) << "nobody else is left";
    EXPECT_EQ(mover.transfer.next()->partner, first->partner);
}

TEST(gain, lets_what_failed_rest_and_goes_on_with_another_partition) {
    Mover mover(3, then(at_rest(), all, {0, 1, 3}, {0, 1, 3}));
    const auto first = mover.transfer.next();
    ASSERT_TRUE(first);
    mover.transfer.failed(*first);
    const auto second = mover.transfer.next();
    ASSERT_TRUE(second);
    EXPECT_NE(second->partition, first->partition);
    mover.transfer.failed(*second);
    EXPECT_FALSE(mover.transfer.next());
    EXPECT_GT(mover.transfer.ready_at(), mover.runtime.now.instant);
    mover.pass(250ms);
    EXPECT_LE(mover.transfer.ready_at(), mover.runtime.now.instant);
    EXPECT_TRUE(mover.transfer.next());
}

}  // namespace
}  // namespace dynamo::test
