// Transfers move partitions between nodes after a ring change (paper section 4.9).
//
//     gain    an owner of the newest list ◄── compares with a transfer quorum of the owners of each
//             older list in force; all copied ──► noted in the ring: complete here
//     keep    an owner of an older list and of the newest: as a gain, and noted when the joining
//             owners are complete, or down (new_owners.h)
//     leave   a node in no list in force ──► compares with every owner of the newest list, each of
//             which confirms what it is sent ──► dropped here
//
// The stages of a gained or kept partition. Each falls back to `copying` if the lists change, a
// commit fails, or this node's own copy is dropped:
//
//                enough owners        registers have moved,         the commit
//                were compared        joining owners are complete   is done       take_complete()
//     copying ───────────────► copied ─────────────────────► sealed ────► committed ──► reported
//                                ▲                                                         │
//                                └──────────── the next ring lacks the report ─────────────┘
//
// A partition that leaves has no stages: it is listed until it is dropped. A node that leaves the
// ring waits for two commits (awaited_commit.h), and only then reports that it may be stopped:
//
//                          `drop_` is done               no hint is left, and `release_` is done
//     all is handed over ─────────────────► has_left() ─────────────────────────► is_emptied()
//
// The states of the whole part are described at their types:
//
//     Inventory   starting ──► current ◄──► stale      which partitions have records here
//     Reporting   active ◄──► suspended                whether gains may become complete
//     Handover    stalled ◄──► running                 whether an owner takes what leaves
//
// register_copies.h moves the registers of a partition, and move_limit.h stores the rate limit.
//
// This part decides what is compared with which node; anti_entropy.h compares, and progress.h knows
// what was compared. A comparison begins under the ring of this node. Nodes that do not know that
// ring, or are in no list in force of it, do not answer. So a comparison copies everything that the
// other node acknowledged under older rings. When the partition's lists change, counting starts
// over; data that was copied stays.
//
// Shape:   one partner at a time for each partition; a failed comparison pauses for a while
// Threads: event loop only
// Errors:  storage; the read or write is tried again later
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "daemon/node/comparison/progress.h"
#include "daemon/node/local/local_stores.h"
#include "daemon/node/moves/awaited_commit.h"
#include "daemon/node/moves/new_owners.h"
#include "daemon/node/runtime/background_part.h"
#include "daemon/node/runtime/failure_detector.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class Transfer final : public BackgroundPart {
  public:
    Transfer(NodeRuntime& runtime, LocalStores& stores, FailureDetector& failure_detector,
             Progress& progress)
        : runtime_(runtime),
          stores_(stores),
          failure_detector_(failure_detector),
          progress_(progress),
          new_owners_(runtime, failure_detector),
          seal_(runtime.outbox),
          drop_(runtime.outbox),
          release_(runtime.outbox) {}

    /// The lists of owners may have changed. Call it at start too.
    void on_ring() override;
    void on_new_ring() override { new_owners_.on_new_ring(); }
    /// The sender has this node's ring.
    void on(const NodeId& from, const wire::CopiesMade& message);
    /// The registers of a partition were written anew by all lists in force, the newest of which
    /// has this version (daemon/node/moves/register_copies.h).
    void on_registers(std::uint16_t partition, std::uint64_t version);
    /// This node's own copy of a partition was rebuilt, and may count again.
    void on_rebuilt() { follow_gains(); }
    /// The commit of the present step failed: what was copied in it is gone.
    void rolled_back() override;

    /// Returns what to compare next; none if nothing is left or no partner answers.
    [[nodiscard]] std::optional<Turn> next();
    /// Returns the earliest time at which next() may return something.
    [[nodiscard]] Instant ready_at() const;
    /// A comparison of the partition is complete.
    void compared(std::uint16_t partition);
    /// A comparison was abandoned, or the partner was rebuilding its copy.
    void failed(const Turn& turn);
    /// Returns whether the partition is being handed over.
    [[nodiscard]] bool leaves(std::uint16_t partition) const { return leaves_.contains(partition); }

    void tick() override;
    [[nodiscard]] Instant wake_at() const override;
    /// Returns the partitions that became complete here since the last call. They are committed,
    /// and a ring that says so is saved only when they are synced (daemon/node/round.h).
    [[nodiscard]] std::set<std::uint16_t> take_complete();
    /// Returns the partitions, since the last call, whose older lists have ended before this node
    /// had a copy: it owns a partition that it does not have.
    [[nodiscard]] std::set<std::uint16_t> take_lacking() { return std::exchange(lacking_, {}); }
    /// Returns whether this node has no copy of the partition, or is still making its first.
    [[nodiscard]] bool lacks(std::uint16_t partition) const;
    /// Returns whether this node holds no data that it does not serve. What the present commit
    /// drops still counts, because it comes back if the commit fails.
    [[nodiscard]] bool has_left() const;
    /// Takes in each step whether this node has left the ring and holds nothing, hints included.
    /// Returns true once that state is committed: a failed commit would bring back what was
    /// delivered last, and no node would accept it any more.
    [[nodiscard]] bool is_emptied(bool holds_nothing);

    [[nodiscard]] bool is_copying() const;
    [[nodiscard]] std::size_t gaining() const { return gains_.size(); }
    [[nodiscard]] std::size_t leaving() const { return leaves_.size(); }

  private:
    /// How far a gained partition is. Nothing relies on it before it is committed.
    enum class Stage : std::uint8_t {
        copying,
        copied,  ///< everything necessary is merged
        sealed,  ///< in the commit of `seal_`
        committed,
        reported,
    };
    struct Gain {
        std::uint64_t base = 0;     ///< ring version of the oldest list in force
        std::uint64_t version = 0;  ///< ring version of the newest list
        Progress::Mark mark = 0;    ///< only comparisons that began after it count
        NodeId failed;              ///< the owner with which a comparison failed last
        Instant rests_until;
        bool comes = true;  ///< this node has no earlier copy that counts
        Stage stage = Stage::copying;
        bool is_urgent = false;  ///< a copy is missing, so it goes before those that only move
    };
    struct Leave {
        Instant since;              ///< when it dropped out of the last list in force
        Instant failed;             ///< when a comparison failed last
        std::uint64_t version = 0;  ///< ring version of the list that it is handed over to
        Progress::Mark mark = 0;    ///< only comparisons that began after it count
        Instant rests_until;
    };
    /// What is known about the partitions that have records here.
    enum class Inventory : std::uint8_t {
        /// No ring was followed yet. Any partition may have records, and none counts as lacking.
        starting,
        /// Each partition with records is in `served_` or in `leaves_`.
        current,
        /// A commit or a read has failed. All partitions are checked again in the next step.
        stale,
    };
    enum class Reporting : std::uint8_t {
        active,
        /// This node's data may be out of date (copy_state.h), so no gain becomes complete.
        suspended,
    };
    /// What next() has found last. Only a running handover counts as a move for the throttle.
    enum class Handover : std::uint8_t {
        stalled,  ///< nothing leaves, or no owner is there to take it
        running,
    };

    static void advance(Gain& gain, Stage next);
    /// Makes the inventory current; returns the partitions that have to be checked for records.
    [[nodiscard]] std::set<std::uint16_t> renew_inventory();
    void invalidate_inventory() { inventory_ = Inventory::stale; }
    void suspend_reporting();
    void resume_reporting();
    void follow_handover(const std::optional<Turn>& next);
    void on_seal_done();

    void follow_gains();
    void follow_leaves();
    void find_lacking(const std::map<std::uint16_t, Gain>& before);
    void look_if_copied(std::uint16_t partition, Gain& gain);
    [[nodiscard]] bool lacks_a_copy(std::uint16_t partition) const;
    [[nodiscard]] bool has_records(std::uint16_t partition);
    [[nodiscard]] bool is_enough(std::uint16_t partition, const Gain& gain) const;
    [[nodiscard]] std::vector<NodeId> sources(std::uint16_t partition, const Gain& gain) const;
    [[nodiscard]] std::vector<NodeId> takers(std::uint16_t partition, const Leave& leave) const;
    [[nodiscard]] std::optional<Turn> next_gain(bool is_urgent);
    [[nodiscard]] std::optional<Turn> next_leave();
    [[nodiscard]] bool has_gone() const;
    [[nodiscard]] bool is_confirmed(std::uint16_t partition, const Leave& leave) const;
    void drop_confirmed();
    void seal();
    [[nodiscard]] bool put_down();

    NodeRuntime& runtime_;
    LocalStores& stores_;
    FailureDetector& failure_detector_;
    Progress& progress_;
    NewOwners new_owners_;
    std::map<std::uint16_t, Gain> gains_;
    std::map<std::uint16_t, std::uint64_t> registers_;  ///< versions that on_registers() told
    std::map<std::uint16_t, Leave> leaves_;
    std::set<std::uint16_t> served_;  ///< when on_ring() was last called
    std::uint16_t gain_at_ = 0;       ///< the partition that is tried first
    bool has_urgent_gain_ = false;
    std::set<std::uint16_t> lacking_;
    std::vector<std::uint16_t> unreported_;  ///< have reached `committed` since take_complete()
    Instant seal_at_ = Instant::max();
    Instant commits_rest_until_;  ///< wakes no loop; gossip does that often enough

    Inventory inventory_ = Inventory::starting;
    Reporting reporting_ = Reporting::active;
    Handover handover_ = Handover::stalled;
    AwaitedCommit seal_;     ///< has the gains that are `sealed`
    AwaitedCommit drop_;     ///< drops the partitions that were handed over last
    AwaitedCommit release_;  ///< has the state of holding nothing
};

}  // namespace dynamo
