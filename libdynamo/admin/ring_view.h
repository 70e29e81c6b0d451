// Converts rings and planned changes into the form that tools show.
//
// Threads: thread-safe
#pragma once

#include "dynamo/admin.h"
#include "libdynamo/ring/ring.h"

namespace dynamo {

[[nodiscard]] NodeInfo info_of(const Member& member);

/// Returns the current ring, with staged changes and moving partitions.
[[nodiscard]] RingView view_of(const RingState& state);

/// Returns an earlier version of the ring.
[[nodiscard]] RingView view_of(const RingState& state, const Epoch& epoch);

/// Returns what would change if `planned` became the current ring. `planned` names the present one
/// as its parent.
[[nodiscard]] Plan plan_of(const RingState& state, const Epoch& planned, std::string id);

}  // namespace dynamo
