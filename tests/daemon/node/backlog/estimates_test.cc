// What a node takes for a slow disk or a long way, and what for a queue.
#include <gtest/gtest.h>

#include <chrono>

#include "daemon/node/backlog/base_round_trip.h"
#include "daemon/node/backlog/sync_time.h"
#include "daemon/node/runtime/late_answers.h"

namespace dynamo::test {
namespace {

using namespace std::chrono_literals;

constexpr Instant first_answer{1000s};

TEST(sync_time, follows_a_disk_that_becomes_slow_under_the_same_load) {
    SyncTime time;
    time.note(2ms, 50'000);
    time.note(500ms, 60'000);
    time.note(520ms, 5'000'000);
    EXPECT_EQ(time.value(), 500ms);
    time.note(3ms, 5'000'000);
    EXPECT_EQ(time.value(), 3ms);
}

TEST(sync_time, rises_if_twice_the_bytes_take_no_longer) {
    SyncTime time;
    time.note(2ms, 2'000);
    time.note(90ms, 20'000);
    time.note(94ms, 30'000);
    EXPECT_EQ(time.value(), 2ms);
    time.note(92ms, 45'000);
    EXPECT_EQ(time.value(), 90ms);
}

TEST(sync_time, does_not_rise_with_one_stalled_sync_in_a_queue) {
    SyncTime time;
    time.note(2ms, 2'000);
    time.note(50ms, 100'000);
    time.note(100ms, 200'000);
    time.note(100ms, 50'000);
    EXPECT_EQ(time.value(), 2ms);
}

TEST(sync_time, does_not_rise_with_a_queue) {
    SyncTime time;
    time.note(2ms, 2'000);
    for (std::size_t times = 1; times < 1000; times *= 3) time.note(times * 10ms, times * 20'000);
    EXPECT_EQ(time.value(), 2ms);
}

TEST(base_round_trip, rises_only_after_a_period_without_a_queue) {
    BaseRoundTrip trip;
    trip.note(1ms, false, first_answer);
    for (int step = 1; step <= 20; ++step) trip.note(300ms, true, first_answer + step * 100ms);
    trip.note(300ms, false, first_answer + 2100ms);
    EXPECT_EQ(trip.value(), 1ms);
    trip.note(310ms, false, first_answer + 2600ms);
    EXPECT_EQ(trip.value(), 300ms);
}

TEST(late_answers, lengthen_the_timeouts_of_that_peer_for_a_while) {
    const NodeId slow = NodeId::from(Bytes(16, 'a'));
    LateAnswers late;
    late.note(slow, 900ms, first_answer);
    EXPECT_EQ(late.delay_of(slow, first_answer + 1s), 900ms);
    EXPECT_EQ(late.longest_delay(first_answer + 1s), 900ms);
    EXPECT_EQ(late.delay_of(NodeId::from(Bytes(16, 'b')), first_answer + 1s), 0ms);
    EXPECT_EQ(late.delay_of(slow, first_answer + 1min), 0ms);
}

}  // namespace
}  // namespace dynamo::test
