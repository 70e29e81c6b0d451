// What a change of the ring takes away: to whom it is given, and when it may go.
#include <gtest/gtest.h>

#include "tests/daemon/node/moves/mover.h"

namespace dynamo::test {
namespace {

/// The node 2, whose copy of partition 0 moved to 3, after the older list has ended.
struct Leaver : Mover {
    Leaver() : Mover(2, at_rest()) {
        keep(key_in(0), object("milk"));
        keep(key_in(1), object("bread"));
        follow(moved());
    }
    static RingState moved() { return completed_by(with_one_moved(), {0, 1, 3}); }
    void confirm(unsigned owner, Progress::Mark began = 0) {
        compared({0, node_id(owner), Purpose::leave}, true, began);
    }
};

TEST(leave, begins_with_what_was_served_last) {
    Leaver leaver;
    leaver.pass(1s);
    leaver.follow(completed_by(then(Leaver::moved(), all, {0, 1, 3}, {0, 1, 3}), {0, 1, 3}, 1));
    ASSERT_EQ(leaver.transfer.leaving(), 2u);
    for (const unsigned partition : {1u, 1u, 1u, 0u}) {
        const auto turn = leaver.transfer.next();
        ASSERT_TRUE(turn);
        EXPECT_EQ(turn->partition, partition);
        leaver.compared(*turn);
    }
}

TEST(leave, lets_the_others_go_first_after_a_failure) {
    Mover leaver(2, at_rest());
    for (const std::uint16_t partition : Partitions{0, 1})
        leaver.keep(leaver.key_in(partition), object("milk"));
    const RingState moved = then(at_rest(), all, {0, 1, 3}, {0, 1, 3});
    leaver.follow(completed_by(completed_by(moved, {0, 1, 3}, 0), {0, 1, 3}, 1));
    for (const unsigned partition : {0u, 1u, 0u, 1u}) {
        const auto turn = leaver.transfer.next();
        ASSERT_TRUE(turn);
        EXPECT_EQ(turn->partition, partition);
        leaver.transfer.failed(*turn);
        leaver.pass(1s);
    }
}

TEST(leave, goes_on_where_the_disk_is_full_and_nothing_is_taken) {
    Mover mover(2, at_rest());
    mover.keep(mover.key_in(0), object("milk"));
    // The one is moved away from it, and the other back to it before that is complete.
    mover.follow(Leaver::moved());
    mover.follow(then(Leaver::moved(), all, {0, 1, 3}, {0, 1, 3}));
    mover.runtime.measured({.refuse_writes = true});
    const auto turn = mover.transfer.next();
    ASSERT_TRUE(turn);
    EXPECT_EQ(turn->purpose, Purpose::leave);
    EXPECT_EQ(turn->partition, 0u);

    Mover gainer(3, with_one_moved());
    EXPECT_LE(gainer.transfer.ready_at(), gainer.runtime.now.instant);
    gainer.runtime.measured({.refuse_writes = true});
    EXPECT_FALSE(gainer.transfer.next());
    EXPECT_EQ(gainer.transfer.ready_at(), Instant::max()) << "or it would look all the time";
}

TEST(leave, gives_to_every_owner_and_drops_only_then) {
    Leaver leaver;
    EXPECT_EQ(leaver.transfer.leaving(), 1u);
    EXPECT_TRUE(leaver.transfer.leaves(0));
    EXPECT_FALSE(leaver.transfer.leaves(1)) << "it still owns that";
    EXPECT_EQ(leaver.asked(), ids({0, 1, 3}));
    for (const unsigned owner : {0u, 1u, 3u}) {
        EXPECT_TRUE(leaver.holds(leaver.key_in(0))) << owner;
        EXPECT_FALSE(leaver.transfer.has_left());
        const auto turn = leaver.transfer.next();
        ASSERT_TRUE(turn);
        EXPECT_EQ(turn->purpose, Purpose::leave);
        EXPECT_EQ(turn->partner, node_id(owner)) << "whoever has confirmed is not asked again";
        leaver.compared(*turn);
    }
    EXPECT_FALSE(leaver.holds(leaver.key_in(0)));
    EXPECT_TRUE(leaver.holds(leaver.key_in(1)));
    EXPECT_FALSE(leaver.transfer.next());
    leaver.transfer.tick();
    EXPECT_FALSE(leaver.transfer.has_left()) << "the commit of this step may fail";
    EXPECT_LE(leaver.transfer.wake_at(), leaver.runtime.now.instant + 1ms);
    leaver.commit();
    leaver.step(1ms);
    EXPECT_TRUE(leaver.transfer.has_left());
    EXPECT_EQ(leaver.transfer.wake_at(), Instant::max());
}

TEST(leave, logs_its_end_only_after_the_last_partition) {
    Leaver leaver;
    const RingState both = then(Leaver::moved(), all, {0, 1, 3}, {0, 1, 3});
    leaver.follow(both);
    for (const unsigned owner : {0U, 1U, 3U}) leaver.confirm(owner);
    EXPECT_FALSE(leaver.holds(leaver.key_in(0)));
    EXPECT_EQ(leaver.logged("all moved partitions"), 0U);
    leaver.follow(completed_by(both, {0, 1, 3}, 1));
    for (const unsigned owner : {0U, 1U, 3U}) leaver.compared({1, node_id(owner), Purpose::leave});
    EXPECT_EQ(leaver.logged("all moved partitions"), 1U);
}

TEST(leave, does_not_begin_while_its_list_is_live) {
    Mover mover(2, at_rest());
    mover.keep(mover.key_in(0), object("milk"));
    mover.follow(completed_by(with_one_moved(), {3}));
    EXPECT_EQ(mover.transfer.leaving(), 0u);
    mover.follow(completed_by(with_one_moved(), {3, 0}));
    EXPECT_EQ(mover.transfer.leaving(), 1u);
}

TEST(leave, is_nothing_where_nothing_is_held) {
    Mover mover(2, at_rest());
    mover.follow(Leaver::moved());
    EXPECT_EQ(mover.transfer.leaving(), 0u);
    EXPECT_TRUE(mover.transfer.has_left());
}

TEST(leave, goes_on_after_a_restart) {
    Mover mover(4, at_rest());
    mover.keep(mover.key_in(0), object("milk"));
    EXPECT_EQ(mover.transfer.leaving(), 0u);
    Transfer restarted(mover.runtime, mover.stores, mover.failure_detector, mover.progress);
    EXPECT_FALSE(restarted.has_left()) << "it has not looked yet";
    restarted.on_ring();
    EXPECT_TRUE(restarted.leaves(0));
    EXPECT_FALSE(restarted.leaves(1));
    EXPECT_FALSE(restarted.has_left());
}

TEST(leave, waits_for_an_owner_that_is_dead) {
    Leaver leaver;
    leaver.confirm(0);
    leaver.confirm(3);
    leaver.failure_detector.unreachable(node_id(1));
    for (int second = 0; second < 100; ++second) {
        EXPECT_FALSE(leaver.transfer.next());
        leaver.step(1s);
    }
    EXPECT_TRUE(leaver.holds(leaver.key_in(0)));
    EXPECT_FALSE(leaver.transfer.has_left());
    leaver.failure_detector.heard(node_id(1));
    const auto turn = leaver.transfer.next();
    ASSERT_TRUE(turn);
    EXPECT_EQ(turn->partner, node_id(1));
}

TEST(leave, begins_again_when_the_owners_change) {
    Leaver leaver;
    leaver.confirm(0);
    leaver.confirm(1);
    const Progress::Mark before = leaver.progress.begin();
    const RingState next = completed_by(then(Leaver::moved(), all, {0, 1, 4}, kept), {0, 1, 4});
    leaver.follow(next);
    leaver.confirm(3);
    EXPECT_TRUE(leaver.holds(leaver.key_in(0))) << "3 is an owner no more";
    for (const unsigned owner : {0u, 1u, 4u}) leaver.confirm(owner, before);
    EXPECT_TRUE(leaver.holds(leaver.key_in(0))) << "those passes began before the change";
    leaver.confirm(4);
    EXPECT_TRUE(leaver.holds(leaver.key_in(0))) << "0 and 1 may have been put back since";
    for (const unsigned owner : {0u, 1u}) leaver.confirm(owner);
    EXPECT_FALSE(leaver.holds(leaver.key_in(0)));
}

TEST(leave, ends_when_the_node_serves_the_partition_again) {
    Leaver leaver;
    leaver.confirm(0);
    leaver.confirm(1);
    leaver.follow(then(Leaver::moved(), all, {0, 1, 2}, kept));
    EXPECT_EQ(leaver.transfer.leaving(), 0u);
    leaver.confirm(3);
    EXPECT_TRUE(leaver.holds(leaver.key_in(0)));
    EXPECT_TRUE(leaver.transfer.has_left());
}

TEST(leave, is_still_to_be_done_when_the_commit_of_the_drop_failed) {
    Leaver leaver;
    ASSERT_TRUE(leaver.storage.commit(Durability::sync).has_value());
    for (const unsigned owner : {0u, 1u, 3u}) leaver.confirm(owner);
    ASSERT_EQ(leaver.transfer.leaving(), 0u);
    leaver.storage.rollback();
    leaver.objects.trees().rolled_back();
    leaver.transfer.rolled_back();
    ASSERT_TRUE(leaver.holds(leaver.key_in(0)));
    leaver.step(1ms);
    EXPECT_FALSE(leaver.transfer.has_left());
    EXPECT_TRUE(leaver.transfer.leaves(0));
    EXPECT_FALSE(leaver.transfer.next().has_value()) << "the next commit would fail too";
    leaver.step(250ms);
    for (const unsigned owner : {0u, 1u, 3u}) leaver.confirm(owner);
    EXPECT_FALSE(leaver.holds(leaver.key_in(0)));
}

// Everybody has heard that it holds nothing; nobody takes anything of it any more.
TEST(leave, is_over_for_a_node_that_has_said_so) {
    for (const bool said : {false, true}) {
        RingState ring = then(at_rest(), {0, 1, 3, 4}, {0, 1, 3}, {0, 1, 3});
        settle(ring);
        if (said) ring.released[node_id(2)] = 3;
        Mover mover(2, at_rest());
        mover.keep(mover.key_in(0), object("milk"));
        mover.follow(ring);
        EXPECT_EQ(mover.transfer.leaving(), 1u);
        EXPECT_EQ(mover.transfer.next().has_value(), !said);
        EXPECT_EQ(mover.holds(mover.key_in(0)), !said);
    }
}

TEST(leave, is_never_over_by_itself_for_one_that_was_declared_lost) {
    RingState ring = then(at_rest(), {0, 1, 3, 4}, {0, 1, 3}, {0, 1, 3}, {2});
    settle(ring);
    Mover mover(2, at_rest());
    mover.keep(mover.key_in(0), object("milk"));
    mover.follow(ring);
    (void)mover.transfer.next();
    EXPECT_TRUE(mover.holds(mover.key_in(0))) << "it may be the last that holds it";
}

TEST(leave, comes_after_what_is_gained) {
    Mover both(2, at_rest());
    both.keep(both.key_in(0), object("milk"));
    both.follow(then(Leaver::moved(), all, {0, 1, 3}, {0, 2, 4}));
    ASSERT_EQ(both.transfer.leaving(), 1u);
    ASSERT_EQ(both.transfer.gaining(), 1u);
    EXPECT_EQ(both.transfer.next()->purpose, Purpose::gain)
        << "others wait for that, and for the other nobody does";
}

}  // namespace
}  // namespace dynamo::test
