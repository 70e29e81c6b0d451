// What clients can do in each partition, by the rules of a coordinator: a request needs its quorum
// in each list of owners, and fallbacks stand in for owners that are down.
//
// Threads: any
#pragma once

#include <optional>
#include <vector>

#include "cli/common/cluster/cluster_health.h"

namespace dynamo::cli {

struct Availability {
    unsigned live_copies = 0;  ///< complete ones, on nodes that are up
    /// Set if the default R or W is not met: the highest that is, or 0.
    std::optional<unsigned> max_r;
    std::optional<unsigned> max_w;
    bool has_majority = true;      ///< of each list, as consistent keys need it
    bool needs_rebuilder = false;  ///< reads fail if the nodes that rebuild lack this partition
};

/// By partition.
[[nodiscard]] std::vector<Availability> availability_of(const ClusterHealth& survey);

/// Fills in ClusterHealth::effect and is_outage. Call it after the reasons were added.
void add_effect(ClusterHealth& survey);

}  // namespace dynamo::cli
