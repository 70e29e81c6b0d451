// Reads the ring out of a reply. Client::cached_ring() keeps a view of it.
//
// Threads: thread-safe
#pragma once

#include <string>

#include "libdynamo/client/session/session.h"

namespace dynamo {

[[nodiscard]] Error unreadable_ring(const std::string& address, const Error& why);
[[nodiscard]] Result<RingState> to_state(Session::Completion&& completion);

}  // namespace dynamo
