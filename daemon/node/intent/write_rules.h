// What the ring's rules and the members' releases mean for a write.
//
// Threads: event loop only
// Errors:  refused: the message says why; nothing was written
#pragma once

#include "daemon/node/intent/intent.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

/// Gives a write without a time to live that of its prefix. Returns refused if the cluster cannot
/// store the write. Keys with one winner have no such rules: a lock must not end by itself.
[[nodiscard]] Result<void> apply_rules(const NodeRuntime& runtime, WriteIntent& intent);

/// Returns refused if the key's prefix is consistent, or is about to become so.
[[nodiscard]] Result<void> check_ordinary(const NodeRuntime& runtime, BytesView key);

/// Returns when a version expires that the attempt makes now; 0: never.
[[nodiscard]] WallMs expiry_of(const NodeRuntime& runtime, const WriteIntent& intent,
                               const wire::Attempt& attempt);

}  // namespace dynamo
