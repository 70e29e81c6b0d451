// Values that end: the option --ttl, and "ttl" in JSON.
//
// Threads: any
// Errors:  bad_request with the correct form
#pragma once

#include <chrono>
#include <nlohmann/json_fwd.hpp>
#include <optional>

#include "cli/common/args/app.h"
#include "dynamo/types.h"

namespace dynamo::cli {

[[nodiscard]] Result<std::chrono::milliseconds> ttl_from_text(const std::string& text);

/// Declares --ttl. `help` ends the description of the option.
Option& declare_ttl(App& app, const std::string& help,
                    std::optional<std::chrono::milliseconds>& ttl);

/// Returns "ttl" of an item: seconds as a number, or a text like that of --ttl; none if it has
/// none.
[[nodiscard]] Result<std::optional<std::chrono::milliseconds>> ttl_in(const nlohmann::json& object);

}  // namespace dynamo::cli
