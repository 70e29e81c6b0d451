// The health of a cluster, as Admin::health() returns it and dyn-ring check prints it.
//
//     const auto health = admin->health();
//     if (!health) return std::unexpected(health.error());
//     for (const auto& reason : health->reasons)
//         std::cerr << reason.what << "; next: " << reason.next << "\n";
//
// Sentences are for people, and their wording may change.
//
// Threads: value types
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "dynamo/admin.h"

namespace dynamo {

/// What a node counts of its background work.
struct NodeWork {
    /// Partitions whose copy it lost and has not got back: it answers no reads for them.
    unsigned rebuilding = 0;
    unsigned leaving = 0;           ///< partitions that it serves no more, and has to hand over
    std::uint64_t offers = 0;       ///< of records to other nodes, to be compared with theirs
    std::uint64_t comparisons = 0;  ///< of a whole partition, that have ended in any way
    std::uint64_t hints = 0;        ///< copies that it keeps for other nodes
    std::uint64_t fixed_rate = 0;   ///< bytes a second that an operator has set; 0: none
    unsigned lost = 0;              ///< partitions of the whole cluster
    unsigned moving = 0;            ///< partitions of the whole cluster, as far as it has heard
    /// Set if the node has told its status, but not these numbers: they are unknown, not zero.
    std::string error = {};
    std::uint64_t slow_sync_ms = 0;  ///< what its disk takes for a sync; 0 unless that is slow
    std::uint64_t move_limit = 0;    ///< bytes a second that an operator has set for moves; 0: none
    std::uint64_t move_rate = 0;     ///< bytes a second that it has gained or handed over lately
    std::optional<std::uint64_t> move_steps =
        {};  ///< that its moves have made; none before release 0.16
    /// It has compared each of its copies with each other owner since so long ago; none: not yet.
    std::optional<std::uint64_t> compared_age_ms = {};
    Extension extension = {};
    bool operator==(const NodeWork&) const = default;
};

/// One node of the ring, by its own account and that of the other members.
struct MemberReport {
    NodeInfo node;
    Result<NodeStatus> status;
    NodeWork work;  ///< all zero if it does not answer
    /// "up", "down", "behind" (it knows an older ring), "full" (it refuses writes), "drained",
    /// "out" or "stranger". A removed node is "leaving", or "gone" if it does not answer.
    std::string state;
    unsigned partitions = 0;      ///< number of preference lists that it is in
    double share = 0;             ///< of all copies in the ring, 0 to 1
    std::int64_t silent_ms = -1;  ///< since any other member heard it last; -1: none has
    std::string heard_by;         ///< a member that has heard it within seconds; empty: none
    Extension extension = {};

    /// Whether another node answers at its address, perhaps one that has lost its identity.
    [[nodiscard]] bool is_stranger() const;
    [[nodiscard]] bool answers() const { return status && !is_stranger(); }
    /// Whether it answers, or another member hears it: the caller alone may be cut off from it.
    [[nodiscard]] bool lives() const { return answers() || !heard_by.empty(); }
};

/// Returns whether a node is alone since its start. It takes no writes until it hears a member,
/// because its data may be out of date.
[[nodiscard]] bool has_heard_no_member(const NodeStatus& status, const RingView& ring);

/// What clients can do in one partition.
struct Availability {
    unsigned live_copies = 0;       ///< complete ones, on nodes that are up
    std::optional<unsigned> max_r;  ///< set if the default R is not met: the highest that is, or 0
    std::optional<unsigned> max_w;  ///< likewise for W
    bool has_majority = true;       ///< strongly consistent keys need one
    bool needs_rebuilder = false;   ///< reads fail if the nodes that rebuild lack this partition
    Extension extension = {};
};

struct ClusterHealth {
    enum class Cause : std::uint8_t {
        fault,
        planned,  ///< a part of a change that an operator has committed
        follows,  ///< from another reason, so verdict() leaves it out
    };
    struct Reason {
        std::string what;
        /// What to do. A command in it begins with dyn- and ends before a comma or a semicolon.
        std::string next;
        Cause cause = Cause::fault;
        Extension extension = {};
    };
    struct Data {
        std::optional<std::uint64_t> keys;  ///< tombstones included; none: not counted yet
        bool is_estimate = true;            ///< some copies of partitions were not counted
        std::uint64_t bytes = 0;            ///< of all copies, on the members that answer
        Extension extension = {};
    };
    /// Of the last change of the ring, in copies of partitions.
    struct Progress {
        unsigned done = 0;
        unsigned total = 0;
        /// At the rate of the last seconds; none while it may be blocked, or nothing arrives.
        std::optional<std::int64_t> left_ms;
        Extension extension = {};

        /// Of records and registers, also in copies that are not complete. Both are 0 if no node
        /// tells a size; `left_ms` then goes by the copies since the commit.
        [[nodiscard]] std::uint64_t done_bytes() const;
        [[nodiscard]] std::uint64_t total_bytes() const;
        /// Of the bytes, or else of the copies; 100 only when all copies are complete.
        [[nodiscard]] unsigned percent() const;
    };

    std::vector<Reason> reasons;  ///< why it is not healthy
    /// What clients can still do, while nodes are down or full; otherwise empty.
    std::string effect;
    bool is_outage = false;          ///< some requests fail
    std::vector<std::string> notes;  ///< worth knowing, and no fault

    /// As the member knows it that has heard of the fewest finished moves.
    RingView ring;
    QuorumLists lists;
    std::vector<MemberReport> members;  ///< in the order of ring.nodes
    std::vector<MemberReport> leaving;  ///< in the order of ring.leaving
    /// Set if no member answers at its own address: the seed through which one does.
    std::string only_seed;
    std::uint64_t newest_ring = 0;       ///< that any member knows
    std::uint64_t open_vote = 0;         ///< on the ring of that number; 0: there is none
    std::size_t moving = 0;              ///< partitions that still need their old owners
    unsigned lost = 0;                   ///< partitions with a loss that is not accepted
    std::set<unsigned> lost_partitions;  ///< which ones; empty if no member tells
    Data data;
    Extension extension = {};

    [[nodiscard]] bool healthy() const { return reasons.empty(); }
    /// Returns "healthy", "changing" (no reason is a fault) or "degraded".
    [[nodiscard]] std::string state() const;
    /// Returns one line: the state, the reasons, the progress, the effect and the notes.
    [[nodiscard]] std::string verdict() const;
    /// Whether there is no outage, and a member has told that nothing is lost.
    [[nodiscard]] bool serves_all_keys() const;
    /// Returns the lists of owners that requests need, the oldest first; one unless it moves.
    [[nodiscard]] std::vector<QuorumList> lists_of(unsigned partition) const;
    /// By partition.
    [[nodiscard]] std::vector<Availability> availability() const;
    /// Returns how many partitions have too few complete copies on nodes that are up. A copy that
    /// only moves to another node is not missing. Those of NodeWork::rebuilding are not counted.
    [[nodiscard]] unsigned degraded_partitions() const;
    /// Returns the largest NodeWork::compared_age_ms; none unless each member tells one.
    [[nodiscard]] std::optional<std::uint64_t> compared_age_ms() const;
    /// Whether more than half of the members live, as a change of the ring needs it.
    [[nodiscard]] bool has_majority() const;
    /// Whether the node counts for availability().
    [[nodiscard]] bool is_up(const MemberReport& node) const {
        return only_seed.empty() ? node.answers() : node.lives();
    }
    /// Returns none if nothing moves. `now_ms`: since 1970.
    [[nodiscard]] std::optional<Progress> progress(std::int64_t now_ms) const;
    /// Returns "12 of 48 copies have moved, and 1.2 GiB of 4.0 GiB (30%), about 3m00s left";
    /// empty if nothing moves.
    [[nodiscard]] std::string progress_text() const;
};

}  // namespace dynamo
