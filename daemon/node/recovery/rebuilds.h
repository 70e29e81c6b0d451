// Rebuilds partitions whose stored copy is incomplete, from the other owners' copies.
//
// A partition is *rebuilding* if its stored copy was lost (a wiped shard under an existing
// identity, or rows on a damaged page), or did not arrive before the older preference lists ended.
// It accepts writes, but answers no reads. It is complete after comparisons with enough other
// owners (learn.h) that are not rebuilding themselves, or with all other owners, because then there
// is no node left to copy from; the partition then counts as lost (daemon/node/runtime/losses.h).
// Storage notes which partitions are rebuilding, so that this continues after a restart.
//
// A ring is saved before the node follows it. After a crash in between, the next start could not
// tell which of its partitions had arrived. So they are noted ahead of such a ring:
//
//     notes "copies"   u64 fingerprint of the ring in force, u8 whether another line replaces it,
//                      the set of partitions that have a copy here
//
// Threads: event loop only
// Errors:  storage; notes that cannot be read or written are tried again
#pragma once

#include <map>
#include <optional>
#include <set>

#include "daemon/node/comparison/progress.h"
#include "daemon/node/local/local_stores.h"
#include "daemon/node/moves/transfer.h"
#include "daemon/node/recovery/learn.h"
#include "daemon/node/runtime/failure_detector.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

/// Whether the ring was known when the process started, or was adopted in the present step.
enum class RingAdoption : std::uint8_t { at_start, just_now };

/// What the ring that is being saved may do to the copies here.
enum class RingAhead : std::uint8_t { nothing, ends_lists, replaces_line };

class Rebuilds {
  public:
    Rebuilds(NodeRuntime& runtime, LocalStores& stores, FailureDetector& failure_detector,
             Progress& progress, Transfer& transfer)
        : runtime_(runtime),
          stores_(stores),
          failure_detector_(failure_detector),
          progress_(progress),
          transfer_(transfer) {}

    /// Follows the ring of `runtime.routes`; rebuilds start over. At start it reads the notes. A
    /// member without notes has lost its storage, because a node notes its storage before it
    /// saves its first ring.
    [[nodiscard]] Result<void> on_ring(RingAdoption came);
    /// The ring is the same, but other preference lists are in force.
    void on_lists();
    /// Call it in the step that asks for the save of a ring, and in the one that has followed it.
    void on_ring_ahead(RingAhead ahead);
    /// This node owns these partitions but lacks data of them.
    [[nodiscard]] Result<void> begin(const std::set<std::uint16_t>& partitions, OwnCopy own);
    /// The commit of the present step failed: returns to what storage notes.
    void rolled_back();
    /// All data here was dropped: rebuilds all partitions.
    [[nodiscard]] Result<void> given_up();
    /// A comparison of the partition is complete.
    void compared(std::uint16_t partition);
    /// A comparison of the partition was abandoned: others come first.
    void put_off(std::uint16_t partition) { next_ = static_cast<std::uint16_t>(partition + 1); }

    [[nodiscard]] bool empty() const { return rebuilds_.empty(); }

    /// Returns the mark after which comparisons of the partition count; none if it is complete.
    [[nodiscard]] std::optional<Progress::Mark> mark(std::uint16_t partition) const;
    /// Returns what to compare next; none if no owner answers.
    [[nodiscard]] std::optional<Turn> next();
    /// Returns whether storage could not be read when the ring changed: nothing is known about the
    /// copies here, and none of them answers a read.
    [[nodiscard]] bool notes_unread() const { return notes_unread_; }

    /// Tries again to read or write the notes; returns true if they have just been read.
    [[nodiscard]] bool tick();
    [[nodiscard]] Instant wake_at() const {
        const bool is_due = notes_due_ || stores_.has_unnoted_registers();
        return is_due || notes_unread_ ? notes_at_ : Instant::max();
    }

  private:
    struct Rebuild {
        OwnCopy own = OwnCopy::lost;
        Progress::Mark mark = 0;  ///< only comparisons that began after it count
        std::uint64_t base = 0;   ///< ring version of the oldest list in force at that time
        std::size_t attempts = 0;
    };
    [[nodiscard]] Result<void> read_notes();
    [[nodiscard]] Result<void> write_notes();
    /// Returns whether another line of rings has replaced the one that the copies belong to.
    [[nodiscard]] Result<bool> read_copies();
    [[nodiscard]] Result<void> write_copies();
    void wait_for_notes();
    void lose_registers_and_hints();
    void lose_all();
    void add(std::uint16_t partition, OwnCopy own);
    void start_over(Rebuild& rebuild) const;
    /// Ends rebuilds that are done or not needed any more; returns whether there were any.
    [[nodiscard]] bool end_rebuilds();
    [[nodiscard]] bool is_rebuilt(std::uint16_t partition, const Rebuild& rebuild) const;
    void close_to_reads();
    void tell() const;
    void tell_if_lost(std::uint16_t partition, const Rebuild& rebuild) const;

    NodeRuntime& runtime_;
    LocalStores& stores_;
    FailureDetector& failure_detector_;
    Progress& progress_;
    Transfer& transfer_;
    std::map<std::uint16_t, Rebuild> rebuilds_;
    std::uint16_t next_ = 0;  ///< the partition that is tried first
    bool is_new_ = false;     ///< the node has no ring yet, so it cannot have lost anything
    bool was_out_ = false;    ///< of the ring, when it was last followed
    RingAhead ahead_ = RingAhead::nothing;
    bool may_have_copies_note_ = false;
    std::optional<std::uint64_t> copies_noted_in_;  ///< the commit that changed that note last
    bool notes_unread_ = false;
    bool notes_due_ = false;  ///< the notes in storage are outdated
    Instant notes_at_;        ///< when the notes are read or written again
};

}  // namespace dynamo
