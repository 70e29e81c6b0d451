// Estimates what a plan costs: bytes that move, disk use, time.
//
// It goes by the sizes that the owners have counted. A partition without one has the average size.
//
// Threads: plain values
// Errors:  a node that does not answer is estimated from the others
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cli/ring/down_receivers.h"
#include "dynamo/admin.h"
#include "dynamo/health.h"

namespace dynamo::cli {

struct Estimate {
    struct Node {
        std::uint64_t sends = 0;
        std::uint64_t receives = 0;
        /// Peak disk use, from 0 to 1. A node drops what it transfers last. None if the node does
        /// not answer.
        std::optional<double> peak;
        bool lacks_room = false;  ///< for what it receives, so the change would not end
        // In partitions of the average size.
        double partitions_sent = 0;
        double partitions_gained = 0;
    };
    std::vector<Node> nodes;               ///< in the order of Plan::rows
    bool asked = true;                     ///< false for a plan on a saved ring
    bool known = false;                    ///< whether any node has reported its size
    std::uint64_t bytes = 0;               ///< that the copies take on their new disks
    std::uint64_t record_bytes = 0;        ///< that travel; 0 if that is unknown
    std::uint64_t rate = 0;                ///< bytes per second that each node sends or receives
    std::optional<std::uint64_t> seconds;  ///< time at this rate
    /// Partitions that cannot move because too many old or new owners are down.
    unsigned stuck = 0;
    std::vector<std::string> away;  ///< names of these owners
    DownReceivers down;             ///< nodes that would receive partitions
    /// Keys in the partitions that keep too few copies; none if there are no such partitions or no
    /// node was asked.
    std::optional<KeyCount> short_keys;
    std::string rate_limit;  ///< why the rate is below the default; empty: it is not
    std::vector<StagedChange> staged;
    std::vector<std::string> notes;
    std::vector<std::string> returned;  ///< members that are staged as lost, and live again
    std::vector<std::string> keys_without_majority;
};

/// Returns the estimate for a plan on a saved ring: no node is asked, and it cannot be committed.
[[nodiscard]] Estimate not_asked(const Plan& plan);
/// `rate`: bytes per second; 0: the default. `content`: of an average partition. `gains`: what each
/// row of the plan gains, in such partitions; empty: all have that size.
[[nodiscard]] Estimate estimate(const Plan& plan, const std::vector<Result<NodeStatus>>& statuses,
                                std::uint64_t rate,
                                const std::optional<PartitionSize>& content = {},
                                const std::vector<double>& gains = {});
/// Asks every node of the plan for its status, and for the keys that may be lost.
[[nodiscard]] Estimate estimate(Admin& admin, const Plan& plan, std::uint64_t rate);
/// Fills in what cannot move while nodes are down. `before`: the current ring.
void find_stuck(const ClusterHealth& before, const Plan& plan, Estimate& costs);
/// Returns "12 partitions cannot move while n4 and n5 are down" with the possible solutions; empty
/// if all can move.
[[nodiscard]] std::string stuck_text(const Estimate& costs);

/// Returns why members must not be given up as lost any more; empty if none has returned.
[[nodiscard]] std::string returned_text(const Estimate& costs);

/// Returns what waits for nodes that are down, one line per case; empty if nothing does.
[[nodiscard]] std::string down_text(const Estimate& costs);

/// Returns the nodes without room for what they would receive, with the possible solutions; empty
/// if there are none.
[[nodiscard]] std::string full_text(const Plan& plan, const Estimate& costs);

/// Returns "300 keys" or "about 5000 keys", and the number of partitions that no reachable node
/// holds.
[[nodiscard]] std::string keys_text(const KeyCount& count);
/// Returns one line for each staged change.
[[nodiscard]] std::string staged_lines(const Estimate& costs);
/// Returns the whole plan, without the next command.
[[nodiscard]] std::string plan_text(const Plan& plan, const Estimate& estimate);
/// Returns only the rows, separated by TABs.
[[nodiscard]] std::string plan_tsv(const Plan& plan, const Estimate& estimate);
[[nodiscard]] nlohmann::ordered_json plan_json(const Plan& plan, const Estimate& estimate);
/// Returns the command that commits the plan, with the options to override failed checks.
[[nodiscard]] std::string commit_command(const Plan& plan, const Estimate& costs);
/// Whether a check has failed.
[[nodiscard]] bool is_doubtful(const Plan& plan, const Estimate& costs);

}  // namespace dynamo::cli
