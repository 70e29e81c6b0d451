// A record that drops calls keeps a mark: the latest time at which one of them began. The resend of
// a call that began up to the mark has an unknown outcome (libdynamo/version/calls.h,
// daemon/node/registers/recent_calls.h).
//
// A fast clock leaves marks from the future, which would fail all resends until their time has
// come. So a mark is lowered when it is ahead of every clock that this node hears. In return, every
// mark covers the calls that claim to have begun in the future. tests/models/restores.py checks
// both rules.
//
// Threads: event loop only
#pragma once

#include "daemon/node/runtime/runtime.h"
#include "libdynamo/version/calls.h"
#include "libdynamo/wire/attempt.h"

namespace dynamo {

/// Returns the time of the fastest member if the mark is from the future, and otherwise the mark.
[[nodiscard]] WallMs lowered_mark(const NodeRuntime& runtime, WallMs forgotten_ms);

/// Drops what a write at this time need not remember, and lowers the mark.
void trim_for_write(const NodeRuntime& runtime, RecentCalls& calls, WallMs written_ms);

/// Returns whether a record with this mark may have dropped the call. `arrived`: when the attempt
/// has reached this node.
[[nodiscard]] bool may_be_forgotten(const NodeRuntime& runtime, const wire::Attempt& attempt,
                                    Instant arrived, WallMs forgotten_ms);

}  // namespace dynamo
