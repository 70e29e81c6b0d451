#include "libdynamo/base/tree_sum.h"

#include "libdynamo/base/hash.h"

namespace dynamo {

TreeSeed tree_seed(const ClusterId& cluster, BytesView row) {
    const std::uint64_t key = checksum(cluster.bytes());
    return {checksum(row, key), checksum(row, ~key)};
}

TreeSum tree_sum(const TreeSeed& seed, BytesView object) {
    return {checksum(object, seed.high), checksum(object, seed.low)};
}

}  // namespace dynamo
