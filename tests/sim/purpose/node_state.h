// The states of a node that an event can ask for: "n1 saves ring while full unreadable".
//
// Threads: one
#pragma once

#include <string_view>

#include "tests/sim/cluster.h"

namespace dynamo::sim {

using NodeState = bool (*)(const Cluster& cluster, const Process& process);

/// Returns null if no state has this name.
[[nodiscard]] NodeState node_state_named(std::string_view name);

}  // namespace dynamo::sim
