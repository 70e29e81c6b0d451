// The size of a request, for windows and frames.
//
// Threads: thread-safe
#pragma once

#include <cstddef>

#include "libdynamo/wire/client_messages.h"

namespace dynamo {

/// Returns an upper bound of the bytes that a request adds to a frame.
[[nodiscard]] std::size_t bytes_of(const wire::ClientRequest& request);

}  // namespace dynamo
