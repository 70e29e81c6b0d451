// Makes a client wait out an overload, for work that has to be finished rather than quick.
//
// A request that is refused as overloaded is then sent again later, however often. Requests wait,
// before their timeout begins, until the cluster has capacity; ClientOptions::window is only the
// upper bound. A request with a timeout of its own still ends with it.
//
// Threads: that of the client
#pragma once

#include <functional>

#include "dynamo/client.h"

namespace dynamo {

/// While `gives_up` returns true, a refusal ends its request. Without a function the client stops
/// waiting.
void wait_out_overload(Client& client, std::function<bool()> gives_up);

}  // namespace dynamo
