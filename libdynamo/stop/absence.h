// What it would cost to stop members while the others stay as they are.
//
// Threads: thread-safe
#pragma once

#include <set>
#include <string>
#include <vector>

#include "dynamo/health.h"

namespace dynamo {

/// The copies of one partition, without a group of members.
struct CopiesLeft {
    std::size_t owners = 0;
    std::size_t whole = 0;  ///< at other owners that answer
    bool loses_one = false;
};

/// By partition. `members`: indexes into ClusterHealth::members.
[[nodiscard]] std::vector<CopiesLeft> copies_left(const ClusterHealth& survey,
                                                  const std::set<unsigned>& members);

/// The effect of stopping members, if the others stay as they are.
struct Absence {
    unsigned partitions = 0;  ///< partitions that lose copies
    unsigned copies = 0;      ///< fewest copies that such a partition keeps
    /// Why requests would fail or a ring change would stop; empty if there is no effect.
    std::string felt;
};
[[nodiscard]] Absence absence_of(const ClusterHealth& survey, const std::set<unsigned>& members);

/// Returns why requests might fail without these members, one sentence for each cause.
[[nodiscard]] std::vector<std::string> stop_obstacles(const ClusterHealth& survey,
                                                      const std::set<unsigned>& members);

}  // namespace dynamo
