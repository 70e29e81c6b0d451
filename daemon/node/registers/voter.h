// Registers keep the keys that have one winner: of several clients that change such a key at once,
// one succeeds and the others are told. Locks and elections need that; ordinary keys are always
// writeable instead, and keep what several clients write as siblings (past paper section 4.4).
//
// Each owner of a key is a voter. A change takes two round trips to a majority of the owners, or
// one when the same coordinator made the last change (CASPaxos; coordination/register_operation.h):
//
//     promise(ballot) ──► accept nothing earlier ◄── the latest value that was accepted
//     accept(ballot, value) ──► stored ◄── a majority: chosen
//
//     notes "register/" partition row   promised, accepted, value      row: position, key
//     notes "register/" partition       the floor: the latest ballot and call of removed registers
//
// *Ring change.* While a partition moves, each step needs a majority of each list in force. The new
// list counts alone when one of its owners has written every register anew under the new ring
// version (register_move.h). So whatever a voter accepted under a version before the oldest list in
// force that names it is void: the node was an owner once, and has missed what came later.
//
// *Process run.* A voter accepts a value only from a coordinator that it has given its promise in
// the same run. So a promise that was lost with the storage binds nobody.
//
// *Restored disk.* The register of a deleted key is removed within seconds, and an owner that
// returns to a snapshot may have its old value again. The tombstone in the ordinary record stays
// until the fence number exposes such an owner. So that tombstone, at any owner, voids all older
// values of the register, and tombstone GC removes them with it (tests/models/restores.py).
//
// Promises and accepted values are synced to disk before they are answered, whatever the durability
// setting. What was chosen is also written to the ordinary record of the key, for listings, dumps
// and watchers; reads and changes of clients take no value from that record.
//
// Threads: event loop only
// Errors:  told by status: storage, full, not_ready
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>

#include "daemon/node/local/local_store.h"
#include "daemon/node/registers/gc.h"
#include "daemon/node/registers/move_limits.h"
#include "daemon/node/registers/unpublished.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

/// What a voter knows of a register.
struct Register {
    wire::RegisterBallot promised;
    wire::RegisterBallot accepted;
    wire::RegisterValue value;
};

/// What is left of a partition's removed registers. Fencing tokens rise because it does.
struct Floor {
    wire::RegisterBallot ballot;
    WallMs forgotten_ms = 0;  ///< as in wire::RegisterValue
    bool operator==(const Floor&) const = default;
    /// Rounds count by themselves: a ballot of a later ring version may have a lower one.
    [[nodiscard]] Floor joined(const Floor& other) const {
        const wire::RegisterBallot& later = ballot < other.ballot ? other.ballot : ballot;
        return {{later.version, std::max(ballot.round, other.ballot.round), later.run},
                std::max(forgotten_ms, other.forgotten_ms)};
    }
};

/// Returns whether the nodes for which `counts` is true are a majority of each list of owners in
/// force. If a list has lost its majority for good, all owners that are left must count.
[[nodiscard]] bool is_majority(const Routes& routes, std::uint16_t partition,
                               const std::function<bool(const NodeId&)>& counts);

/// Returns whether the sender knows the same lists in force.
[[nodiscard]] bool has_same_lists(const Routes& routes, const wire::RegisterRowsAsk& ask);

/// The round of a value that was written before its key became consistent.
inline constexpr std::uint64_t adopted_round = 1;

/// Returns false for none and for a tombstone.
[[nodiscard]] bool has_value(const wire::RegisterValue& value);

/// Returns whether the delete of this round has replaced the value.
[[nodiscard]] bool is_deleted_since(const wire::RegisterValue& value, std::uint64_t deleted_round);

/// After so many bytes of records, requests are served again.
inline constexpr std::size_t max_restored_bytes = 4u << 20;

class RegisterVoter {
  public:
    RegisterVoter(NodeRuntime& runtime, LocalStore& objects)
        : runtime_(runtime), objects_(objects), unpublished_(runtime, *this), gc_(runtime, *this) {}

    /// Decides as a voter. The caller has checked that it serves the partition, by the same ring.
    [[nodiscard]] wire::RegisterReply answer(const wire::RegisterAsk& ask);
    [[nodiscard]] wire::RegisterRowsReply rows(const wire::RegisterRowsAsk& ask);
    [[nodiscard]] MoveLimits& move_limits() { return move_limits_; }

    struct Page {
        std::vector<wire::RegisterRow> rows;  ///< also those with only a promise
        Bytes next;                           ///< empty at the end of the range
        std::size_t bytes = 0;
        bool has_damage = false;  ///< such rows are left out
    };
    /// The page ends with the row that reaches `max_bytes`.
    [[nodiscard]] Result<Page> read_page(std::uint16_t partition, const RowRange& range,
                                         std::size_t max_bytes);

    /// Another owner of a lost partition has this register.
    [[nodiscard]] Result<void> learn(std::uint16_t partition, const wire::RegisterRow& row);
    struct Restored {
        std::size_t bytes = 0;    ///< of the records that were read
        bool has_values = false;  ///< the partition has registers that are not deleted
    };
    /// Too few owners have kept the registers of a partition: takes the last values that were
    /// written to the ordinary records.
    [[nodiscard]] Result<Restored> restore(std::uint16_t partition);
    [[nodiscard]] Result<void> raise_floor(std::uint16_t partition, const Floor& floor);
    /// Returns the highest round of a removed register of this shard, as far as it can be read.
    [[nodiscard]] std::uint64_t highest_floor_round();
    void rolled_back() { caught_up_.clear(); }

    [[nodiscard]] UnpublishedRegisters& unpublished() { return unpublished_; }
    /// Returns false if the ordinary record here shows something else than the register does.
    [[nodiscard]] bool is_published(const Bytes& key);
    [[nodiscard]] bool is_published(const Bytes& key, const wire::RegisterValue& value);
    /// Returns when the value expires that this node has accepted; 0 if it does not.
    [[nodiscard]] WallMs value_end(const Bytes& key);

    [[nodiscard]] RegisterGc& gc() { return gc_; }
    /// Drops the key's row if it has only a promise. Returns whether a row without a value is left.
    [[nodiscard]] Result<bool> collect(const Bytes& key);
    /// Drops a value that the tombstone in the ordinary record has replaced. Call it before that
    /// tombstone is removed.
    [[nodiscard]] Result<void> drop_if_deleted(const RecordLocation& slot);

  private:
    [[nodiscard]] bool may_vote(std::uint16_t partition) const;
    /// Repair brings a node the records that it has missed, but not their registers. That counts
    /// once a majority is lost. Returns false if the node has to be asked again.
    [[nodiscard]] bool catch_up(std::uint16_t partition);
    /// Returns the register; one without a value if nothing is stored, or what is stored is void.
    [[nodiscard]] Result<Register> read(std::uint16_t partition, BytesView row);
    /// Returns the version of the ring from which on what is stored here counts.
    [[nodiscard]] std::uint64_t first_version(std::uint16_t partition) const;
    [[nodiscard]] Result<Register> decode(std::uint16_t partition, BytesView row, BytesView stored);
    [[nodiscard]] Result<Floor> floor(std::uint16_t partition);
    [[nodiscard]] Result<void> store_floor(std::uint16_t partition, const Floor& floor);
    /// Returns the floor's `forgotten_ms`, after it was lowered if it is from the future.
    [[nodiscard]] WallMs lower_mark(std::uint16_t partition, const Floor& floor);
    [[nodiscard]] Result<void> store(std::uint16_t partition, BytesView row,
                                     const Register& changed);
    [[nodiscard]] Result<bool> decide(const wire::RegisterAsk& ask, const RecordLocation& slot,
                                      Register& held);
    /// Forgets a register whose tombstone all owners hold.
    [[nodiscard]] Result<void> remove(const RecordLocation& slot, const Register& held);
    [[nodiscard]] Result<void> erase(const RecordLocation& slot, const Floor& floor);
    [[nodiscard]] Result<void> store_chosen(const wire::RegisterRowsAsk& ask);

    /// Returns what a register begins with: the value of an ordinary key that was written before
    /// keys with its prefix had one winner. All owners with the same record return the same.
    [[nodiscard]] Register adopted(const RecordLocation& slot);
    [[nodiscard]] std::uint64_t deleted_round(const RecordLocation& slot);

    NodeRuntime& runtime_;
    MoveLimits move_limits_{runtime_};
    LocalStore& objects_;
    UnpublishedRegisters unpublished_;
    RegisterGc gc_;
    std::map<std::uint16_t, std::uint64_t> caught_up_;  ///< by which version of the ring
    std::uint64_t highest_floor_round_ = 0;
    bool has_read_floors_ = false;
    Instant caught_up_at_;
    std::size_t caught_up_bytes_ = 0;  ///< at that instant
};

}  // namespace dynamo
