// The end of a tool's message about siblings.
//
// Threads: thread-safe
#pragma once

#include <string>
#include <string_view>

#include "cli/common/tool/options.h"

namespace dynamo::cli {

/// The first call asks a node for the rules, because the advice must name the one that decides.
[[nodiscard]] std::string siblings_advice(const CommonOptions& common, std::string_view key);

}  // namespace dynamo::cli
