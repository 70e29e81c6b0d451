// Finds out how much the partitions hold that a plan moves.
//
// Threads: that of the Admin
// Errors:  none; what no owner tells is estimated, or left empty
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "dynamo/admin.h"

namespace dynamo {

struct MoveSizes {
    std::optional<PartitionSize> average;  ///< of all partitions
    /// What each row of the plan gains, in partitions of the average size. Empty: unknown.
    std::vector<double> gains;
};

/// `before`: the current ring. `silent`: addresses that are not asked.
[[nodiscard]] MoveSizes ask_move_sizes(Admin& admin, const RingView& before,
                                       const QuorumLists& lists, const Plan& plan,
                                       const std::vector<std::string>& silent);

}  // namespace dynamo
