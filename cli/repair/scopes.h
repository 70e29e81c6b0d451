// Reads the values of dyn-repair run --scope.
//
// Threads: thread-safe
// Errors:  bad_request
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cli/common/tool/options.h"

namespace dynamo::cli {

/// All that the scopes name together.
struct RepairScopes {
    std::set<unsigned> partitions;  ///< whole ones
    std::vector<std::string> prefixes;
    std::vector<std::string> keys;
};

[[nodiscard]] Result<RepairScopes> read_scopes(const CommonOptions& common, const RingView& ring,
                                               const std::vector<std::string>& texts);

}  // namespace dynamo::cli
