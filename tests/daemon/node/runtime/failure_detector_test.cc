#include "daemon/node/runtime/failure_detector.h"

#include <gtest/gtest.h>

#include "tests/daemon/node/membership/node_fixture.h"

namespace dynamo::test {
namespace {

TEST(failure_detector, suspects_who_leaves_a_request_unanswered) {
    NodeFixture work(0, ring_of(3));
    const Instant asked = work.runtime.now.instant;
    work.pass(400ms);
    EXPECT_TRUE(work.failure_detector.healthy(node_id(1)));
    EXPECT_TRUE(work.failure_detector.silent_since(node_id(1), asked));
    EXPECT_FALSE(work.failure_detector.healthy(node_id(1)));
    EXPECT_TRUE(work.failure_detector.healthy(node_id(2)));
    EXPECT_EQ(work.logged("n2 does not answer"), 1u);
}

TEST(failure_detector, does_not_suspect_who_was_heard_after_it_was_asked) {
    NodeFixture work(0, ring_of(3));
    const Instant asked = work.runtime.now.instant;
    work.pass(100ms);
    EXPECT_FALSE(work.failure_detector.heard(node_id(1)));
    work.pass(300ms);
    EXPECT_FALSE(work.failure_detector.silent_since(node_id(1), asked));
    EXPECT_TRUE(work.failure_detector.healthy(node_id(1)));
}

TEST(failure_detector, does_not_count_what_was_heard_before_the_question) {
    NodeFixture work(0, ring_of(3));
    work.failure_detector.heard(node_id(1));
    const Instant asked = work.runtime.now.instant;
    work.pass(400ms);
    EXPECT_TRUE(work.failure_detector.silent_since(node_id(1), asked));
}

TEST(failure_detector, gives_a_full_timeout_from_the_end_of_a_slow_commit) {
    NodeFixture work(0, ring_of(3));
    work.pass(1s);
    const Instant earlier = work.runtime.now.instant;
    work.failure_detector.on_sent(1, earlier, earlier);
    work.pass(1ms);
    const Instant asked = work.runtime.now.instant;
    work.pass(1s);
    work.failure_detector.on_sent(1, asked, work.runtime.now.instant);
    EXPECT_FALSE(work.failure_detector.silent_since(node_id(1), asked));
    EXPECT_TRUE(work.failure_detector.silent_since(node_id(2), earlier));
    work.pass(399ms);
    EXPECT_FALSE(work.failure_detector.silent_since(node_id(1), asked));
    work.pass(1ms);
    EXPECT_TRUE(work.failure_detector.silent_since(node_id(1), asked));
}

TEST(failure_detector, gives_a_congested_node_three_timeouts_from_its_last_answer) {
    NodeFixture work(0, ring_of(3));
    work.failure_detector.heard(node_id(1));
    const Instant asked = work.runtime.now.instant;
    work.pass(1199ms);
    work.failure_detector.check(node_id(1), true);
    EXPECT_FALSE(work.failure_detector.silent_since(node_id(1), asked));
    work.pass(1ms);
    work.failure_detector.check(node_id(1), true);
    EXPECT_TRUE(work.failure_detector.silent_since(node_id(1), asked));
}

TEST(failure_detector, lets_many_late_requests_share_a_probe) {
    NodeFixture work(0, ring_of(3));
    work.pass(1s);
    const Instant first = work.failure_detector.probe(node_id(1));
    work.pass(99ms);
    EXPECT_EQ(work.failure_detector.probe(node_id(1)), first);
    work.pass(1ms);
    EXPECT_EQ(work.failure_detector.probe(node_id(1)), first + 100ms);
}

TEST(failure_detector, takes_an_idle_shard_for_no_slow_one) {
    NodeFixture work(0, ring_of(3));
    work.pass(1s);
    const Instant stepped = work.runtime.now.instant;
    work.failure_detector.on_sent(1, stepped, stepped);
    work.pass(1ms);
    const Instant asked = work.runtime.now.instant;
    work.pass(400ms);
    work.failure_detector.on_sent(1, stepped, work.runtime.now.instant);
    EXPECT_TRUE(work.failure_detector.silent_since(node_id(1), asked));
}

TEST(failure_detector, trusts_again_whoever_is_heard) {
    NodeFixture work(0, ring_of(3));
    work.failure_detector.unreachable(node_id(1));
    EXPECT_FALSE(work.failure_detector.healthy(node_id(1)));
    EXPECT_TRUE(work.failure_detector.heard(node_id(1)));
    EXPECT_TRUE(work.failure_detector.healthy(node_id(1)));
    EXPECT_FALSE(work.failure_detector.heard(node_id(1)));
    EXPECT_EQ(work.failure_detector.wake_at(), Instant::max());
}

TEST(failure_detector, probes_the_suspected_and_nobody_else_at_once_and_each_interval) {
    NodeFixture work(0, ring_of(3));
    work.failure_detector.heard(node_id(2));
    work.failure_detector.tick();
    EXPECT_EQ(work.failure_detector.wake_at(), Instant::max());
    work.failure_detector.unreachable(node_id(1));
    const Duration interval = work.runtime.options.probe_interval;
    for (int probe = 0; probe < 3; ++probe) {
        ASSERT_EQ(work.failure_detector.wake_at(), work.runtime.now.instant);
        work.failure_detector.tick();
        const auto said = work.said();
        ASSERT_EQ(said.size(), 1u);
        EXPECT_EQ(said[0].node, node_id(1));
        EXPECT_TRUE(std::holds_alternative<wire::Ping>(said[0].message));
        work.pass(interval - 1us);
        work.failure_detector.tick();
        EXPECT_TRUE(work.said().empty());
        work.pass(1us);
    }
}

TEST(failure_detector, suspects_neither_itself_nor_a_stranger) {
    NodeFixture work(0, ring_of(3));
    for (const NodeId& node : {node_id(0), node_id(50)}) {
        work.failure_detector.unreachable(node);
        EXPECT_FALSE(work.failure_detector.silent_since(node, work.runtime.now.instant));
        EXPECT_TRUE(work.failure_detector.healthy(node));
    }
    EXPECT_EQ(work.failure_detector.wake_at(), Instant::max());
}

TEST(failure_detector, takes_who_is_lost_for_dead) {
    RingState ring = ring_of(3);
    stage(ring, node_id(0), MemberOp::Kind::lost, member(2), "", 4000);
    auto next = plan(ring, wire::digest_of(ring.head()));
    ASSERT_TRUE(next.has_value());
    ring.epochs.push_back(std::move(*next));
    NodeFixture work(0, ring);
    EXPECT_FALSE(work.failure_detector.healthy(node_id(2)))
        << "it still owns what has not moved yet";
    EXPECT_TRUE(work.failure_detector.healthy(node_id(1)));
    EXPECT_EQ(work.failure_detector.wake_at(), Instant::max()) << "nobody waits for it";
}

TEST(failure_detector, forgets_who_is_no_member_any_more) {
    NodeFixture work(0, ring_of(3));
    work.failure_detector.unreachable(node_id(2));
    work.failure_detector.set_run(node_id(2), 77);
    EXPECT_EQ(work.failure_detector.run_of(node_id(2)), 77u);
    work.follow(ring_of(2));
    work.failure_detector.on_new_ring();
    work.pass(10s);
    work.failure_detector.tick();
    EXPECT_TRUE(work.said().empty());
    EXPECT_EQ(work.failure_detector.run_of(node_id(2)), 0u);
    EXPECT_EQ(work.failure_detector.wake_at(), Instant::max());
}

TEST(failure_detector, tells_how_long_a_peer_has_been_silent) {
    NodeFixture work(0, ring_of(2));
    EXPECT_EQ(work.failure_detector.silence_us(node_id(1)), -1);
    work.failure_detector.heard(node_id(1));
    work.pass(1500ms);
    EXPECT_EQ(work.failure_detector.silence_us(node_id(1)), 1'500'000);
}

}  // namespace
}  // namespace dynamo::test
