// The local store holds the objects of a shard's partitions, and the hints that it keeps for
// other nodes. Both are merged and written in the same way (paper sections 4.4, 4.6).
//
//     table objects/P   row = 8 bytes of position + key
//     table hints       row = 16 bytes of the owner's id + 8 bytes of position + key
//
// A fallback's hint for an owner is a record like any other, in its own table, under the owner's
// id. If no node can reach any owner, a fallback also writes new versions there.
//
// Threads: event loop only
// Errors:  storage, storage_full, corrupt: passed on, never read as "absent"
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "daemon/node/expiry/expiry_timers.h"
#include "daemon/node/index/key_index.h"
#include "daemon/node/local/change_feed.h"
#include "daemon/node/local/lost_registers.h"
#include "daemon/node/local/record.h"
#include "daemon/node/local/reducible.h"
#include "daemon/node/local/reserved_dots.h"
#include "daemon/node/local/state_digests.h"
#include "daemon/node/local/trees.h"
#include "daemon/node/runtime/runtime.h"
#include "libdynamo/base/hash.h"

namespace dynamo {

/// The note of each member that it has storage. Without it, the storage was lost.
inline constexpr std::string_view formed_row = "formed";

/// Where a record is stored: in the main table of its partition, or among the hints for an owner.
struct RecordLocation {
    std::uint16_t partition = 0;
    NodeId hint_for;  ///< none: the main table
    Bytes row;        ///< 8 bytes of position, then the key

    [[nodiscard]] static RecordLocation of(const Routes& routes, BytesView key,
                                           const NodeId& hint_for = {});
    /// The same with a known position: hashing the key costs as much as everything else.
    [[nodiscard]] static RecordLocation of(const Routes& routes, const Position& position,
                                           BytesView key, const NodeId& hint_for = {});
    [[nodiscard]] Table table() const;
    [[nodiscard]] Bytes storage_key() const;
    [[nodiscard]] BytesView key() const { return BytesView(row).substr(position_bytes); }
};

class LocalStore {
  public:
    explicit LocalStore(NodeRuntime& runtime);

    /// Returns the record; an empty one if nothing is stored. corrupt if it is damaged. Valid until
    /// the next call of another function that reads or changes a record.
    [[nodiscard]] Result<const Record*> read(const RecordLocation& slot);
    /// Returns the object's canonical encoding; empty if nothing is stored. corrupt if the record
    /// is damaged or partial: it may lack versions that were stored here.
    [[nodiscard]] Result<Bytes> read_bytes(const RecordLocation& slot);
    [[nodiscard]] Result<StoredState> read_state(const RecordLocation& slot);

    /// Merges a state that another node sent. A damaged record is replaced by a partial one.
    /// Returns true if something changed; busy if the state is too old
    /// (daemon/node/runtime/fence.h). `encoded` is the object's canonical encoding, as messages and
    /// records hold it; `stamp` is the fence number at which the state was read.
    [[nodiscard]] Result<bool> merge_in(const RecordLocation& slot, const Object& object,
                                        BytesView encoded, std::uint64_t stamp);

    /// The same for a row that has no record, without looking it up (daemon/node/runs/gaps.h).
    [[nodiscard]] Result<bool> append(const RecordLocation& slot, const Object& object,
                                      BytesView encoded, std::uint64_t stamp);

    /// Merges a state that a client sent. object_full if the record grows beyond the limits for
    /// merges; refused if one dot has different values here and in the state.
    [[nodiscard]] Result<bool> merge_given(const RecordLocation& slot, const Object& object,
                                           BytesView encoded, std::uint64_t stamp);

    /// Handles a client's claim that it has seen these writes. If this node has not made all of
    /// them yet, it continues with a new actor, because the claim would hide its next writes.
    /// Writes that are already hidden are written again.
    [[nodiscard]] Result<void> heed(const RecordLocation& slot, const Clock& claimed);

    struct Written {
        Object object;  ///< as stored
        Bytes encoded;
        Dot dot;  ///< of this write
    };
    /// Assigns a dot to `sibling`, supersedes what `context` covers, and stores the result. A
    /// subtotal is added to this node's last one, and supersedes only that. With last write wins
    /// the sibling supersedes everything that is stored here, and gets a newer time.
    /// `calls` are those of the context. object_full if the record grows beyond the limits of the
    /// options.
    [[nodiscard]] Result<Written> write(const RecordLocation& slot, const Clock& context,
                                        Sibling sibling, const RecentCalls& calls = {});

    /// Returns the dot of this node's next write of `record`, and reserves it. The caller has to
    /// release it.
    [[nodiscard]] Dot reserve_dot(const RecordLocation& slot, const Record& record);
    [[nodiscard]] ReservedDots& reserved() { return reserved_; }
    /// Merges the state that has the reserved dot. It is never too old: until the dot is released,
    /// the record keeps its tombstones.
    [[nodiscard]] Result<bool> store_reserved(const RecordLocation& slot, const Object& object,
                                              BytesView encoded);

    /// Removes tombstones, versions that have ended by `ended_by`, and clock entries that no record
    /// needs any more. The record keeps only what reduced() leaves, and only if its object's digest
    /// is still `expected`; returns whether it was.
    [[nodiscard]] Result<bool> reduce(const RecordLocation& slot, const Digest& expected,
                                      WallMs ended_by);
    /// Returns the latest beginning of a call whose record this run has removed as a whole.
    [[nodiscard]] WallMs purged_calls_ms() const;
    [[nodiscard]] const Reducible& reducible() const { return reducible_; }
    struct Swept {
        WallMs next_end = 0;  ///< when the record needs the next sweep; 0: never
        std::size_t bytes_read = 0;
    };
    /// Drops what has expired by that time from a record or a hint (daemon/node/expiry/expired.h).
    [[nodiscard]] Result<Swept> drop_expired(const RecordLocation& slot, WallMs by);
    /// Returns the consistent keys from whose records that, or reduce(), has removed an expired
    /// value. Their registers hold it too.
    [[nodiscard]] std::vector<Bytes> take_expired_registers() {
        return std::exchange(expired_registers_, {});
    }
    /// Each record and hint has one that is no later than its first expiry, unless it is missing.
    [[nodiscard]] ExpiryTimers& timers() { return timers_; }
    /// Returns whether compact() would change a counter that this run has added to.
    [[nodiscard]] bool may_compact(const Record& record) const;
    /// Sums the subtotals of this node's earlier runs. The record must have what all owners have.
    [[nodiscard]] Result<void> compact(const RecordLocation& slot);

    /// Removes all objects and hints, in the present transaction.
    [[nodiscard]] Result<void> drop_all();
    /// Removes the objects of a partition, in the present transaction.
    [[nodiscard]] Result<void> drop_partition(std::uint16_t partition);

    /// Merges what enough other owners hold into a damaged or partial record, which is then
    /// complete.
    [[nodiscard]] Result<void> repair(const RecordLocation& slot, const Object& object);
    /// The partition was salvaged: notes its damaged records, and makes again what is derived from
    /// its records. Reads all of them.
    [[nodiscard]] Result<void> review(std::uint16_t partition);
    /// Notes that a record of the main tables is damaged or partial and needs repair.
    void note_damage(const RecordLocation& slot);

    /// Returns the records noted since the last call. If there were very many, some are missing;
    /// they are found again.
    [[nodiscard]] std::vector<RecordLocation> take_damaged();
    [[nodiscard]] bool has_damage_noted() const { return !damaged_.empty(); }

    /// A record that is too large to be replicated, until it changes.
    struct Oversized {
        RecordLocation slot;
        NodeId refused_by;  ///< a member of an older release; none: a merge here has failed
    };
    /// Returns NodeRuntime::accepts() for this record, and notes a refusal.
    [[nodiscard]] bool can_send(const NodeId& member, const RecordLocation& slot,
                                std::size_t object_bytes);
    /// Returns some of them, by storage key. Others are noted when they fail again.
    [[nodiscard]] const std::map<Bytes, Oversized>& oversized() const { return oversized_; }

    /// Erases a hint if its record still has the digest `expected`; returns whether it had.
    [[nodiscard]] Result<bool> erase_hint(const RecordLocation& slot, const Digest& expected);

    /// Return the number of hints held, for all owners and for one.
    [[nodiscard]] std::uint64_t hints_held() const;
    [[nodiscard]] std::uint64_t hints_held_for(const NodeId& owner) const;
    /// Returns the owners with hints here, ascending.
    [[nodiscard]] std::vector<NodeId> hint_owners() const;
    /// Visits the hints for `owner` as Storage::scan() does; rows are as in RecordLocation.
    using VisitRow = std::function<bool(BytesView row, BytesView record_bytes)>;
    [[nodiscard]] Result<void> scan_hints(const NodeId& owner, BytesView first_row,
                                          BytesView end_row, const VisitRow& visit);
    /// Visits the rows of a partition's main table in the same way.
    [[nodiscard]] Result<void> scan_objects(std::uint16_t partition, BytesView first_row,
                                            BytesView end_row, const VisitRow& visit);

    /// Returns what this node knows of a key; `own` is the key's location in the main table. An
    /// owner returns its own copy. Other nodes return what they keep for the owners or have not
    /// handed over yet. The result is empty if nothing is stored.
    [[nodiscard]] Result<StoredState> state_of(const RecordLocation& own);

    /// Returns whether power loss would leave what state_of() returns.
    [[nodiscard]] bool is_durable(const RecordLocation& own) const;
    /// The same for all records of the partition.
    [[nodiscard]] bool is_durable(std::uint16_t partition) const;

    /// Returns the digest of what state_of() has just returned.
    [[nodiscard]] Digest digest_of(const RecordLocation& own, BytesView state);
    /// Returns whether state_of() would return a state with this digest, as messages carry it.
    /// False if only reading it could tell: the digests of large states are remembered.
    [[nodiscard]] bool holds_state(const RecordLocation& own, BytesView expected) const;
    /// Forgets what was read and stored, because a failed commit may have undone it.
    void forget_seen() {
        digests_.forget_all();
        seen_.is_current = false;
    }

    /// Returns whether any object or hint is stored here.
    [[nodiscard]] Result<bool> holds_data();

    /// Counts the stored hints; called at start and after a rollback. If it fails it has to be
    /// called again, because hints that are not counted are not delivered.
    [[nodiscard]] Result<void> count_hints();
    [[nodiscard]] bool hints_counted() const { return hints_counted_; }

    /// A client has changed the key. Costs nothing while no client watches.
    void note_change(BytesView key) {
        if (runtime_.is_watched) changes_.push_back({Bytes(key), false});
    }
    /// Returns what is to be added to the feed of changes.
    [[nodiscard]] std::vector<KeyChange> take_changes() { return std::exchange(changes_, {}); }
    [[nodiscard]] bool has_key_changes() const { return !changes_.empty(); }

    /// The Merkle trees of the main tables. They are updated with every change of a record.
    [[nodiscard]] Trees& trees() { return trees_; }
    [[nodiscard]] const Trees& trees() const { return trees_; }
    [[nodiscard]] KeyIndex& index() { return index_; }
    [[nodiscard]] const KeyIndex& index() const { return index_; }

    /// Returns whether this node's copy of the partition may be used like that. Any read of storage
    /// may meet damage, so ask again before taking a row that was not found for absent.
    [[nodiscard]] bool may(CopyUse use, std::uint16_t partition) const {
        return allows(use == CopyUse::vote ? registers_state(partition) : records_state(partition),
                      use);
    }
    /// Returns whether its records or its registers are incomplete. Either may end as a loss.
    [[nodiscard]] bool is_rebuilding(std::uint16_t partition) const {
        return !allows(records_state(partition), CopyUse::answer) ||
               !allows(registers_state(partition), CopyUse::answer);
    }
    [[nodiscard]] LostRegisters& lost_registers() { return lost_registers_; }
    [[nodiscard]] Storage& storage() const { return runtime_.storage; }

  private:
    [[nodiscard]] CopyState records_state(std::uint16_t partition) const;
    [[nodiscard]] CopyState registers_state(std::uint16_t partition) const;

    struct Changing {
        Record record;
        bool is_new = false;     ///< no row was there
        bool reducible = false;  ///< it may be among those that Reducible notes
        Bytes before;            ///< the row as it was
        WallMs timer = 0;        ///< it has one that is no later; 0: unknown
        bool is_appended = false;
    };
    /// `bytes`: the row; empty if there is none. An error leaves `record` as it was.
    [[nodiscard]] Result<void> read_into(const RecordLocation& slot, Bytes& bytes, Record& record);
    [[nodiscard]] bool is_stored(const RecordLocation& slot, BytesView bytes);
    /// Returns whether `claimed` has more writes of the record's present actor than were ever made.
    [[nodiscard]] bool is_invented(const RecordLocation& slot, const Record& record,
                                   const Clock& claimed);

    [[nodiscard]] Result<void> check_stamp(std::uint64_t stamp);
    void note_catching_up(const RecordLocation& slot, const Object& object);
    [[nodiscard]] Result<bool> merge_into(const RecordLocation& slot, Changing& changing,
                                          const Object& object, BytesView encoded);
    /// Gives the record's next write a new actor, which no client can have named.
    void give_up_actor(Record& record);
    void write_again(Record& record, const Object& other);
    [[nodiscard]] std::optional<Actor> live_actor(const Record& record) const;
    /// Returns the dot of this node's next write of the record.
    [[nodiscard]] Dot next_dot(Record& record);
    /// Returns the record to change; a damaged one is replaced by a partial one.
    [[nodiscard]] Result<Changing> read_to_change(const RecordLocation& slot);
    [[nodiscard]] Result<void> store(const RecordLocation& slot, const Changing& changing,
                                     BytesView encoded);
    [[nodiscard]] Result<void> erase(const RecordLocation& slot, const Changing& changing);
    void note_oversized(const RecordLocation& slot, const NodeId& refused_by);
    void forget_oversized(const RecordLocation& slot);
    /// Called after a change of a main record: a value that it has replaced leaves the hints too.
    void shrink_hints(const RecordLocation& slot, const Changing& changing, BytesView encoded);
    [[nodiscard]] Result<void> note_reducible(const RecordLocation& slot, const Changing& changing);

    /// The record that was read last. A put reads it first, and then needs it to change it. In a
    /// later step its bytes are read and compared: they may have been damaged.
    struct Seen {
        NodeId hint_for;
        Bytes row;
        Bytes bytes;
        Record record;
        Instant at;               ///< the step in which it was read
        bool is_current = false;  ///< it is complete, and was not changed since
    };

    NodeRuntime& runtime_;
    Seen seen_;
    std::map<NodeId, std::uint64_t> hints_;  ///< held, by owner
    bool hints_counted_ = false;
    LostRegisters lost_registers_;
    std::map<Bytes, RecordLocation> damaged_;  ///< by row
    std::map<Bytes, Oversized> oversized_;
    Trees trees_;
    KeyIndex index_;
    ReservedDots reserved_;
    Reducible reducible_;
    ExpiryTimers timers_;
    StateDigests digests_;
    std::vector<KeyChange> changes_;
    std::vector<Bytes> expired_registers_;
    WallMs purged_calls_ms_ = 0;
    Instant purged_at_;
};

}  // namespace dynamo
