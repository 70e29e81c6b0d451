// Names what is wrong with a cluster: one reason for each cause, however many nodes report it, and
// what clients can still do.
//
// Threads: any
#pragma once

#include <vector>

#include "cli/common/cluster/cluster_health.h"

namespace dynamo::cli {

/// Fills in the reasons, the effect and the notes from the reports of the members.
void add_reasons(ClusterHealth& survey);

}  // namespace dynamo::cli
