// What has to hold of a load: overload ends with its cause, and slowness alone is no overload.
//
// Each check also says its figures in a line of the trace that begins with "overload:".
//
// Threads: one
#pragma once

#include <span>
#include <vector>

#include "tests/sim/overload/figures.h"
#include "tests/sim/overload/machines.h"

namespace dynamo::sim {

/// The meters at both ends of a time with one rate of requests.
struct LoadPhase {
    Meters from;
    Meters to;
};

struct LoadRecord {
    OverloadSetup setup;
    std::span<const LoadRequests> clients;
    std::span<const LoadRequests> small_clients;
    /// At the rate of the capacity, before anything has a limit.
    LoadPhase unlimited;
    /// Those after it. A burst is the second of three.
    std::vector<LoadPhase> phases;
    LongestQueue longest_queue;
};

void check_load(World& world, const LoadRecord& record);

/// The ledger does not follow consistent keys: reads some whose put has succeeded or was refused.
void check_consistent_puts(World& world, Cluster& cluster, const LoadRequests& requests);

}  // namespace dynamo::sim
