// Asks a daemon whether it wants keys.
//
// If one side of a ZeroMQ connection has a key and the other has none, the daemon closes the
// connection before libzmq can tell why. So after such an end this connects once more, says only
// which protocol it speaks, and reads the daemon's greeting (ZMTP 3.1, ZeroMQ RFC 37).
//
// Threads: thread-safe; blocks for a quarter of a second at most
// Errors:  an empty answer
#pragma once

#include <string>

#include "libdynamo/base/address.h"

namespace dynamo {

/// Returns "CURVE" if the daemon wants keys, "NULL" if it has none, and nothing if no program there
/// speaks ZeroMQ. The host must be numeric.
[[nodiscard]] std::string mechanism_at(const Address& address);

}  // namespace dynamo
