// The nodes that hold data: the members, and removed nodes that have not handed everything over.
//
// The name and the address of a removed node are free again at once, so a member may have either.
//
// Threads: plain values; a function that takes an Admin blocks
#pragma once

#include <string>
#include <vector>

#include "cli/common/cluster/sample.h"
#include "dynamo/admin.h"

namespace dynamo::cli {

/// Returns the members, and then the leaving nodes. One whose name is taken gets 8 digits of its id
/// appended, because two rows or metrics with one name could not be told apart.
[[nodiscard]] std::vector<NodeInfo> data_nodes(const RingView& ring);
/// The same without leaving nodes at whose address a member answers.
[[nodiscard]] std::vector<NodeInfo> addressable_data_nodes(const RingView& ring);

/// Asks these nodes of the ring at once.
[[nodiscard]] std::vector<NodeStats> stats_of_nodes(Admin& admin, const RingView& ring,
                                                    const std::vector<NodeInfo>& nodes);

}  // namespace dynamo::cli
