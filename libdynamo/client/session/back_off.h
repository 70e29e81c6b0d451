// The pauses after refusals under overload: exponential back-off with jitter, so that the clients
// that were refused together do not return together.
//
// Threads: value type
#pragma once

#include <algorithm>
#include <cstdint>

#include "libdynamo/base/random.h"
#include "libdynamo/base/time.h"

namespace dynamo {

class BackOff {
  public:
    /// Returns a pause between a half and the whole of a limit that doubles from 20 ms to
    /// `longest`.
    [[nodiscard]] Duration next(Random& random, Duration longest) {
        constexpr Duration first = std::chrono::milliseconds(20);
        limit_ = std::min(std::max(2 * limit_, first), longest);
        const auto half = static_cast<std::uint64_t>(limit_.count()) / 2;
        return limit_ - Duration(static_cast<Duration::rep>(random.below(half + 1)));
    }

  private:
    Duration limit_{0};
};

}  // namespace dynamo
