// Transfers move partitions between nodes after a ring change (paper section 4.9).
//
//     gain    an owner of the newest list ◄── compares with a transfer quorum of the owners of each
//             older list in force; all copied ──► on disk ──► noted in the ring: complete here
//     keep    an owner of an older list and of the newest: as a gain, and noted when the joining
//             owners are complete, or down: until then the older lists, which have it all, stay
//     leave   a node in no list in force ──► compares with every owner of the newest list, each of
//             which confirms what it is sent ──► dropped here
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
          progress_(progress) {}

    /// The lists of owners may have changed. Call it at start too.
    void on_ring() override;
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
    /// Returns the partitions that became complete here and are on disk since the last call.
    [[nodiscard]] std::set<std::uint16_t> take_complete();
    /// Returns the partitions, since the last call, whose older lists have ended before this node
    /// had a copy: it owns a partition that it does not have.
    [[nodiscard]] std::set<std::uint16_t> take_lacking() { return std::exchange(lacking_, {}); }
    /// Returns whether this node holds no data that it does not serve. What the present commit
    /// drops still counts, because it comes back if the commit fails.
    [[nodiscard]] bool has_left() const { return !looks_again_ && leaves_.empty() && !dropped_in_; }
    /// Takes in each step whether this node has left the ring and holds nothing, hints included,
    /// and syncs that state to disk. With buffered writes a power failure could bring back what was
    /// delivered last, and no node would accept it any more. Returns true once the state is on
    /// disk.
    [[nodiscard]] bool is_emptied(bool holds_nothing);

    [[nodiscard]] std::size_t gaining() const { return gains_.size(); }
    [[nodiscard]] std::size_t leaving() const { return leaves_.size(); }

  private:
    /// How far a gained partition is. Nothing relies on it before it is on disk.
    enum class Stage : std::uint8_t {
        copying,
        copied,  ///< everything necessary is merged
        sealed,  ///< on disk once commit `sealed_in_` succeeds
        on_disk,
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
    };
    struct Leave {
        Instant since;              ///< when it dropped out of the last list in force
        Instant failed;             ///< when a comparison failed last
        std::uint64_t version = 0;  ///< ring version of the list that it is handed over to
        Progress::Mark mark = 0;    ///< only comparisons that began after it count
        Instant rests_until;
    };
    static void advance(Gain& gain, Stage next);
    void follow_gains();
    void follow_leaves();
    void find_lacking(const std::map<std::uint16_t, Gain>& before);
    void look_if_copied(std::uint16_t partition, Gain& gain);
    /// Returns whether a joining owner is still copying what this node had before.
    [[nodiscard]] bool is_awaited(std::uint16_t partition) const;
    [[nodiscard]] bool is_down(const NodeId& node) const;
    [[nodiscard]] bool has_records(std::uint16_t partition);
    [[nodiscard]] bool is_enough(std::uint16_t partition, const Gain& gain) const;
    [[nodiscard]] std::vector<NodeId> sources(std::uint16_t partition, const Gain& gain) const;
    [[nodiscard]] std::vector<NodeId> takers(std::uint16_t partition, const Leave& leave) const;
    [[nodiscard]] std::optional<Turn> next_gain();
    [[nodiscard]] std::optional<Turn> next_leave();
    [[nodiscard]] bool has_gone() const;
    [[nodiscard]] bool is_confirmed(std::uint16_t partition, const Leave& leave) const;
    void drop_confirmed();
    void seal();
    [[nodiscard]] bool put_down();
    [[nodiscard]] bool is_done(std::optional<std::uint64_t> commit) const {
        return commit && runtime_.outbox.commits > *commit;
    }

    NodeRuntime& runtime_;
    LocalStores& stores_;
    FailureDetector& failure_detector_;
    Progress& progress_;
    std::map<std::uint16_t, Gain> gains_;
    std::map<std::uint16_t, std::uint64_t> registers_;  ///< versions that on_registers() told
    std::map<std::uint16_t, Leave> leaves_;
    std::set<std::uint16_t> served_;  ///< when on_ring() was last called
    bool looks_again_ = true;         ///< whether all partitions have to be checked for records
    std::uint16_t gain_at_ = 0;       ///< the partition that is tried first
    std::set<std::uint16_t> lacking_;
    bool began_ = false;         ///< on_ring() has been called
    bool was_in_doubt_ = false;  ///< whether its data may be out of date
    bool hands_over_ = false;    ///< a node is there to take what leaves
    bool reports_ = false;       ///< take_complete() may return something
    Instant seal_at_ = Instant::max();
    // Numbers of commits that may still fail: nothing relies on them before they are done.
    std::optional<std::uint64_t> sealed_in_;
    std::optional<std::uint64_t> dropped_in_;
    std::optional<std::uint64_t> emptied_in_;  ///< that synced the state of holding nothing
};

}  // namespace dynamo
