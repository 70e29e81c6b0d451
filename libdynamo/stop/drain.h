// Drains a group of members: all of them, or none.
//
//     survey ──► set drained ──► wait for clients and hints ──► survey again ──► may be stopped
//       └─► outage: refuse                                         └─► outage: undrain, refuse
//
// No lock keeps two operators apart, so the second survey looks for drains that began meanwhile.
//
// Threads: that of the Admin
#pragma once

#include <string>

#include "dynamo/health.h"

namespace dynamo {

/// Returns what a drained member still has to do, such as "3 requests in progress, 12 hints for
/// n4"; empty if it is done.
[[nodiscard]] std::string left_at(const ClusterHealth& survey, const MemberReport& member,
                                  const DrainStatus& status);

}  // namespace dynamo
