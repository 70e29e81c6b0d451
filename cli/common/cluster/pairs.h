// Chooses which copies are compared with each other.
//
// Threads: plain values
#pragma once

#include <set>
#include <string>
#include <vector>

#include "dynamo/admin.h"

namespace dynamo::cli {

/// Two nodes and the partitions that both own.
struct Pair {
    NodeInfo first;
    NodeInfo second;
    std::vector<unsigned> partitions;
};

/// Returns the client addresses of the members, in their order.
[[nodiscard]] std::vector<std::string> addresses_of(const RingView& ring);
/// Finds the member with this name or client address.
[[nodiscard]] Result<NodeInfo> member_named(const RingView& ring, const std::string& name);

/// Returns the partitions that both nodes own, or only the given ones; an error if there is none.
[[nodiscard]] Result<std::vector<Pair>> pairs_of(const RingView& ring, const NodeInfo& first,
                                                 const NodeInfo& second,
                                                 const std::set<unsigned>& partitions);
/// Returns the node's partitions, or only the given ones, with each of their other owners.
[[nodiscard]] Result<std::vector<Pair>> pairs_of(const RingView& ring, const NodeInfo& node,
                                                 const std::set<unsigned>& partitions);

/// Returns pairs that cover all copies of the partitions, or of the given ones: one owner with each
/// other one. That owner is neither `silent` nor `rebuilding`, if there is a choice.
[[nodiscard]] Result<std::vector<Pair>> all_pairs(const RingView& ring,
                                                  const std::set<unsigned>& partitions,
                                                  const std::set<std::string>& silent,
                                                  const std::set<std::string>& rebuilding);

}  // namespace dynamo::cli
