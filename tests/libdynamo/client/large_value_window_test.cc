#include "libdynamo/client/large_value_window.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <utility>

namespace dynamo {
namespace {

constexpr std::size_t megabyte = 1U << 20;
constexpr Duration request_timeout = std::chrono::seconds(2);

struct ValuesSeen {
    std::size_t max_in_flight = 0;
    Duration slowest{0};
};

/// Sends 100 values to a disk that takes `per_value` for each, one after the other.
ValuesSeen send_values(LargeValueWindow& window, std::size_t bytes, Duration per_value) {
    std::deque<std::pair<LargeValueWindow::Sent, Instant>> values;  // with the time of the answer
    Instant now;
    Instant idle_from;
    ValuesSeen seen;
    for (int left = 100; left > 0 || !values.empty(); values.pop_front()) {
        for (; left > 0 && window.fits(bytes); --left) {
            idle_from = std::max(idle_from, now) + per_value;
            values.emplace_back(window.add(bytes, now), idle_from);
        }
        seen.max_in_flight = std::max(seen.max_in_flight, values.size());
        now = values.front().second;
        seen.slowest = std::max(seen.slowest, now - values.front().first.at);
        window.remove(values.front().first, true, now);
    }
    return seen;
}

TEST(large_value_window, sends_one_at_a_time_if_two_would_be_late) {
    LargeValueWindow window(request_timeout);
    EXPECT_EQ(send_values(window, megabyte, request_timeout / 4).max_in_flight, 1U);
}

TEST(large_value_window, fills_a_quarter_of_the_timeout) {
    LargeValueWindow window(request_timeout);
    const ValuesSeen seen = send_values(window, megabyte, std::chrono::milliseconds(20));
    EXPECT_GT(seen.slowest, request_timeout / 5);
    EXPECT_LE(seen.slowest, request_timeout / 4);
}

TEST(large_value_window, shrinks_after_a_late_failure_but_not_after_a_quick_one) {
    LargeValueWindow window(request_timeout);
    send_values(window, megabyte, std::chrono::milliseconds(1));
    const Instant now;
    const auto quick = window.add(megabyte, now);
    const auto late = window.add(megabyte, now);
    (void)window.add(megabyte, now);
    window.remove(quick, false, now);
    EXPECT_TRUE(window.fits(megabyte));
    window.remove(late, false, now + request_timeout);
    EXPECT_FALSE(window.fits(megabyte));
    EXPECT_TRUE(window.fits(2000)) << "a small request";
}

}  // namespace
}  // namespace dynamo
