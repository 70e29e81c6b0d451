// The outputs of dyn-get that are not values: replicas, and the place of a key.
//
// Threads: one owner
// Errors:  are printed on stderr; the exit code is returned
#pragma once

#include <string>
#include <vector>

#include "cli/common/tool/options.h"

namespace dynamo::cli {

/// Prints what each replica holds. Returns 1 if none holds a value, 7 if a node did not answer.
[[nodiscard]] int print_replicas(const CommonOptions& common, const std::vector<std::string>& keys);
/// Prints which nodes hold each key, and which one would coordinate now.
[[nodiscard]] int print_places(const CommonOptions& common, const std::vector<std::string>& keys);

}  // namespace dynamo::cli
