// Which partitions may have lost acknowledged writes. Unknown is never absent: a key that is not
// found in such a partition is an error, until an operator accepts the loss.
//
//     notes "losses"   wire::LossTable
//
// Every member stores the table, so it outlives the owners and follows ring changes. Tables merge
// field by field, to the later time. A partition is lost while lost_ms > accepted_ms.
//
// libdynamo/loss/rule.h says which faults are a loss. Two faults count together unless the
// partition was *healed* in between (LossKeeper).
//
// Threads: changed in steps of the whole node only
// Errors:  those of storage; call rolled_back() after a failed commit
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "daemon/storage/storage.h"
#include "libdynamo/base/time.h"
#include "libdynamo/wire/loss_messages.h"

namespace dynamo {

class Losses {
  public:
    /// Returns when the loss was found; 0 if there is none, or it was accepted.
    [[nodiscard]] WallMs since(std::uint16_t partition) const;
    /// `heard_ms`: what another owner has reported of the partition.
    [[nodiscard]] bool is_lost(std::uint16_t partition, WallMs heard_ms = 0) const;
    [[nodiscard]] std::vector<wire::LostPartition> lost() const;
    /// Returns what is added to the fence number of a state that a client reads. Members that lose
    /// their storage count again from a lower number, so each loss has a distant range of its own.
    [[nodiscard]] std::uint64_t fence_offset(std::uint16_t partition) const;

    /// Too few owners have a whole copy. Returns false if the partition is lost already; accepting
    /// that earlier loss does not accept this one.
    bool lose(std::uint16_t partition, WallMs now);
    /// A fallback has lost hints. `member` is its place in the ring's list of nodes.
    void lose_hints(std::uint16_t partition, WallMs now, std::size_t member);
    /// An owner has lost records. Returns the time that is noted for it.
    WallMs lose_copy(std::uint16_t partition, WallMs now);
    /// A node that may have held hints was removed as lost at that time. These partitions have to
    /// be healed after it. That is not stored, and makes no loss together with another fault.
    void lose_member(const std::vector<std::uint16_t>& partitions, WallMs removed_ms);
    /// Returns when the partition last lost a copy or hints; 0 if it is healed.
    [[nodiscard]] WallMs unhealed_since(std::uint16_t partition) const;
    /// Returns how many partitions are not healed.
    [[nodiscard]] std::size_t unhealed() const;
    /// Accepts the loss, and none that is found later.
    void accept(const wire::LostPartition& loss, WallMs now);
    void merge(const wire::Loss& other);
    /// It is kept until the partition is healed, or a later loss of it is accepted.
    void add_restored(const wire::RestoredCopy& copy);
    [[nodiscard]] std::vector<wire::RestoredCopy> restored(std::uint16_t partition) const;
    /// Returns the partitions that have restored copies.
    [[nodiscard]] std::vector<std::uint16_t> with_restored() const;

    [[nodiscard]] wire::LossTable table() const;
    /// Is equal on members that know the same; 0 for an empty table.
    [[nodiscard]] std::uint64_t fingerprint();
    /// The same, whatever was healed.
    [[nodiscard]] std::uint64_t faults_fingerprint() const { return faults_; }
    /// Returns the same as table(), for a ring of so many partitions.
    [[nodiscard]] wire::LossGroups groups(std::uint16_t partitions) const;
    [[nodiscard]] std::size_t size() const { return size_; }

    /// Merges the stored table.
    [[nodiscard]] Result<void> read(Storage& storage);
    /// Writes the table in the present transaction, which is number `commit` (Outbox::commits).
    [[nodiscard]] Result<void> store(Storage& storage, std::uint64_t commit);
    [[nodiscard]] bool is_changed() const { return is_changed_; }
    /// Returns whether all of it was committed before the transaction of that number.
    [[nodiscard]] bool is_committed(std::uint64_t commit) const {
        return !is_changed_ && commit >= committed_from_;
    }
    /// The transaction of that number has failed.
    void rolled_back(std::uint64_t commit) { is_changed_ = !is_committed(commit); }
    [[nodiscard]] bool has_news() const { return !news_.empty(); }
    /// Returns the partitions that were lost or accepted since the last call.
    [[nodiscard]] std::vector<std::uint16_t> take_news();

  private:
    [[nodiscard]] wire::Loss find(std::uint16_t partition) const;
    [[nodiscard]] std::vector<wire::RestoredCopy> all_restored() const;
    void forget_restored(const wire::Loss& loss);

    std::map<std::uint16_t, std::map<Bytes, WallMs>> restored_;  ///< by partition and owner
    std::vector<wire::Loss> partitions_;  ///< by number, up to the last one with a history
    std::size_t size_ = 0;                ///< of those with a history
    std::size_t unhealed_ = 0;
    WallMs removed_ms_ = 0;                     ///< of lose_member()
    std::set<std::uint16_t> unhealed_removal_;  ///< its partitions that are not healed since
    std::uint64_t faults_ = 0;
    std::optional<std::uint64_t> fingerprint_;
    bool is_read_ = false;
    std::vector<std::uint16_t> news_;
    bool is_changed_ = false;
    std::uint64_t committed_from_ = 0;
};

/// Returns the error for a key that was not found in a lost partition.
[[nodiscard]] Error lost_key_error(std::uint16_t partition);

}  // namespace dynamo
