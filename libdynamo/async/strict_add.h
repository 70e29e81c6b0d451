// An addition with Redis' rule for numbers (wire::AddRequest::strict).
//
// Threads: that of the client
// Errors:  refused if the key is not strongly consistent, its value is not a number in its shortest
//          form, or the total would exceed the limits of a counter
#pragma once

#include <cstdint>
#include <string>

#include "dynamo/client.h"
#include "libdynamo/async/task.h"

namespace dynamo::async {

/// Returns the total.
Task<Result<std::int64_t>> strict_add(Client& client, std::string key, std::int64_t by,
                                      std::chrono::milliseconds timeout);

}  // namespace dynamo::async
