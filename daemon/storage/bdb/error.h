// Translates the library's return codes into errors, and says what an operator can do about those
// that are no damage.
//
// Threads: thread-safe
#pragma once

#include <string>

#include "dynamo/error.h"

namespace dynamo {

/// Returns the error for `code`, which came up while `doing` ("read objects-0003.db"). `panicked`:
/// the code stopped the environment, which now refuses every call. `place` is the environment's
/// directory.
[[nodiscard]] Error bdb_error(int code, bool panicked, std::string_view doing,
                              const std::string& place);

}  // namespace dynamo
