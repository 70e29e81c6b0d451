// Estimates how long a request has waited in a socket, for clients that send no deadline.
//
//     look ── look ── look ───────── a stall ───────── look ── look ── look
//                       ▲                                └───────┘
//                       what is found here counts as sent then
//
// The process may have been stopped, or have waited for its disk. Buffers take a while to empty, so
// a stall also counts for some time after its end. A request that was new after all is refused with
// `busy`, and its client sends it again.
//
// Threads: the loop that receives
#pragma once

#include <algorithm>
#include <chrono>

#include "libdynamo/base/time.h"

namespace dynamo {

class Stalls {
  public:
    /// The loop looks at its sockets. `slept`: for how long it meant to wait for them before.
    void look(Instant now, Duration slept = Duration{0}) {
        const Duration gap = now - last_look_;
        if (last_look_ != Instant{} && gap > slept + min_stall && gap > waited(now) / 2) {
            began_ = last_look_;
            counts_until_ = now + std::min(gap / 2, max_emptying);
        }
        last_look_ = now;
    }
    /// Returns for how long a request that is found now may have waited.
    [[nodiscard]] Duration waited(Instant now) const {
        return now <= counts_until_ ? now - began_ : Duration{0};
    }

  private:
    static constexpr Duration min_stall = std::chrono::milliseconds(100);
    static constexpr Duration max_emptying = std::chrono::milliseconds(500);

    Instant last_look_;
    Instant began_;
    Instant counts_until_;
};

}  // namespace dynamo
