// Compares two rings of a cluster: members and owners.
//
// Threads: plain values
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "dynamo/admin.h"

namespace dynamo::cli {

struct RingDifference {
    std::vector<NodeInfo> came;
    std::vector<NodeInfo> went;
    struct Changed {
        NodeInfo before;
        NodeInfo after;
    };
    std::vector<Changed> changed;  ///< members of both rings whose attributes differ
    struct Moved {
        unsigned partition = 0;
        std::vector<std::string> before;  ///< names, most preferred first
        std::vector<std::string> after;
    };
    std::vector<Moved> moved;              ///< partitions whose owners or their order differ
    std::vector<PrefixRule> rules_before;  ///< that the other ring does not have exactly so
    std::vector<PrefixRule> rules_after;
    [[nodiscard]] bool none() const {
        return came.empty() && went.empty() && changed.empty() && moved.empty() &&
               rules_before.empty() && rules_after.empty();
    }
};

[[nodiscard]] RingDifference difference_of(const RingView& before, const RingView& after);

/// Returns lines that begin with +, -, ! or the number of a partition.
[[nodiscard]] std::string difference_text(const RingDifference& difference);
/// Returns one row per difference: +, -, ! or the partition, then before and after.
[[nodiscard]] std::string difference_tsv(const RingDifference& difference);
[[nodiscard]] nlohmann::ordered_json difference_json(const RingDifference& difference);

}  // namespace dynamo::cli
