// Compares the rules and quorums of a dump with the cluster's, and sets the rules that it lacks.
//
// Threads: one owner
// Errors:  those of staging and committing
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/common/tool/options.h"
#include "dynamo/dump.h"

namespace dynamo::cli {

enum class RuleChoice : std::uint8_t {
    if_empty,  ///< set them if the cluster has no keys; otherwise warn
    apply,
    skip,
};

/// Returns the dump's rules that the cluster still lacks afterwards, and prints what differs.
[[nodiscard]] Result<std::vector<PrefixRule>> adopt_settings(const CommonOptions& common,
                                                             CommonOptions::Operator& with,
                                                             const DumpHead& head,
                                                             RuleChoice choice);

/// Returns the lines that describe a dump: time, cluster, selection, quorums and rules.
[[nodiscard]] std::string head_text(const DumpHead& head);
/// Adds the same to an object.
void put_head(nlohmann::ordered_json& object, const DumpHead& head);

}  // namespace dynamo::cli
