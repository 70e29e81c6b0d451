// A program that sends the requests of a load with the real library and its default options.
//
// Threads: one
#pragma once

#include "tests/sim/overload/load.h"

namespace dynamo::sim {

/// Runs on a Host. Returns when all requests have ended, or when the host stops.
void send_with_library(const Cluster& cluster, LoadLog& log, LoadRequests& requests);

}  // namespace dynamo::sim
