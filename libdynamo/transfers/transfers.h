// The steps of transfers_of() and of the wait that need no cluster.
//
// Threads: plain values
#pragma once

#include <string>
#include <vector>

#include "dynamo/transfers.h"

namespace dynamo {

/// Fills in how much of the last change is done. `before`: the ring before it.
void count_done(const RingView& ring, const RingView& before, std::vector<NodeTransfer>& rows);
/// Returns one sentence for each row that is blocked.
[[nodiscard]] std::vector<std::string> blockers_of(const std::vector<NodeTransfer>& rows);

}  // namespace dynamo
