// Commits rules for prefixes without the changes that others have staged.
//
// Threads: one owner
// Errors:  refused while other changes are staged, or data moves; those of a commit
#pragma once

#include <chrono>
#include <functional>

#include "dynamo/admin.h"

namespace dynamo::cli {

/// Returns whether a staged change is one that this command makes.
using IsOwnChange = std::function<bool(const StagedChange&)>;

/// Call it before staging, so that a refusal leaves nothing behind.
[[nodiscard]] Result<void> check_alone(const RingView& ring, const IsOwnChange& is_own);

/// Commits what is staged, and waits until all nodes know it. `timeout`: of one request.
[[nodiscard]] Result<void> commit_alone(Admin& admin, const IsOwnChange& is_own,
                                        std::chrono::milliseconds timeout);

}  // namespace dynamo::cli
