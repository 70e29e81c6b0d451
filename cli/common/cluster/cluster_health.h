// The state of a ring as its members report it, and what is wrong with it.
//
// Threads: a plain value
// Errors:  a member that does not answer is part of the survey; no ring at all is an error
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "dynamo/admin.h"

namespace dynamo::cli {

/// The name of a member by its id; the id itself for one that the ring no longer has.
[[nodiscard]] std::string name_by_id(const RingView& ring, const std::string& id);
/// The member of that name; with `former`, also one that was removed and holds something still.
[[nodiscard]] Result<NodeInfo> find_member(const RingView& ring, const std::string& name,
                                           bool former = false);

/// Returns "n1, n2, n10", or the first ones and the number of the others.
[[nodiscard]] std::string names_text(std::vector<std::string> names);

/// What a node counts of its background work; all zero when it does not tell.
struct Work {
    /// Partitions whose copy it lost and has not got back: it answers no reads for them.
    unsigned rebuilding = 0;
    unsigned leaving = 0;           ///< partitions that it serves no more, and has to hand over
    std::uint64_t offers = 0;       ///< of records to others, to be compared with theirs
    std::uint64_t comparisons = 0;  ///< of a whole partition, that have ended in any way
    std::uint64_t hints = 0;        ///< copies that it keeps for others
    std::uint64_t held_at = 0;      ///< bytes a second that an operator has set; 0: none
    unsigned lost = 0;              ///< partitions of the whole cluster
    unsigned moving = 0;            ///< partitions of the whole cluster, as far as it has heard
    bool operator==(const Work&) const = default;
};

/// The records that a node has counted, while it built the trees of partitions.
struct Counted {
    std::uint64_t partitions = 0;
    std::uint64_t records = 0;  ///< in these partitions, deleted keys included
};

struct MemberReport {
    NodeInfo node;
    Result<NodeStatus> status;
    unsigned partitions = 0;  ///< in how many preference lists it stands
    double share = 0;         ///< of all copies in the ring, 0 to 1
    /// Since any other member heard it last; -1: none has.
    std::int64_t silent_ms = -1;
    std::string heard_by;  ///< a member that has heard it within seconds; empty: none
    Work work;
    Counted counted;

    /// It answers here, or another member hears it: this machine alone may be cut off from it.
    [[nodiscard]] bool lives() const;

    [[nodiscard]] bool answers() const { return status && !is_stranger(); }

    /// What answers there is another node, one that has lost its identity perhaps.
    [[nodiscard]] bool is_stranger() const;
    /// "up", "down", "behind" (it knows an older ring), "full" (it refuses writes), "drained" or
    /// "stranger".
    [[nodiscard]] std::string state(std::uint64_t ring) const;
    /// Of one that was removed and holds something still: "leaving", or "gone" when it does not
    /// answer.
    [[nodiscard]] std::string leaving_state() const;
};

struct ClusterHealth {
    RingView ring;
    QuorumLists lists;
    /// Set if no member answers at its own address: the seed through which one does.
    std::string only_seed;
    std::set<unsigned> lost_partitions;
    std::vector<MemberReport> members;  ///< in the order of ring.nodes
    std::vector<MemberReport> leaving;  ///< in the order of ring.leaving
    std::uint64_t newest_ring = 0;      ///< that any member knows
    std::uint64_t open_vote = 0;        ///< on the ring of that number; 0: there is none
    unsigned lost = 0;                  ///< partitions with a loss that is not accepted
    /// Partitions that move, for the member that has heard the least: it still needs their old
    /// owners. survey() takes `ring` from that member.
    std::size_t moving = 0;
    std::vector<std::string> reasons;  ///< why it is degraded; none: healthy
    /// For each reason, what to do about it. A command in it begins with dyn- and ends before a
    /// comma or a semicolon.
    std::vector<std::string> next;

    enum class Cause : std::uint8_t {
        fault,
        planned,  ///< a part of a change that an operator has committed
        follows,  ///< from another reason, so the verdict leaves it out
    };
    std::vector<Cause> causes;  ///< for each reason
    /// What clients can still do, while nodes are down or full; otherwise empty.
    std::string effect;
    bool is_outage = false;          ///< some requests fail
    std::vector<std::string> notes;  ///< worth knowing, and no fault

    /// What the members that answer know of the data in the cluster.
    struct Data {
        /// Number of keys, deleted ones included while their tombstones exist; none: nothing was
        /// counted yet.
        std::optional<std::uint64_t> keys;
        bool is_estimate = true;  ///< some copies of partitions were not counted
        std::uint64_t bytes = 0;  ///< all copies, on the disks of these members
    };
    [[nodiscard]] Data data() const;
    /// How far the last change of the ring has come, in copies of partitions.
    struct Progress {
        unsigned done = 0;
        unsigned total = 0;
        std::optional<std::int64_t> left_ms;  ///< at the pace so far; none while it may be blocked
    };
    [[nodiscard]] std::optional<Progress> progress(std::int64_t now_ms) const;
    /// Returns "12 of 48 copies have moved (25%), about 3m left"; empty if none moves.
    [[nodiscard]] std::string progress_text() const;
    /// Returns "3 partitions are moving".
    [[nodiscard]] std::string moving_text() const;

    [[nodiscard]] bool is_up(const MemberReport& node) const {
        return only_seed.empty() ? node.answers() : node.lives();
    }
    [[nodiscard]] bool healthy() const { return reasons.empty(); }
    /// Whether more than half of the members live, as a change of the ring needs it.
    [[nodiscard]] bool has_majority() const;
    /// Returns "healthy", "changing" or "degraded".
    [[nodiscard]] std::string word() const;
    void add_reason(std::string reason, std::string next_step, Cause cause = Cause::fault);
    /// One line for a person.
    [[nodiscard]] std::string verdict() const;
};

/// Asks for the ring, then every member for its status.
[[nodiscard]] Result<ClusterHealth> survey(Admin& admin);

/// The survey of what was reported, in the order of the ring's nodes and then of those who leave:
/// fills shares, silences and reasons in. `work` is in the same order; of who is missing, none.
[[nodiscard]] ClusterHealth assess_health(RingView ring, std::vector<Result<NodeStatus>> reports,
                                          const std::vector<Work>& work = {},
                                          QuorumLists lists = {}, std::string only_seed = {});

}  // namespace dynamo::cli
