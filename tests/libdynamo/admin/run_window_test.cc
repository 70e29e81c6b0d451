#include "libdynamo/admin/run_window.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>

namespace dynamo {
namespace {

struct RunsSeen {
    std::size_t max_in_flight = 0;
    Duration slowest{0};
};

/// Keeps the window full of runs to a node that takes `per_run` for each, one after the other, and
/// answers after a further `delay`.
RunsSeen send_runs(Duration per_run, Duration delay) {
    constexpr std::size_t bytes = 256U << 10;
    RunWindow window(64 * bytes, std::chrono::seconds(2));
    std::deque<std::pair<Instant, Instant>> runs;  // when each is sent and answered
    Instant now;
    Instant idle_from;
    RunsSeen seen;
    for (int answered = 0; answered < 1000; ++answered) {
        for (; !window.is_full(); window.add(bytes)) {
            idle_from = std::max(idle_from, now) + per_run;
            runs.emplace_back(now, idle_from + delay);
        }
        seen.max_in_flight = std::max(seen.max_in_flight, runs.size());
        now = runs.front().second;
        seen.slowest = std::max(seen.slowest, now - runs.front().first);
        window.adapt(bytes, now - runs.front().first);
        window.remove(bytes);
        runs.pop_front();
    }
    return seen;
}

TEST(run_window, keeps_the_runs_to_a_slow_node_within_their_timeout) {
    const RunsSeen seen = send_runs(std::chrono::milliseconds(100), {});
    EXPECT_LT(seen.slowest, std::chrono::milliseconds(1500));
}

TEST(run_window, opens_to_its_maximum_if_a_slow_sync_is_all_the_delay) {
    EXPECT_EQ(send_runs(std::chrono::milliseconds(1), std::chrono::seconds(1)).max_in_flight, 64U);
}

}  // namespace
}  // namespace dynamo
