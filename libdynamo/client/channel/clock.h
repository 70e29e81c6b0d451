// The clock that all clients read.
//
// Threads: thread-safe
#pragma once

#include "libdynamo/base/time.h"

namespace dynamo {

/// Returns the present time; it never goes back.
[[nodiscard]] inline Instant steady_now() {
    const auto since = std::chrono::steady_clock::now().time_since_epoch();
    return Instant{std::chrono::duration_cast<Duration>(since)};
}

}  // namespace dynamo
