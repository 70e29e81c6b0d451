// Bounds the bytes that bulk work has in flight, by how long their answers take.
//
// A node never refuses a run of a dump or a load, and it admits one write of any size. So only the
// time shows that a disk or a link has too much, and only the sender can slow down. The window
// holds what is answered in a quarter of the timeout, at the last rate. If even the quickest answer
// takes about that long, as with a slow sync, the others may take somewhat longer than that one.
//
// Shape:   one request of any size fits into an empty window
// Threads: value type
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "libdynamo/base/time.h"

namespace dynamo {

class AdaptiveWindow {
  public:
    struct Sent {
        std::size_t bytes = 0;
        std::size_t in_flight = 0;  ///< with itself
        Instant at;
    };

    /// `timeout`: of one request. A run may wait for a running sync at one owner after the other,
    /// so it may take much longer than the quickest.
    [[nodiscard]] static AdaptiveWindow for_runs(std::size_t max_bytes, Duration timeout) {
        return {initial_run_bytes, max_bytes, timeout, timeout / 4};
    }
    [[nodiscard]] static AdaptiveWindow for_values(Duration timeout) {
        return {initial_value_bytes, SIZE_MAX, timeout, timeout / 8};
    }

    [[nodiscard]] bool empty() const { return in_flight_ == 0; }
    [[nodiscard]] std::size_t limit() const { return limit_; }
    /// For runs, which are small beside the timeout: the last one may exceed the limit.
    [[nodiscard]] bool is_full() const { return !empty() && in_flight_ >= limit_; }
    /// For values, of which one too many can already be late.
    [[nodiscard]] bool fits(std::size_t bytes) const {
        return empty() || in_flight_ + bytes <= limit_;
    }

    /// `bytes` is at least 1.
    [[nodiscard]] Sent add(std::size_t bytes, Instant now) {
        in_flight_ += bytes;
        return {bytes, in_flight_, now};
    }
    /// The answer has come at `now`, or the request has failed then.
    void finish(const Sent& sent, bool has_succeeded, Instant now) {
        cancel(sent);
        const Duration took = std::max(now - sent.at, Duration{1});
        Duration allowed = timeout_ / 4;
        if (has_succeeded) {
            quickest_ = std::min(quickest_, took);
            allowed = std::max(allowed, quickest_ + beyond_quickest_);
        }
        const double factor = std::min(
            static_cast<double>(allowed.count()) / static_cast<double>(took.count()), max_growth);
        const std::size_t fitting = std::min(
            static_cast<std::size_t>(static_cast<double>(sent.in_flight) * factor), max_bytes_);
        // A quick failure says nothing about the rate.
        if (took > allowed)
            limit_ = fitting;
        else if (has_succeeded)
            limit_ = std::max(limit_, fitting);
    }
    /// The answer is not needed any more.
    void cancel(const Sent& sent) { in_flight_ -= sent.bytes; }

  private:
    static constexpr std::size_t initial_run_bytes = 1U << 20;
    static constexpr std::size_t initial_value_bytes = 256U << 10;
    static constexpr double max_growth = 4;

    AdaptiveWindow(std::size_t initial_bytes, std::size_t max_bytes, Duration timeout,
                   Duration beyond_quickest)
        : max_bytes_(max_bytes),
          timeout_(timeout),
          beyond_quickest_(beyond_quickest),
          limit_(initial_bytes) {}

    std::size_t max_bytes_;
    Duration timeout_;
    Duration beyond_quickest_;
    std::size_t limit_;
    std::size_t in_flight_ = 0;
    Duration quickest_ = Duration::max();
};

}  // namespace dynamo
