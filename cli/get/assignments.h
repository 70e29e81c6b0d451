// dyn-get --format env: the keys of a prefix as assignments for a POSIX shell.
//
//     app/PORT = 80, app/TITLE = my shop    →    PORT=80
//                                                TITLE='my shop'
//
// Threads: value type
// Errors:  bad_request for a key that is no name, and for a value that no variable can hold
#pragma once

#include <string>
#include <string_view>

#include "dynamo/error.h"

namespace dynamo::cli {

/// Returns one assignment, with its line feed.
[[nodiscard]] Result<std::string> assignment_of(std::string_view name, std::string_view value);

}  // namespace dynamo::cli
