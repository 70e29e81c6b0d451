// The checks of what damage may cost, once the replicas have converged.
//
// Threads: one
#pragma once

#include "tests/sim/checkers.h"

namespace dynamo::sim {

/// 19: an acknowledged write is gone only if no disk had it. 20: then all members report its
/// partition as lost and no get answers "absent", also after a restart of all nodes.
void check_losses_reported(Scene& scene);
/// 21: nothing was reported as lost unless more disks were harmed than a write has to spare.
void check_no_false_alarm(Scene& scene);
/// 21: the operator accepts all losses at one member while another is down, and all members follow.
void accept_all_losses(Scene& scene);

}  // namespace dynamo::sim
