// Values that end: the option --ttl, "ttl" in JSON, and the time that a value has left.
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

/// Declares --ttl. `help` ends the description of the option.
Option& declare_ttl(App& app, const std::string& help,
                    std::optional<std::chrono::milliseconds>& ttl);

/// Returns "ttl" of an item: seconds as a number, or a text like that of --ttl; none if it has
/// none.
[[nodiscard]] Result<std::optional<std::chrono::milliseconds>> ttl_in(const nlohmann::json& object);

/// Returns the time until the last of these values ends; 0 if one of them never does.
[[nodiscard]] std::chrono::milliseconds time_left(const Values& values);

}  // namespace dynamo::cli
