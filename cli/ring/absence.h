// What it would cost to stop members, or to wipe them, while the others stay as they are.
//
// Threads: thread-safe
#pragma once

#include <set>
#include <string>
#include <vector>

#include "dynamo/health.h"

namespace dynamo::cli {

/// The effect of stopping members, if the others stay as they are.
struct Absence {
    unsigned partitions = 0;  ///< partitions that lose copies
    unsigned copies = 0;      ///< fewest copies that such a partition keeps
    /// Why requests would fail or a ring change would stop; empty if there is no effect.
    std::string felt;
};
/// `members`: indexes into ClusterHealth::members.
[[nodiscard]] Absence absence_of(const ClusterHealth& survey, const std::set<unsigned>& members);

/// Returns why requests might fail without these members, one sentence for each cause.
[[nodiscard]] std::vector<std::string> stop_obstacles(const ClusterHealth& survey,
                                                      const std::set<unsigned>& members);
/// Returns why acknowledged writes might be lost with their data, or they could not be replaced.
[[nodiscard]] std::vector<std::string> wipe_obstacles(const ClusterHealth& survey,
                                                      const std::set<unsigned>& members);

}  // namespace dynamo::cli
