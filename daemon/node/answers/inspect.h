// Inspection returns what this node alone holds, as clients see it; no other node is asked.
//
//     peek    one key: the node's own copy and every hint that it keeps for an owner
//     keys    a page of the keys of a partition
//     key_run all keys under a node of its tree, and the hash of their records
//     tree    hashes of its Merkle tree nodes (paper section 4.7)
//     roots   the roots of several trees, and the sizes of their partitions
//
// Shape:   a page ends after `rows_examined` rows or `bytes_examined` bytes, so that one request
//          never holds the loop
// Threads: event loop only
// Errors:  storage; bad_request for a partition that is not owned here; a damaged record is
//          reported and never left out
#pragma once

#include "daemon/node/answers/view.h"
#include "libdynamo/version/siblings.h"

namespace dynamo {

// Limits of one page of keys.
inline constexpr std::size_t rows_examined = 4096;
inline constexpr std::size_t bytes_examined = 4u << 20;
inline constexpr std::size_t rows_returned = 1000;
[[nodiscard]] constexpr std::size_t rows_of_page(std::size_t wanted) {
    return wanted == 0 || wanted > rows_returned ? rows_returned : wanted;
}

/// Returns whether this node can answer for the partition.
[[nodiscard]] Result<void> holds(const NodeView& node, std::uint16_t partition);
[[nodiscard]] wire::KeyRow row_of(const NodeRuntime& runtime, BytesView row, BytesView record);

[[nodiscard]] Result<wire::PeekReply> answer(const NodeView& node,
                                             const wire::PeekRequest& request);
[[nodiscard]] Result<wire::KeysReply> answer(const NodeView& node,
                                             const wire::KeysRequest& request);
[[nodiscard]] Result<wire::KeyRunReply> answer(const NodeView& node,
                                               const wire::KeyRunRequest& request);
[[nodiscard]] Result<wire::TreeNodesReply> answer(const NodeView& node,
                                                  const wire::TreeRequest& request);
[[nodiscard]] Result<wire::RootsReply> answer(const NodeView& node,
                                              const wire::RootsRequest& request);

}  // namespace dynamo
