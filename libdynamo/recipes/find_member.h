// Looks a node up by the name that an operator has typed.
//
// Threads: thread-safe
// Errors:  bad_request, with the names of all members
#pragma once

#include <string>

#include "dynamo/admin.h"

namespace dynamo {

/// Finds the member with this name; with `former`, also a removed one that still holds data.
[[nodiscard]] Result<NodeInfo> find_member(const RingView& ring, const std::string& name,
                                           bool former = false);

}  // namespace dynamo
