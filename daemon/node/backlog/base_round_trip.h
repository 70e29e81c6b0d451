// Estimates the round trip to a peer without any queue. A long way is no overload.
//
// It is never above the last round trip. Any message may have waited behind others, on either way.
// So it rises only if, for a whole period, next to nothing was in flight and every answer was late.
//
// Threads: value type
#pragma once

#include <algorithm>
#include <chrono>

#include "libdynamo/base/time.h"

namespace dynamo {

class BaseRoundTrip {
  public:
    /// `may_be_queued`: much was in flight, or the peer says that it has a queue.
    void note(Duration took, bool may_be_queued, Instant now) {
        shortest_ = std::min(shortest_, took);
        estimate_ = std::min(estimate_, took);
        if (!may_be_queued && now >= period_ends_) estimate_ = shortest_;
        if (!may_be_queued && now < period_ends_) return;
        shortest_ = Duration::max();
        period_ends_ = now + period;
    }

    [[nodiscard]] Duration value() const { return estimate_; }

  private:
    static constexpr Duration period = std::chrono::milliseconds(500);

    Duration estimate_{0};
    Duration shortest_ = Duration::max();  ///< in this period
    Instant period_ends_;
};

}  // namespace dynamo
