// Estimates the part of a sync's time that less load would not shorten. The rest is a queue, and a
// slow disk without a queue is no overload.
//
// The estimate is never above the last sync's time. It rises only on a time that no queue explains:
// the sync had next to nothing to write; or no more than the one before, which was still quick; or
// the last syncs took the same time for very different amounts. Otherwise each queue would raise
// it, and so allow a longer one.
//
// Threads: value type
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>

#include "libdynamo/base/time.h"

namespace dynamo {

class SyncTime {
  public:
    /// `cost`: of all that the sync has written.
    void note(Duration took, std::size_t cost);

    /// Another sync of the same disk has shown that the rest of the estimate was a queue.
    void lower_to(Duration time) { estimate_ = std::min(estimate_, time); }

    [[nodiscard]] Duration value() const { return estimate_; }

  private:
    struct Sync {
        Duration took;
        std::size_t cost = 0;
    };

    /// Returns 0 unless, among the slow syncs, twice the cost has taken hardly longer.
    [[nodiscard]] Duration time_for_any_cost() const;

    Duration estimate_{0};
    Duration last_took_{0};
    std::size_t last_cost_ = 64U << 10;  ///< so that the first sync counts, if it is small
    std::deque<Sync> slow_syncs_;        ///< the last ones, since a quick one
};

}  // namespace dynamo
