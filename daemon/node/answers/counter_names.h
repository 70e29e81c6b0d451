// The names of all counters of the node core, so that `stats` has each from the start, as 0.
//
// A counter is created by its first event. Monitoring needs it earlier: Prometheus sees no increase
// in a series that begins at 1. tests/tidy/counters_test.py compares this list with the source.
//
// Threads: thread-safe
#pragma once

#include <vector>

#include "libdynamo/wire/client_messages.h"

namespace dynamo {

/// Appends each counter that `stats` lacks, as 0.
void add_unused_counters(std::vector<wire::Stat>& stats);

}  // namespace dynamo
