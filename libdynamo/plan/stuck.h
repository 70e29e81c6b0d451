// Finds the partitions that a plan cannot move while nodes are down.
//
// Threads: plain values
#pragma once

#include "dynamo/health.h"
#include "dynamo/plan.h"

namespace dynamo {

/// Fills in PlanEstimate::stuck and PlanEstimate::away. `before`: the cluster as it is now.
void find_stuck(const ClusterHealth& before, const Plan& plan, PlanEstimate& costs);

}  // namespace dynamo
