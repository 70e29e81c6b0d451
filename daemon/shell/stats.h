// Counts what only the loop can count; `stats` shows it.
//
// Threads: one owner at a time
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "daemon/node/runtime/counters.h"
#include "daemon/shell/transport/transport.h"

namespace dynamo {

struct LoopStats {
    std::uint64_t iterations = 0;
    std::uint64_t halts = 0;  ///< of the shards' loops, for a step of the whole node
    std::uint64_t commits = 0;
    std::uint64_t commit_failures = 0;
    std::uint64_t requests = 0;         ///< from clients; each request of a batch counts
    std::uint64_t rejected = 0;         ///< requests that were not understood
    std::uint64_t peer_messages = 0;    ///< received; each message of a frame counts
    std::uint64_t peer_frames_bad = 0;  ///< not understood
    RecentTimes iteration;  ///< without waiting: how long a message may have to wait for its turn
    RecentTimes commit;
};

/// Returns all values by dotted name.
[[nodiscard]] std::vector<std::pair<std::string, double>> gauges_of(const LoopStats& stats,
                                                                    const Transport& transport);

}  // namespace dynamo
