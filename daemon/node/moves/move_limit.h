// Stores the rate limit of moves (background_throttle.h), so that it survives a restart.
//
// Threads: event loop only
// Errors:  those of storage
#pragma once

#include "daemon/node/runtime/runtime.h"

namespace dynamo {

/// Call it at start.
[[nodiscard]] Result<void> restore_move_limit(NodeRuntime& runtime);
[[nodiscard]] Result<void> set_move_limit(NodeRuntime& runtime,
                                          const wire::LimitMovesRequest& request);

}  // namespace dynamo
