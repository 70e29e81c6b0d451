// Describes what a ring change still has to move, and what blocks it (paper section 4.9).
//
// Threads: plain values
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/io/output.h"
#include "dynamo/health.h"

namespace dynamo::cli {

/// One node's part of the change.
struct TransferRow {
    std::string node;
    bool gains = true;                  ///< false: the node was removed and delivers its data
    std::optional<unsigned> left;       ///< partitions left; none if the node does not answer
    std::optional<unsigned> done;       ///< partitions it has received, if that was requested
    std::vector<std::string> partners;  ///< names of the nodes that it copies from
    std::string blocker;                ///< why some of it is blocked; empty if nothing is
    bool goes_on = false;               ///< whether any of it can continue
    NodeWork work;
    std::optional<BackgroundPace> pace;  ///< set if that was requested
};

/// Returns the nodes that still need a partition. Its old owners become complete with the new ones,
/// and do not wait for one that is down.
[[nodiscard]] std::vector<std::string> takers_of(const ClusterHealth& survey,
                                                 const MovingPartition& moving);

/// Returns one row per node, first the nodes that receive; none if nothing moves.
[[nodiscard]] std::vector<TransferRow> transfers_of(const ClusterHealth& survey);
/// Also asks for the progress and the rate limit of each node.
[[nodiscard]] std::vector<TransferRow> transfers_of(Admin& admin, const ClusterHealth& survey);
/// Fills in how much of the last change is done. `before`: the ring before it.
void count_done(const RingView& ring, const RingView& before, std::vector<TransferRow>& rows);
/// Returns one sentence for each row that is blocked.
[[nodiscard]] std::vector<std::string> blockers_of(const std::vector<TransferRow>& rows);

[[nodiscard]] Table transfers_table(const std::vector<TransferRow>& rows);
[[nodiscard]] nlohmann::ordered_json transfers_json(const RingView& ring,
                                                    const std::vector<TransferRow>& rows);

}  // namespace dynamo::cli
