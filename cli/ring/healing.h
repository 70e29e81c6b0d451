// Decides which members one pass of dyn-ring heal takes out and in. It keeps nothing between
// passes: the members know who is silent, and the ring's history knows who has taken a member out.
//
// Threads: value types
// Errors:  refused, with the reason and what an operator can do
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "dynamo/health.h"
#include "dynamo/plan.h"

namespace dynamo::cli {

/// The note of its changes. Only a member that is out with this note is taken back.
inline constexpr std::string_view heal_note = "dyn-ring heal";

struct HealOptions {
    std::chrono::milliseconds after{0};
    unsigned max_down = 1;
};

struct Healing {
    std::vector<NodeInfo> out;
    std::vector<NodeInfo> in;
    std::vector<std::string> waits;  ///< one sentence for each member whose time has not come

    [[nodiscard]] bool is_empty() const { return out.empty() && in.empty(); }
    /// Returns the ids of all members that are out afterwards.
    [[nodiscard]] std::vector<std::string> all_out(const RingView& ring) const;
};

[[nodiscard]] Result<Healing> choose_healing(const ClusterHealth& survey,
                                             const HealOptions& options);

/// Refuses a plan whose copies the zones or disks would not hold, or that cannot end.
[[nodiscard]] Result<void> check_healing(const RingView& before, const Plan& plan,
                                         const PlanEstimate& costs);

}  // namespace dynamo::cli
