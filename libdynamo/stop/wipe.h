// Decides whether the data of nodes may be deleted without a loss. All that ok_to_stop() knows of
// losses is here.
//
// Threads: that of the Admin
// Errors:  none; a member that does not tell enough is an obstacle
#pragma once

#include <set>
#include <string>
#include <vector>

#include "dynamo/health.h"

namespace dynamo {

/// Returns why acknowledged writes might be lost with the data of these members, or why they could
/// not be replaced; one sentence each. `members`: indexes into ClusterHealth::members.
[[nodiscard]] std::vector<std::string> wipe_obstacles(Admin& admin, const ClusterHealth& survey,
                                                      const std::set<unsigned>& members);

/// Returns why the data of a former member is still needed; empty if it is not. `removal`: the
/// change that removed it.
[[nodiscard]] std::string former_wipe_obstacle(const std::string& name,
                                               const StagedChange& removal);

}  // namespace dynamo
