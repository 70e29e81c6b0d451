// The progress of comparisons: which copies this node has compared with which other nodes, and what
// that has shown.
//
// Anti-entropy, rebuilds, transfers, repair jobs and status requests all ask here. Each of them
// keeps only a mark: comparisons that began after it count.
//
//     began = begin() ──► the copies are compared ──► compared(partition, peer, began, …)
//     mark = job.mark ──► has_compared(partition, peer, mark)?
//
// An entry belongs to a partition that this node serves and another node that serves it too. It
// stays when the ring changes, unless one of the two nodes stops serving the partition.
//
// Threads: event loop only
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "daemon/node/runtime/runtime.h"

namespace dynamo {

/// Why copies are compared.
enum class Purpose : std::uint8_t {
    regular,
    gain,     ///< this node copies a partition after a ring change
    leave,    ///< this node hands a partition over
    job,      ///< an operator asked for it
    heal,     ///< the partition has lost a copy or hints (loss_keeper.h)
    rebuild,  ///< this node's copy is incomplete
};
/// A comparison that is to be made.
struct Turn {
    std::uint16_t partition = 0;
    NodeId partner;
    Purpose purpose = Purpose::regular;
    std::string job{};        ///< id of the job
    bool is_of_keys = false;  ///< it shows nothing about the whole partition (key_scope.h)

    [[nodiscard]] bool is_move() const {
        return purpose == Purpose::gain || purpose == Purpose::leave;
    }
    bool operator==(const Turn&) const = default;
};

class Progress {
  public:
    /// A position in the order in which comparisons began.
    using Mark = std::uint64_t;

    struct Entry {
        Mark compared = 0;  ///< start of the last complete comparison; 0: none in this process run
        Mark copied = 0;    ///< the same, with a node whose copy was complete
        Instant since;      ///< when the last complete one ended, or the pair became due
        std::uint64_t differences = 0;       ///< found by the last one
        std::optional<std::size_t> turns{};  ///< regular comparisons; they start at a random number
        Bytes resume{};                      ///< rows before this one are compared and merged
        Mark resumes = 0;                    ///< start of the comparison that got there
        WallMs as_of_ms = 0;  ///< cluster time of `copied`, also from an earlier run; 0: none
    };
    using Pair = std::pair<std::uint16_t, NodeId>;
    using Entries = std::map<Pair, Entry>;

    explicit Progress(NodeRuntime& runtime) : runtime_(runtime) {}

    /// Follows the ring of `runtime.routes`.
    void on_ring();
    /// The commit of the present step failed: comparisons that ended in it are not complete.
    void rolled_back();
    /// All data here was dropped: nothing is compared.
    void given_up();

    /// Returns the mark of a comparison that begins now.
    [[nodiscard]] Mark begin() { return ++last_; }
    /// Returns the mark after which comparisons are those that have not begun yet.
    [[nodiscard]] Mark mark() const { return last_; }
    /// A comparison is complete: this node has everything that the other one held when it began.
    /// `whole`: the other node's copy was complete.
    void compared(std::uint16_t partition, const NodeId& peer, Mark began, bool whole,
                  std::uint64_t differences);
    /// Call it after compared(), if the other copy was complete.
    void note_time(const Turn& turn, WallMs began_ms);
    /// How soon the times should be stored (stored_progress.h).
    enum class Unstored : std::uint8_t { nothing, routine, urgent };
    [[nodiscard]] Unstored unstored() const { return unstored_; }
    void note_stored() { unstored_ = Unstored::nothing; }
    /// The other node has confirmed everything that this node held.
    void handed_over(std::uint16_t partition, const NodeId& peer, Mark began);
    /// A comparison was abandoned; rows before `row` are compared.
    void abandoned(std::uint16_t partition, const NodeId& peer, Mark began, Bytes row);
    /// Returns where to begin: at the row that an abandoned comparison reached, if that one began
    /// after `mark`.
    [[nodiscard]] std::pair<Mark, Bytes> resume(std::uint16_t partition, const NodeId& peer,
                                                Mark mark);

    [[nodiscard]] bool has_compared(std::uint16_t partition, const NodeId& peer, Mark mark) const;
    /// Returns whether the other node's copy was also complete.
    [[nodiscard]] bool has_copied(std::uint16_t partition, const NodeId& peer, Mark mark) const;
    [[nodiscard]] bool has_handed_over(std::uint16_t partition, const NodeId& peer,
                                       Mark mark) const;
    /// Returns null for a pair that is not due.
    [[nodiscard]] Entry* find(std::uint16_t partition, const NodeId& peer);
    [[nodiscard]] const Entries& entries() const { return entries_; }

    void started(const Turn& turn);
    /// The comparison is not running any more, whatever its outcome.
    void ended(const Turn& turn);
    [[nodiscard]] const std::vector<Turn>& running() const { return running_; }
    /// Returns whether the whole partition is being compared, so that no other such turn may begin.
    [[nodiscard]] bool is_busy(std::uint16_t partition) const { return busy_.contains(partition); }

    /// Asks for a comparison before its regular turn.
    void want(std::uint16_t partition, const NodeId& peer) { wanted_.emplace(partition, peer); }
    [[nodiscard]] bool has_wanted() const;
    [[nodiscard]] std::optional<Turn> take_wanted();

  private:
    NodeRuntime& runtime_;
    Mark last_ = 0;
    Entries entries_;
    Unstored unstored_ = Unstored::nothing;
    std::vector<Turn> running_;
    std::set<std::uint16_t> busy_;
    std::set<Pair> wanted_;
    std::map<Pair, Mark> handed_over_;  ///< of partitions that this node does not serve any more
    Entries before_;                    ///< entries that commit `undoes_` changes, as they were
    std::uint64_t undoes_ = 0;
};

}  // namespace dynamo
