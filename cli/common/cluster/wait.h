// Waits until a ring change has ended (paper section 4.9).
//
// Continues as long as some data moves, even if another node blocks the rest. Without progress for
// a while, returns an error that names what is left.
//
// Threads: one owner
// Errors:  timed_out: the ring stays committed, and can be waited for again
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "cli/common/cluster/transfers.h"
#include "dynamo/health.h"

namespace dynamo::cli {

/// Detects whether a change makes progress between two surveys.
class Headway {
  public:
    /// Whether a partition has arrived or was delivered since the last survey, or a node is copying
    /// a large one. Writes of clients do not count.
    [[nodiscard]] bool is_made_in(const ClusterHealth& survey);

  private:
    std::uint64_t ring_ = 0;
    std::size_t least_ = 0;  ///< fewest partitions left in this ring
    std::map<std::pair<std::string, bool>, NodeWork> last_;  ///< by TransferRow::node and gains
};

/// Whether all nodes that answer know this ring or the newest one, and no change or vote is open.
/// Removed nodes that do not answer are ignored.
[[nodiscard]] bool is_at_rest(const ClusterHealth& survey, std::uint64_t ring);
/// Returns why not, one sentence each: what blocks the change, or else what moves.
[[nodiscard]] std::vector<std::string> obstacles_of(const ClusterHealth& survey,
                                                    std::vector<TransferRow> rows,
                                                    std::uint64_t ring);

/// Waits until all nodes that answer know this ring version; data may be moving.
[[nodiscard]] Result<void> wait_until_known(Admin& admin, std::uint64_t ring,
                                            std::chrono::milliseconds patience);

/// Waits until the change has ended, or nothing has moved for `patience`. Shows the progress.
/// Returns the ring version at that time, which may be a later one.
[[nodiscard]] Result<std::uint64_t> wait_until_at_rest(Admin& admin, std::uint64_t ring,
                                                       std::chrono::milliseconds patience);

}  // namespace dynamo::cli
