// The clock that all clients read.
//
// Threads: thread-safe
#pragma once

#include "libdynamo/base/time.h"

namespace dynamo {

/// Returns the present time; it never goes back.
[[nodiscard]] Instant steady_now();

}  // namespace dynamo
