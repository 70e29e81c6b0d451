// Commits the rule for a prefix without the changes that others have staged.
//
// Threads: one owner
// Errors:  those of a commit; refused if another rule is staged for the prefix, or no majority is
//          up; stale_plan if another command has changed the rule
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "dynamo/admin.h"

namespace dynamo::cli {

/// Returns the rule of exactly this prefix.
[[nodiscard]] std::optional<PrefixRule> own_rule(const RingView& ring, const std::string& prefix);

struct RuleCommit {
    std::string prefix;
    std::optional<PrefixRule> before;  ///< its own rule when the command decided on the new one
    std::optional<PrefixRule> rule;    ///< none: it is removed
    std::string note;
    /// Returns whether an earlier run of the command may have staged this.
    std::function<bool(const StagedChange&)> is_own;
};

/// Commits it unless the ring has it, and waits until all nodes that are up know it. `timeout`: of
/// one request.
[[nodiscard]] Result<void> commit_rule(Admin& admin, const RuleCommit& wanted,
                                       std::chrono::milliseconds timeout);

}  // namespace dynamo::cli
