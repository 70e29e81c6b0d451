// Recognises a tool that reaches its seed, but no member at its address in the ring, as through a
// forwarded port. A node passes requests for one key on, but no others.
//
// Threads: one owner
#pragma once

#include <functional>

#include "cli/common/tool/options.h"

namespace dynamo::cli {

/// Returns unreachable if only the seed can be reached; no error if that is unknown.
[[nodiscard]] Result<void> check_members_reached(const CommonOptions& common);

/// Makes the tool say so after it has failed, if `needs_members` is null or returns true.
void explain_only_seed(App& app, const CommonOptions& common,
                       std::function<bool()> needs_members = {});

}  // namespace dynamo::cli
