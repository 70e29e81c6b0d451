// Computes what a plan costs from what the nodes have told: bytes that move, disk use, time.
//
// Threads: plain values
// Errors:  a node that does not answer is estimated from the others
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "dynamo/plan.h"

namespace dynamo {

/// Returns the average rate of the nodes that have received data in the last change that was
/// measured; 0 if none was. `stats`: of each node.
[[nodiscard]] std::uint64_t last_move_rate(std::vector<Admin::Stats> stats);

/// `rate`: bytes per second; 0: the default. `content`: of an average partition. `gains`: what each
/// row of the plan gains, in such partitions; empty: all have that size.
[[nodiscard]] PlanEstimate estimate_costs(const Plan& plan,
                                          const std::vector<Result<NodeStatus>>& statuses,
                                          std::uint64_t rate,
                                          const std::optional<PartitionSize>& content = {},
                                          const std::vector<double>& gains = {});

}  // namespace dynamo
