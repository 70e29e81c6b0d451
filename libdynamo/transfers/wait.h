// Decides whether a ring change has ended or still makes progress (paper section 4.9).
//
// The wait continues as long as some data moves, even if another node blocks the rest.
//
// Threads: one owner
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "dynamo/transfers.h"

namespace dynamo {

/// Detects whether a change makes progress between two surveys.
class Headway {
  public:
    /// Whether a partition has arrived or was delivered since the last survey, or a node is copying
    /// a large one. Writes of clients do not count.
    [[nodiscard]] bool is_made_in(const ClusterHealth& survey);

  private:
    std::uint64_t ring_ = 0;
    std::size_t least_ = 0;  ///< fewest partitions left in this ring
    std::map<std::pair<std::string, bool>, NodeWork> last_;  ///< by NodeTransfer::node and gains
};

/// Whether all nodes that answer know this ring or the newest one, and no change or vote is open.
/// Removed nodes that do not answer are ignored.
[[nodiscard]] bool is_at_rest(const ClusterHealth& survey, std::uint64_t ring);
/// Returns why not, one sentence each: what blocks the change, or else what moves.
[[nodiscard]] std::vector<std::string> obstacles_of(const ClusterHealth& survey,
                                                    std::vector<NodeTransfer> rows,
                                                    std::uint64_t ring);

}  // namespace dynamo
