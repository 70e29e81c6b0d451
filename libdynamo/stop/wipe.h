// Decides whether the data of nodes may be deleted without a loss.
//
// It plays the wipe through with the nodes' own rule of loss (libdynamo/loss/rule.h). A node that
// does not answer counts as wiped too: it may hold the other copy of a write, as an owner or as a
// hint, and nobody knows whether its disk will come back.
//
// Threads: that of the Admin
// Errors:  none; a node that does not tell enough is an obstacle
#pragma once

#include <set>
#include <string>
#include <vector>

#include "dynamo/health.h"

namespace dynamo {

/// Returns how many partitions would count as lost without the data of these members, and of all
/// nodes that are down or rebuild. `members`: indexes into ClusterHealth::members.
[[nodiscard]] unsigned partitions_lost_by_wipe(const ClusterHealth& survey,
                                               const std::set<unsigned>& members);

/// Returns why acknowledged writes might be lost with the data of these members, or why they could
/// not be replaced; one sentence each. Without members it answers for nodes that were removed as
/// lost, whose data the ring already does without.
[[nodiscard]] std::vector<std::string> wipe_obstacles(Admin& admin, const ClusterHealth& survey,
                                                      const std::set<unsigned>& members);

}  // namespace dynamo
