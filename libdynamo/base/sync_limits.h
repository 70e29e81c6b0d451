// What nodes, clients and health checks make of the time that a disk takes for a sync.
//
// Threads: thread-safe
#pragma once

#include <chrono>
#include <string_view>

namespace dynamo {

/// From here on the promises for a register would take most of a write's first window.
inline constexpr std::chrono::milliseconds long_sync{100};
/// In HelloReply::features of such a node.
inline constexpr std::string_view long_syncs_feature = "long_syncs";

/// From here on the disk counts as stuck: other nodes take over, and the cluster is not healthy.
/// A good disk too takes long now and then, but not so long.
inline constexpr std::chrono::milliseconds stuck_sync{5000};

}  // namespace dynamo
