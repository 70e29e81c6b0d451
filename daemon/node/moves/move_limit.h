// Stores the rate limit of moves (background_throttle.h), so that it survives a restart.
//
// Threads: event loop only
// Errors:  those of storage
#pragma once

#include <cstdint>

#include "daemon/node/runtime/runtime.h"

namespace dynamo {

/// Call it at start.
[[nodiscard]] Result<void> restore_move_limit(NodeRuntime& runtime);
/// `rate`: bytes per second; 0: none.
[[nodiscard]] Result<void> set_move_limit(NodeRuntime& runtime, std::uint64_t rate);

}  // namespace dynamo
