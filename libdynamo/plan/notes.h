// Says what the figures of a plan do not show: a change without effect, what the loss of a zone
// would do, and what a removal without a majority loses.
//
// Threads: one owner
#pragma once

#include <string>
#include <vector>

#include "dynamo/health.h"

namespace dynamo {

/// Returns one sentence each.
[[nodiscard]] std::vector<std::string> plan_notes(const ClusterHealth& before, const Plan& plan);

/// Returns the members that are staged as lost, and live again.
[[nodiscard]] std::vector<std::string> returned_nodes(const ClusterHealth& before);

/// Returns the consistent keys that the survivors know in partitions that lose their majority.
[[nodiscard]] std::vector<std::string> keys_without_majority(Admin& admin,
                                                             const ClusterHealth& before,
                                                             const Plan::Losses& losses);

}  // namespace dynamo
