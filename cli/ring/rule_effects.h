// Says what a change of one prefix's rule does to its keys.
//
// Threads: thread-safe
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "dynamo/admin.h"

namespace dynamo::cli {

/// Returns the settings that hold for keys with this prefix: its own, or those of a shorter one.
[[nodiscard]] PrefixRule rule_in_force(const std::vector<PrefixRule>& rules,
                                       const std::string& prefix);

/// Returns one sentence for each effect. `rule`: none if the prefix loses its own.
[[nodiscard]] std::vector<std::string> rule_effects(const RingView& ring, const std::string& prefix,
                                                    const std::optional<PrefixRule>& rule);

}  // namespace dynamo::cli
