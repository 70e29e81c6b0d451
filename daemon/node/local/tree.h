// A Merkle tree over one partition's records (paper section 4.7).
//
// Each record adds a keyed hash of its row and object to the leaf that its position belongs to. The
// value of a node is the sum of its leaves. So any level can be computed from the leaves, and trees
// of different depth can be compared where both have nodes. A write changes one leaf by the
// difference of the old and the new hash, without reading other records.
//
//     position:  partition bits | leaf, `depth` bits | ...        leaves in the order of the rows
//
// This differs from section 4.7, where parents hash their children: a sum is as good for comparing,
// and can be updated while records change. The key is the cluster's id, so that no client can
// choose values that cancel each other out.
//
// Shape:   2^depth leaves of 16 bytes
// Threads: value type
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "libdynamo/base/bytes.h"
#include "libdynamo/base/id.h"
#include "libdynamo/base/tree_sum.h"

namespace dynamo {

/// Appends the hash in the form that messages use, 16 bytes.
void append_sum(Bytes& out, const TreeSum& sum);

inline constexpr unsigned max_tree_depth = 20;

/// Returns the node of a level that the row lies under; `partition_bits`: how many bits of a
/// position select the partition.
[[nodiscard]] std::uint32_t node_over(unsigned partition_bits, unsigned level, BytesView row);

class Tree {
  public:
    Tree(unsigned partition_bits, unsigned depth);

    [[nodiscard]] unsigned depth() const { return depth_; }
    void add(BytesView row, const TreeSum& sum) { leaves_[leaf_of(row)] += sum; }
    void take(BytesView row, const TreeSum& sum) { leaves_[leaf_of(row)] -= sum; }
    /// Returns the node's value; level 0 is the root, `depth()` the leaves.
    [[nodiscard]] TreeSum node(unsigned level, std::uint32_t index) const;
    /// All leaves, in the order of the rows.
    [[nodiscard]] std::span<TreeSum> leaves() { return leaves_; }
    [[nodiscard]] std::span<const TreeSum> leaves() const { return leaves_; }
    bool operator==(const Tree&) const = default;

  private:
    [[nodiscard]] std::size_t leaf_of(BytesView row) const {
        return node_over(partition_bits_, depth_, row);
    }

    unsigned partition_bits_;
    unsigned depth_;
    std::vector<TreeSum> leaves_;
};

/// The rows that lie under a node: from `first` up to `last`, which is empty for the end of the
/// partition.
struct RowRange {
    Bytes first;
    Bytes last;
};
[[nodiscard]] RowRange rows_under(unsigned partition_bits, std::uint16_t partition, unsigned level,
                                  std::uint32_t index);

}  // namespace dynamo
