// The operations of a ring's history: their order, and which of them count. ring.h declares how
// they are staged.
//
// Threads: thread-safe
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <tuple>
#include <vector>

#include "libdynamo/ring/ring.h"

namespace dynamo {

/// Per issuer: its last operation that is included.
using Covers = std::map<NodeId, std::uint64_t>;

/// The last bytes of an issuer whose operations are committed apart from what is staged.
using IssuerMark = std::array<std::uint8_t, 4>;
[[nodiscard]] bool has_mark(const NodeId& issuer, const IssuerMark& mark);
[[nodiscard]] NodeId with_mark(NodeId node, const IssuerMark& mark);

/// Returns the sort key for the order in which operations take effect. It is the same on every
/// node.
[[nodiscard]] inline auto issue_order(const MemberOp& operation) {
    return std::tie(operation.issued, operation.issuer, operation.seq);
}

/// Returns the last operation of `issuer` that is covered.
[[nodiscard]] std::uint64_t last_of(const Covers& covers, const NodeId& issuer);

/// For a discard: returns whether it voids more than what was staged when the head had these
/// covers.
[[nodiscard]] bool reaches_below(const MemberOp& discard, const Covers& covers);

/// Returns all operations that were not discarded, oldest first.
[[nodiscard]] std::vector<MemberOp> in_effect(const RingHistory& history);

[[nodiscard]] RingHistory only_covered(RingHistory history, const Covers& covers);
[[nodiscard]] RingState only_covered(RingState state, const Covers& covers);

}  // namespace dynamo
