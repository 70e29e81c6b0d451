// The hashes that Merkle trees add up (daemon/node/local/tree.h). Dumps compute them too.
//
// Threads: value type
#pragma once

#include <cstdint>

#include "libdynamo/base/bytes.h"
#include "libdynamo/base/id.h"

namespace dynamo {

/// The hash of a record, a leaf or a node.
struct TreeSum {
    std::uint64_t high = 0;
    std::uint64_t low = 0;
    bool operator==(const TreeSum&) const = default;
    TreeSum& operator+=(const TreeSum& other) {
        high += other.high;
        low += other.low;
        return *this;
    }
    TreeSum& operator-=(const TreeSum& other) {
        high -= other.high;
        low -= other.low;
        return *this;
    }
};

/// What the hashes of all records of one row have in common.
struct TreeSeed {
    std::uint64_t high = 0;
    std::uint64_t low = 0;
};
[[nodiscard]] TreeSeed tree_seed(const ClusterId& cluster, BytesView row);
/// Returns the hash of a record, from its row and its object's canonical encoding.
[[nodiscard]] TreeSum tree_sum(const TreeSeed& seed, BytesView object);
[[nodiscard]] inline TreeSum tree_sum(const ClusterId& cluster, BytesView row, BytesView object) {
    return tree_sum(tree_seed(cluster, row), object);
}

}  // namespace dynamo
