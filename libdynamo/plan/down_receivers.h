// Finds nodes that are down and would receive partitions from a change of the ring.
//
// Threads: plain values
#pragma once

#include <vector>

#include "dynamo/plan.h"

namespace dynamo {

/// `before`: the current ring. `statuses`: in the order of Plan::rows.
[[nodiscard]] DownReceivers find_down_receivers(const RingView& before, const Plan& plan,
                                                const std::vector<Result<NodeStatus>>& statuses);

}  // namespace dynamo
