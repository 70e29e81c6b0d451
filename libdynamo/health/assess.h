// Judges a cluster by what its nodes have reported. Sends no request.
//
// Threads: any
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "dynamo/health.h"

namespace dynamo {

/// `reports` and `work` are in the order of the ring's nodes, and then of the removed ones. `work`
/// may be shorter.
[[nodiscard]] ClusterHealth assess_health(RingView ring, std::vector<Result<NodeStatus>> reports,
                                          const std::vector<NodeWork>& work = {},
                                          QuorumLists lists = {}, std::string only_seed = {});

/// What the members together have counted, while they built the trees of partitions.
struct CountedRecords {
    std::uint64_t partitions = 0;
    std::uint64_t records = 0;  ///< in these partitions, deleted keys included
};
/// Fills in the number of keys.
void estimate_keys(ClusterHealth& health, CountedRecords counted);

struct DiskUse {
    std::string node;
    std::uint64_t free_bytes = 0;
    std::uint64_t hourly_growth_bytes = 0;
};
/// While a member is down, notes which disk will be full first.
void note_growth(ClusterHealth& health, const std::vector<DiskUse>& disks);

/// Notes a clock that is wrong by too little for a warning of its node.
void note_skew(ClusterHealth& health, const std::string& node, std::uint64_t skew_ms);

/// Notes a member that was started with another zone or weight than it has in the ring.
void note_placement(ClusterHealth& health, const NodeInfo& started);

/// Returns how many partitions lack a copy because its node was removed, and is lost or down.
[[nodiscard]] unsigned partitions_awaiting_copies(const ClusterHealth& survey);

/// Adds the notes, and one reason for each cause, however many nodes report it.
void add_reasons(ClusterHealth& survey);
/// Fills in the effect and is_outage. Call it after the reasons were added.
void add_effect(ClusterHealth& survey);

}  // namespace dynamo
