// Something that does its work in order, at a limited speed: a disk, a link or a processor.
//
// Without a limit it takes no time, and only counts the work.
//
// Shape:   the user chooses the unit of work, such as a byte
// Threads: a plain value
#pragma once

#include <algorithm>
#include <cstdint>

#include "libdynamo/base/time.h"

namespace dynamo::sim {

class Resource {
  public:
    /// 0 removes the limit.
    void limit(double work_per_second) { work_per_second_ = work_per_second; }
    [[nodiscard]] bool is_limited() const { return work_per_second_ > 0; }

    /// Queues the work. Returns how long it takes from `now` until it is done.
    Duration add(Instant now, std::uint64_t work) {
        total_work_ += work;
        free_at_ = std::max(free_at_, now) + time_for(work);
        return free_at_ - now;
    }
    /// Returns how long it takes until all queued work is done.
    [[nodiscard]] Duration backlog(Instant now) const { return std::max(free_at_, now) - now; }
    [[nodiscard]] Duration time_for(std::uint64_t work) const {
        if (!is_limited()) return Duration{0};
        return std::chrono::round<Duration>(
            std::chrono::duration<double>(static_cast<double>(work) / work_per_second_));
    }
    [[nodiscard]] std::uint64_t total_work() const { return total_work_; }

  private:
    double work_per_second_ = 0;
    std::uint64_t total_work_ = 0;
    Instant free_at_;
};

}  // namespace dynamo::sim
