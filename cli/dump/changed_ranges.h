// Finds the parts of a partition in which the cluster differs from a chain of dumps.
//
// Every write that W owners stored is in the tree of one of N-W+1 of them. While a partition moves,
// or if too few tell their trees, all of it counts as changed.
//
// Threads: one owner
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "dynamo/saved_tree.h"

namespace dynamo::cli {

/// A node of a partition's Merkle tree.
struct TreeRange {
    unsigned level = 0;
    std::uint32_t node = 0;
};

/// Returns all nodes of a level, in the order of listings.
[[nodiscard]] std::vector<TreeRange> ranges_at(unsigned level);

class ChangedRanges {
  public:
    ChangedRanges(Admin& admin, const RingView& ring) : admin_(admin), ring_(ring) {}

    /// Returns them in the order of listings. `dumped`: the chain's tree.
    [[nodiscard]] std::vector<TreeRange> find(const PartitionTree& dumped);
    /// Returns the whole partition, in parts that fit into memory.
    [[nodiscard]] static std::vector<TreeRange> all(const PartitionTree& dumped);

  private:
    Admin& admin_;
    const RingView& ring_;
    std::set<std::string> silent_;  ///< each would cost a timeout for each partition
};

}  // namespace dynamo::cli
