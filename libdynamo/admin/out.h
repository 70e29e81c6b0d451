// What the other parts of Admin need to know about members that are out.
//
// Threads: thread-safe
#pragma once

#include <string>

#include "dynamo/error.h"

namespace dynamo {

/// Returns the refusal for a daemon without the feature "out".
[[nodiscard]] std::unexpected<Error> lacks_out(const std::string& who);

}  // namespace dynamo
