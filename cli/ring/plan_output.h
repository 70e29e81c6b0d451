// Formats a plan and its estimate as text, as TSV and as JSON.
//
// Threads: thread-safe
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "dynamo/plan.h"

namespace dynamo::cli {

/// Returns what waits for nodes that are down, one line per case; empty if nothing does.
[[nodiscard]] std::string down_text(const PlanEstimate& costs);
/// Returns "300 keys" or "about 5000 keys", and the number of partitions that no reachable node
/// holds.
[[nodiscard]] std::string keys_text(const KeyCount& count);
/// Returns one line for each staged change.
[[nodiscard]] std::string staged_lines(const PlanEstimate& costs);
/// Returns the whole plan, without the next command.
[[nodiscard]] std::string plan_text(const Plan& plan, const PlanEstimate& estimate);
/// Returns only the rows, separated by TABs.
[[nodiscard]] std::string plan_tsv(const Plan& plan, const PlanEstimate& estimate);
[[nodiscard]] nlohmann::ordered_json plan_json(const Plan& plan, const PlanEstimate& estimate);
/// Returns the command that commits the plan, with the options to override failed checks.
[[nodiscard]] std::string commit_command(const Plan& plan, const PlanEstimate& costs);

}  // namespace dynamo::cli
