// Reads a whole file of bounded size.
//
// Threads: thread-safe
// Errors:  too_large; bad_request with the file and the reason
#pragma once

#include <string>

#include "dynamo/error.h"

namespace dynamo {

/// Reads to the end. `name` is for messages.
[[nodiscard]] Result<std::string> read_to_end(int descriptor, const std::string& name,
                                              std::size_t max_bytes);
[[nodiscard]] Result<std::string> read_file(const std::string& path, std::size_t max_bytes);

}  // namespace dynamo
