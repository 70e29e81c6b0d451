// How far a change of the ring is, in bytes.
//
//     records     a complete owner's Merkle tree has the size of a copy, and the new owner's tree
//                 what has arrived of it
//     registers   each new owner tells what has arrived, and estimates the rest
//
// Threads: that of the Admin
// Errors:  none; without sizes ClusterHealth::progress() counts copies
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "dynamo/health.h"

namespace dynamo {

/// What a change brings to one node.
struct IncomingBytes {
    std::uint64_t done = 0;
    std::uint64_t left = 0;
    std::uint64_t rate = 0;  ///< per second, in the last seconds
};
using IncomingByNode = std::map<std::string, IncomingBytes>;  ///< by id

/// Asks the owners of the partitions that the change moves. `stats`: of the members, by id. Returns
/// nothing if no partition moves, or no size is known.
[[nodiscard]] IncomingByNode ask_incoming_bytes(Admin& admin, const ClusterHealth& survey,
                                                const std::map<std::string, Admin::Stats>& stats);
/// Makes ClusterHealth::progress() go by these bytes.
void note_incoming_bytes(ClusterHealth& survey, IncomingByNode incoming);

}  // namespace dynamo
