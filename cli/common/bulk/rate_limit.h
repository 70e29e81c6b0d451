// Limits a rate per second, from the first second on. Events are spread evenly, and unused time is
// not made up for.
//
// Threads: one owner
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace dynamo::cli {

class RateLimit {
  public:
    using Clock = std::chrono::steady_clock;

    /// 0: no limit.
    explicit RateLimit(std::uint64_t a_second = 0) : a_second_(a_second) {}

    /// Returns when the next event may start; without a limit, a time in the past.
    [[nodiscard]] Clock::time_point due() const { return due_; }
    /// Counts events that have started.
    void count(std::uint64_t things, Clock::time_point now = Clock::now()) {
        if (a_second_ == 0) {
            return;
        }
        // Each wait ends slightly late; only that is made up for.
        constexpr auto lateness = std::chrono::milliseconds(50);
        const std::chrono::duration<double> cost(static_cast<double>(things) /
                                                 static_cast<double>(a_second_));
        due_ = std::max(due_, due_ == Clock::time_point() ? now : now - lateness) +
               std::chrono::ceil<Clock::duration>(cost);
    }
    /// Returns how many events to start at once, at most `most`: several batches per second, so
    /// that a low rate does not come in bursts.
    [[nodiscard]] std::size_t at_once(std::size_t most) const {
        constexpr std::uint64_t turns_a_second = 4;
        return a_second_ == 0 ? most
                              : std::min<std::size_t>(
                                    most, std::max<std::uint64_t>(1, a_second_ / turns_a_second));
    }

  private:
    std::uint64_t a_second_;
    Clock::time_point due_;
};

}  // namespace dynamo::cli
