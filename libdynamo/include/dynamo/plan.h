// What a plan costs, and whether it may be committed: the figures and checks of dyn-ring plan.
//
//     const auto plan = admin->plan();
//     if (!plan) return std::unexpected(plan.error());
//     const dynamo::PlanEstimate costs = dynamo::estimate_plan(*admin, *plan);
//     if (auto checked = dynamo::check_plan(*plan, costs); !checked) return checked;
//     const auto ring = admin->commit(plan->id);
//
// The estimate goes by the sizes that the owners have counted. A partition without one has the
// average size. Sentences are for people, and their wording may change.
//
// Threads: value types; estimate_plan() blocks, and needs the Admin for itself
// Errors:  an estimate never fails: a node that does not answer is estimated from the others
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "dynamo/admin.h"

namespace dynamo {

/// Nodes that are down and would receive partitions. Such a change is allowed, and no request fails
/// because of it. But the partitions have one copy fewer in use until the node is back, and a
/// member that leaves the ring waits for it.
struct DownReceivers {
    std::vector<std::string> members;  ///< names, sorted
    unsigned copies = 0;               ///< partition copies that would move to these members
    std::vector<std::string> joining;  ///< names of nodes that are staged to join
    std::vector<std::string> leaving;  ///< members that are up and would leave the ring
    Extension extension = {};

    /// Returns the names of all nodes that are down and would receive partitions.
    [[nodiscard]] std::vector<std::string> names() const;
    /// Returns what follows and what to do, one line per case; empty if no such node is down.
    [[nodiscard]] std::string text() const;
};

struct PlanEstimate {
    struct Node {
        std::uint64_t sends = 0;     ///< bytes
        std::uint64_t receives = 0;  ///< bytes
        /// Peak disk use, from 0 to 1. A node drops what it transfers last. None if the node does
        /// not answer.
        std::optional<double> peak;
        bool lacks_space = false;      ///< for what it receives, so the change would not end
        double partitions_sent = 0;    ///< in partitions of the average size
        double partitions_gained = 0;  ///< likewise
        Extension extension = {};

        /// Whether it lacks space, or its disk would be more than 95 % full.
        [[nodiscard]] bool is_too_full() const;
    };
    std::vector<Node> nodes;               ///< in the order of Plan::rows
    bool asked = true;                     ///< false for a plan from simulate()
    bool known = false;                    ///< whether any node has reported its size
    std::uint64_t bytes = 0;               ///< that the copies take on their new disks
    std::uint64_t record_bytes = 0;        ///< that travel; 0 if that is unknown
    std::uint64_t rate = 0;                ///< bytes per second that each node sends or receives
    std::string rate_limit;                ///< why the rate is below the default; empty: it is not
    std::optional<std::uint64_t> seconds;  ///< time at this rate
    /// Partitions that cannot move because too many old or new owners are down.
    unsigned stuck = 0;
    std::vector<std::string> away;  ///< names of these owners
    DownReceivers down;
    /// Keys in Plan::short_partitions; none if there are no such partitions or no node was asked.
    std::optional<KeyCount> short_keys;
    std::vector<StagedChange> staged;  ///< the changes that the plan commits
    /// What the figures do not show, such as a weight without effect; one sentence each.
    std::vector<std::string> notes;
    std::vector<std::string> returned;  ///< members that are staged as lost, and live again
    /// Consistent keys that the survivors know in Plan::Losses::without_majority.
    std::vector<std::string> keys_without_majority;
    /// Whether Admin::health() has answered. If not, no node is known to be down or back again.
    bool is_surveyed = false;
    Extension extension = {};

    /// Whether partitions are stuck or a node lacks space, which keeps the change from ending.
    [[nodiscard]] bool is_blocked() const;
    /// Returns "12 partitions cannot move while n4, n5 are down" with the possible solutions; empty
    /// if all can move.
    [[nodiscard]] std::string stuck_text() const;
    /// Returns why members must not be given up as lost any more; empty if none has returned.
    [[nodiscard]] std::string returned_text() const;
};

struct EstimateOptions {
    /// Bytes per second that each node can move; 0: as in the last move, within the limits of the
    /// nodes. Before the first move that is 16 MiB.
    std::uint64_t rate = 0;
    Extension extension = {};
};

/// Asks every node of the plan for its status and sizes, and for the keys that may be lost.
[[nodiscard]] PlanEstimate estimate_plan(Admin& admin, const Plan& plan,
                                         const EstimateOptions& options = {});
/// For a plan from simulate(): no node is asked, so the estimate has notes but no sizes.
[[nodiscard]] PlanEstimate estimate_simulated_plan(const Plan& plan);

struct CheckOptions {
    bool accept_outage = false;  ///< pass although PlanEstimate::is_blocked()
    Extension extension = {};
};

/// Returns refused, with the reason, for a plan that gives up a member that is up again or that is
/// blocked. Admin::commit() does not check these two; it refuses a loss of copies by itself.
/// `costs` must be the estimate of this plan; bad_request if it has another number of nodes.
[[nodiscard]] Result<void> check_plan(const Plan& plan, const PlanEstimate& costs,
                                      const CheckOptions& options = {});
/// Returns whether a person should decide: check_plan() refuses the plan, it may lose data, or it
/// fills a disk.
[[nodiscard]] bool is_doubtful(const Plan& plan, const PlanEstimate& costs);

/// Returns a sentence if the ring has too few nodes for its quorums, and one if it has too few
/// partitions for its nodes. PlanEstimate::notes has those of the ring after the plan.
[[nodiscard]] std::vector<std::string> size_notes(const RingView& ring);

}  // namespace dynamo
