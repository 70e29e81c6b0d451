// Compares the rules and quorums of a dump with the cluster's, and sets the rules that it lacks.
//
// Threads: one owner
// Errors:  those of staging and committing
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cli/common/dumps/chain_input.h"
#include "cli/common/tool/options.h"
#include "cli/load/selection.h"
#include "dynamo/dump.h"

namespace dynamo::cli {

enum class RuleChoice : std::uint8_t {
    if_empty,  ///< set them if the cluster has no keys
    apply,
    skip,
};

/// Examples of a dump's strongly consistent keys. Once they are loaded as ordinary ones, their rule
/// cannot be set any more.
class ConsistentKeys {
  public:
    void add(const DumpHead& head, const DumpRecord& record);
    /// For a dump that cannot be read twice: each rule may have keys.
    void add_rules(const DumpHead& head, const std::string& prefix);
    /// Returns refused if the ring would make one of them ordinary.
    [[nodiscard]] Result<void> check(const RingView& ring, const Selection& selection) const;

  private:
    std::map<std::string, std::string> by_rule_;
    std::vector<std::string> without_rule_;
};

/// Returns the head with the prefixes that its keys and rules have after --to-prefix.
[[nodiscard]] DumpHead moved_head(DumpHead head, const Selection& selection);

void warn_of_rules(const Reporter& reporter, const std::vector<PrefixRule>& missing);

/// Returns the dump's rules that the cluster still lacks afterwards, and prints what differs.
[[nodiscard]] Result<std::vector<PrefixRule>> adopt_settings(const CommonOptions& common,
                                                             CommonOptions::Operator& with,
                                                             const DumpHead& head,
                                                             RuleChoice choice);

/// Returns the lines that describe a dump: time, cluster, selection, quorums and rules.
[[nodiscard]] std::string head_text(const ChainInput& input);
/// Adds the same to an object.
void put_head(nlohmann::ordered_json& object, const ChainInput& input);

}  // namespace dynamo::cli
