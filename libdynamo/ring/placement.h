// Decides which nodes hold each partition (paper section 6.2, strategy 3, with explicit lists).
//
// Threads: thread-safe
#pragma once

#include <set>
#include <vector>

#include "libdynamo/ring/ring.h"

namespace dynamo {

struct PlacementOptions {
    std::set<NodeId> out;  ///< members that get no row; at least N others must be left
    /// While data moves: the epoch whose owners still have it. A copy that cannot stay where
    /// `before` has it goes back to them, where the balance allows it.
    const Epoch* origin = nullptr;
};

/// Returns Q rows of N member indexes, with these properties:
/// - every node's share follows its weight (within one partition for equal weights);
/// - the N nodes of a row are distinct, and in distinct zones where there are enough;
/// - first places are spread as evenly as copies;
/// - a row of `before` is kept where the balance allows it;
/// - the partitions of a removed node are spread over many others.
/// The result is deterministic. `members` is sorted by id and not empty; `before` may be null
/// (nothing is placed yet).
[[nodiscard]] std::vector<std::uint16_t> place(const std::vector<Member>& members,
                                               std::uint16_t partitions, std::uint16_t copies,
                                               const Epoch* before,
                                               const PlacementOptions& options = {});

/// Returns how many copies any equally fair placement has to move: each node gets what it lacks of
/// its share. In rare cases more moves are needed, because rows must span zones.
[[nodiscard]] std::size_t fewest_moves(const std::vector<Member>& members, const Epoch& before,
                                       std::optional<std::uint16_t> copies = {});

}  // namespace dynamo
