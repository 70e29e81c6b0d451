#include "daemon/node/backlog/congestion_window.h"

#include <gtest/gtest.h>

#include <chrono>

namespace dynamo::test {
namespace {

using namespace std::chrono_literals;

constexpr Instant first_sent{1000s};
constexpr std::size_t message_cost = 10'000;

/// Sends ten messages at once, and has the last one answered after `took`.
void send_and_learn(CongestionWindow& window, Duration took) {
    for (std::uint64_t id = 1; id <= 10; ++id) window.sent(id, message_cost, first_sent);
    window.learn(window.answered(10, first_sent + took).value_or(CongestionWindow::Sample{}),
                 100ms);
}

TEST(congestion_window, counts_reserved_room_only_behind_slow_syncs) {
    const CongestionWindow::Sample sample{.took = 400ms, .in_flight = 10'000};
    CongestionWindow behind_slow_syncs(0);
    behind_slow_syncs.learn(sample, 450ms, 425ms, 20'000);
    EXPECT_EQ(behind_slow_syncs.size(), CongestionWindow::least + 60'000);
    CongestionWindow behind_a_queue(0);
    behind_a_queue.learn(sample, 100ms, 25ms, 20'000);
    EXPECT_EQ(behind_a_queue.size(), CongestionWindow::least + 2'500);
    CongestionWindow quick(0);
    quick.learn({.took = 5ms, .in_flight = 10'000}, 100ms, 25ms, 20'000);
    EXPECT_EQ(quick.size(), CongestionWindow::least + 40'000);
}

TEST(congestion_window, the_shards_of_a_node_together_get_what_one_would) {
    const CongestionWindow whole(CongestionWindow::initial);
    const CongestionWindow quarter(CongestionWindow::initial, 4);
    EXPECT_EQ(4 * quarter.size(), whole.size());
    EXPECT_EQ(4 * quarter.min_size(), whole.min_size());
}

TEST(congestion_window, an_answer_ends_the_older_messages_too) {
    CongestionWindow window(0);
    for (std::uint64_t id = 1; id <= 3; ++id) window.sent(id, message_cost, first_sent + id * 1ms);
    EXPECT_TRUE(window.holds(first_sent + 1ms));
    EXPECT_TRUE(window.answered(2, first_sent + 5ms));
    EXPECT_EQ(window.in_flight(), message_cost);
    EXPECT_FALSE(window.holds(first_sent + 1ms));
    EXPECT_FALSE(window.answered(1, first_sent + 6ms));
}

TEST(congestion_window, a_refusal_ends_only_its_own_message) {
    CongestionWindow window(0);
    for (std::uint64_t id = 1; id <= 3; ++id) window.sent(id, message_cost, first_sent);
    window.refused(3);
    EXPECT_EQ(window.in_flight(), 2 * message_cost);
    EXPECT_EQ(window.oldest_id(), 1U);
}

TEST(congestion_window, shrinks_to_what_is_done_in_the_allowed_time) {
    CongestionWindow window(1'000'000);
    send_and_learn(window, 400ms);
    EXPECT_EQ(window.size(), CongestionWindow::least + 25'000);
}

TEST(congestion_window, doubles_while_slow_syncs_explain_the_whole_round_trip) {
    CongestionWindow window(0);
    window.learn({.took = 1000ms, .in_flight = 100'000}, 1050ms, 1025ms);
    EXPECT_EQ(window.size(), CongestionWindow::least + 200'000);
}

TEST(congestion_window, keeps_its_size_when_messages_are_lost) {
    CongestionWindow window(50'000);
    for (std::uint64_t id = 1; id <= 3; ++id) window.sent(id, message_cost, first_sent + id * 1ms);
    window.forget_before(first_sent + 3ms);
    EXPECT_EQ(window.in_flight(), message_cost);
    EXPECT_EQ(window.size(), CongestionWindow::least + 50'000);
}

TEST(congestion_window, grows_in_steps_however_quick_the_answer_is) {
    CongestionWindow window(0);
    send_and_learn(window, 1ms);
    EXPECT_EQ(window.size(), CongestionWindow::least + 400'000);
}

TEST(congestion_window, keeps_its_size_under_a_light_load) {
    CongestionWindow window(1'000'000);
    send_and_learn(window, 50ms);
    EXPECT_EQ(window.size(), CongestionWindow::least + 1'000'000);
}

TEST(congestion_window, is_stuck_from_giving_up_until_the_next_answer) {
    CongestionWindow window(1'000'000);
    window.sent(1, message_cost, first_sent);
    window.give_up();
    EXPECT_TRUE(window.empty());
    EXPECT_TRUE(window.is_stuck());
    send_and_learn(window, 50ms);
    EXPECT_FALSE(window.is_stuck());
}

}  // namespace
}  // namespace dynamo::test
