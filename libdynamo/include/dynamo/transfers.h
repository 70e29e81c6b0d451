// What a committed change of the ring still has to move, and the wait for its end (paper section
// 4.9).
//
//     const auto ring = admin->commit(plan->id);
//     if (!ring) return std::unexpected(ring.error());
//     const auto at_rest = dynamo::wait_until_at_rest(*admin, *ring);
//
// Threads: value types; a function that takes an Admin blocks, and needs it for itself
// Errors:  timed_out with Applied::yes: the ring stays committed, and can be waited for again
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "dynamo/health.h"

namespace dynamo {

/// One node's part of the change.
struct NodeTransfer {
    std::string node;                   ///< its name
    bool gains = true;                  ///< false: the node was removed and delivers its data
    std::optional<unsigned> left;       ///< partitions left; none if the node does not answer
    std::optional<unsigned> done;       ///< partitions that it has received; none if not known
    std::vector<std::string> partners;  ///< names of the nodes that it copies from
    std::string blocker;                ///< why some of it is blocked; empty if nothing is
    bool goes_on = false;               ///< whether any of it can continue
    NodeWork work;
    std::optional<BackgroundPace> pace;  ///< its rate limit; none if not known
    Extension extension = {};
};

/// Returns one entry per node, first the nodes that receive; none if nothing moves.
[[nodiscard]] std::vector<NodeTransfer> transfers_of(const ClusterHealth& survey);
/// Also asks the nodes for NodeTransfer::done and NodeTransfer::pace.
[[nodiscard]] std::vector<NodeTransfer> transfers_of(Admin& admin, const ClusterHealth& survey);

struct WaitOptions {
    /// The wait fails when nothing has moved for this long. While data moves it has no limit.
    std::chrono::milliseconds idle_timeout{30000};
    /// Called up to ten times a second, with partition copies. `total` is never 0, and may grow.
    std::function<void(unsigned done, unsigned total)> on_progress = {};
    Extension extension = {};

    /// Called before each on_progress, for ClusterHealth::progress() with its bytes and time left.
    using OnSurvey = std::function<void(const ClusterHealth& survey)>;
    [[nodiscard]] const OnSurvey& on_survey() const;
    void set_on_survey(OnSurvey callback);
};

/// Waits until all nodes that answer know version `ring`, and all data has moved. Returns the ring
/// version at that time, which is a later one if another change was committed meanwhile. It does
/// not wait for a node that is down. An error names what is left, and what blocks it.
[[nodiscard]] Result<std::uint64_t> wait_until_at_rest(Admin& admin, std::uint64_t ring,
                                                       const WaitOptions& options = {});

/// Waits until all nodes that answer know version `ring`; data may still be moving.
[[nodiscard]] Result<void> wait_until_known(Admin& admin, std::uint64_t ring,
                                            std::chrono::milliseconds timeout);

}  // namespace dynamo
