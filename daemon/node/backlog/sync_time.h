// Estimates the part of a sync's time that less load would not shorten. The rest is a queue, and a
// slow disk without a queue is no overload.
//
// The estimate is never above the last sync's time. It rises only on a time that no queue explains:
// the sync had next to nothing to write, or no more than the one before, which was still quick.
// Otherwise each queue would raise it, and so allow a longer one.
//
// Threads: value type
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

#include "libdynamo/base/time.h"

namespace dynamo {

class SyncTime {
  public:
    /// `cost`: of all that the sync has written.
    void note(Duration took, std::size_t cost) {
        const bool was_quick = std::exchange(last_took_, took) < quick_sync;
        const bool is_as_before = cost <= usual_variation * std::exchange(last_cost_, cost);
        const bool is_fixed = cost <= light_cost || (was_quick && is_as_before && took > jump);
        estimate_ = is_fixed ? std::min(took, longest) : std::min(took, estimate_);
    }

    /// Another sync of the same disk has shown that the rest of the estimate was a queue.
    void lower_to(Duration time) { estimate_ = std::min(estimate_, time); }

    [[nodiscard]] Duration value() const { return estimate_; }

  private:
    static constexpr std::size_t light_cost = 3U << 10;
    static constexpr std::size_t usual_variation = 4;
    static constexpr Duration quick_sync = std::chrono::milliseconds(25);
    static constexpr Duration jump = quick_sync * usual_variation;
    static constexpr Duration longest = std::chrono::seconds(2);

    Duration estimate_{0};
    Duration last_took_{0};
    std::size_t last_cost_ = 64U << 10;  ///< so that the first sync counts, if it is small
};

}  // namespace dynamo
