#include "libdynamo/client/adaptive_window.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <utility>

namespace dynamo {
namespace {

using std::chrono::milliseconds;

constexpr std::size_t run_bytes = 256U << 10;
constexpr std::size_t megabyte = 1U << 20;
constexpr Duration request_timeout = std::chrono::seconds(2);

/// It takes `per_request` for each, one after the other, and answers after a further `delay`.
struct SlowNode {
    Duration per_request;
    Duration delay{0};
};

struct WindowSeen {
    std::size_t max_in_flight = 0;
    Duration slowest{0};
};

WindowSeen keep_full(AdaptiveWindow& window, std::size_t bytes, SlowNode node, auto may_send) {
    std::deque<std::pair<AdaptiveWindow::Sent, Instant>> requests;  // with the time of the answer
    Instant now;
    Instant idle_from;
    WindowSeen seen;
    for (int left = 1000; left > 0 || !requests.empty(); requests.pop_front()) {
        for (; left > 0 && may_send(); --left) {
            idle_from = std::max(idle_from, now) + node.per_request;
            requests.emplace_back(window.add(bytes, now), idle_from + node.delay);
        }
        seen.max_in_flight = std::max(seen.max_in_flight, requests.size());
        now = requests.front().second;
        seen.slowest = std::max(seen.slowest, now - requests.front().first.at);
        window.finish(requests.front().first, true, now);
    }
    return seen;
}

WindowSeen send_runs(SlowNode node) {
    auto window = AdaptiveWindow::for_runs(64 * run_bytes, request_timeout);
    return keep_full(window, run_bytes, node, [&] { return !window.is_full(); });
}

WindowSeen send_values(std::size_t bytes, SlowNode node) {
    auto window = AdaptiveWindow::for_values(request_timeout);
    return keep_full(window, bytes, node, [&] { return window.fits(bytes); });
}

TEST(adaptive_window, keeps_the_runs_to_a_slow_node_within_their_timeout) {
    EXPECT_LT(send_runs({milliseconds(100)}).slowest, milliseconds(1500));
}

TEST(adaptive_window, opens_to_its_maximum_if_a_slow_sync_is_all_the_delay) {
    const SlowNode node{milliseconds(1), std::chrono::seconds(1)};
    EXPECT_EQ(send_runs(node).max_in_flight, 64U);
    EXPECT_GT(send_values(40U << 10, node).max_in_flight, 64U);
}

TEST(adaptive_window, does_not_shrink_when_runs_wait_for_running_syncs) {
    auto window = AdaptiveWindow::for_runs(64 * run_bytes, request_timeout);
    const Instant now;
    const Duration sync = milliseconds(200);
    window.finish(window.add(run_bytes, now), true, now + 2 * sync);
    const std::size_t before = window.limit();
    window.finish(window.add(before, now), true, now + 4 * sync);
    EXPECT_GT(window.limit(), before);
}

TEST(adaptive_window, sends_one_value_at_a_time_if_two_would_be_late) {
    EXPECT_EQ(send_values(megabyte, {request_timeout / 4}).max_in_flight, 1U);
}

TEST(adaptive_window, fills_a_quarter_of_the_timeout) {
    const WindowSeen seen = send_values(megabyte, {milliseconds(20)});
    EXPECT_GT(seen.slowest, request_timeout / 5);
    EXPECT_LE(seen.slowest, request_timeout / 4);
}

TEST(adaptive_window, shrinks_after_a_late_failure_but_not_after_a_quick_one) {
    auto window = AdaptiveWindow::for_values(request_timeout);
    keep_full(window, megabyte, {milliseconds(1)}, [&] { return window.fits(megabyte); });
    const Instant now;
    const auto quick = window.add(megabyte, now);
    const auto late = window.add(megabyte, now);
    const auto last = window.add(megabyte, now);
    window.finish(quick, false, now);
    EXPECT_TRUE(window.fits(megabyte));
    window.finish(late, false, now + request_timeout);
    EXPECT_FALSE(window.fits(megabyte));
    EXPECT_TRUE(window.is_full());
    window.cancel(last);
    EXPECT_TRUE(window.fits(megabyte));
    EXPECT_FALSE(window.is_full());
}

}  // namespace
}  // namespace dynamo
