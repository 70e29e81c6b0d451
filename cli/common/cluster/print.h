// Formats rings and places as text and as JSON.
//
// Threads: any
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "cli/common/tool/options.h"
#include "dynamo/health.h"

namespace dynamo::cli {

/// Returns the attributes of a node.
[[nodiscard]] nlohmann::ordered_json node_json(const NodeInfo& node);

/// Returns a staged change with its node, time and note.
[[nodiscard]] nlohmann::ordered_json change_json(const StagedChange& change);

/// Returns when a node was last heard: "now", "3s ago" or "never".
[[nodiscard]] std::string seen_text(const MemberReport& member);

/// Returns "8h", "7d" or "1500ms".
[[nodiscard]] std::string ttl_text(std::uint64_t milliseconds);
/// Returns "ordinary", "closed" or "open".
[[nodiscard]] std::string consistency_text(const PrefixRule& rule);
/// Returns "session: ttl 8h", for people.
[[nodiscard]] std::string rule_text(const PrefixRule& rule);
[[nodiscard]] nlohmann::ordered_json rule_json(const PrefixRule& rule);
[[nodiscard]] nlohmann::ordered_json rules_json(const std::vector<PrefixRule>& rules);
[[nodiscard]] nlohmann::ordered_json quorums_json(const Quorums& quorums);
/// Returns "add n4 127.0.0.1:7104 zone z1 weight 100  # more room".
[[nodiscard]] std::string staged_text(const StagedChange& change);

/// Returns the output of status: a line for the ring, one row per node, the staged changes, and the
/// verdict.
[[nodiscard]] std::string status_text(const ClusterHealth& survey);
/// Adds healthy, reasons and next.
void put_reasons(nlohmann::ordered_json& object, const ClusterHealth& survey);
/// Adds the verdict and its parts.
void put_verdict(nlohmann::ordered_json& object, const ClusterHealth& survey);
/// Returns only the rows, separated by TABs.
[[nodiscard]] std::string status_tsv(const ClusterHealth& survey);
[[nodiscard]] nlohmann::ordered_json status_json(const ClusterHealth& survey);

/// Returns one row per remembered ring, the current one last.
[[nodiscard]] Table history_table(const RingView& ring);
[[nodiscard]] nlohmann::ordered_json history_json(const RingView& ring);
/// The ring in which a node became a member.
struct Since {
    std::uint64_t ring = 0;  ///< ring version; 0 if the history does not have it
    bool exact = true;       ///< false if it may be an older version that is no longer remembered
};
[[nodiscard]] Since member_since(const RingView& ring, const std::string& id);
/// Returns "v2", "<=v2" or "-".
[[nodiscard]] std::string since_text(const Since& since);

/// The place of a key.
struct Place {
    std::string key;
    std::string position;
    unsigned partition = 0;
    std::vector<NodeInfo> nodes;      ///< its preference list, first choice first
    std::vector<NodeInfo> fallbacks;  ///< nodes that replace owners that are down, in order
};
[[nodiscard]] Place place_of(const RingView& ring, const std::string& key);
[[nodiscard]] nlohmann::ordered_json place_json(const Place& place);

}  // namespace dynamo::cli
