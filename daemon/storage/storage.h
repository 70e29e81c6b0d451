// Interface of a storage engine: ordered tables of rows, and one transaction at a time (paper
// section 5, pluggable).
//
// The event loop writes during a step and commits once for the whole step; after a crash, only
// changes are visible for which commit() returned. A read sees the present transaction's own
// writes.
//
// Shape:   a row is any bytes, at most 64 MiB; keys up to 2 KiB, ordered as unsigned bytes
// Threads: one owner at a time; an engine may have helper threads
// Errors:  `storage` (the engine failed), `storage_full` (no room), `corrupt` (a checksum did not
//          match), `too_large` (a row beyond its limits; nothing changed). An error never means
//          "not found". After a failed commit() everything since the last good one is undone. A
//          write that failed makes the commit() after it fail the same way, so half a transaction
//          is never kept. After a second failure in a row, or once broken() returns an error, the
//          caller ends the process; the next open recovers.
#pragma once

#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "dynamo/error.h"
#include "libdynamo/base/bytes.h"

namespace dynamo {

/// What a commit waits for. `sync`: the disk has it. `os`: the operating system has it (survives
/// kill -9, not power loss). `one`: as `os`, and a sync begins at once; a node with this setting
/// asks for that only as the coordinator of a write (paper section 6.1).
enum class Durability : std::uint8_t { sync, os, one };
[[nodiscard]] constexpr std::string_view name_of(Durability durability) {
    return durability == Durability::sync ? "sync" : durability == Durability::os ? "os" : "one";
}

/// A table of the store. Objects have one table per partition, so that one can be dropped as a
/// whole.
struct Table {
    enum class Kind : std::uint8_t { objects, hints, notes, reducible, trees, journal };
    Kind kind = Kind::objects;
    /// The partition of objects, or the number of a journal; otherwise 0.
    std::uint16_t partition = 0;
    auto operator<=>(const Table&) const = default;

    [[nodiscard]] static Table objects(std::uint16_t partition) {
        return {Kind::objects, partition};
    }
    [[nodiscard]] static Table hints() { return {Kind::hints, 0}; }
    /// Notes of the node about its own data: a few small rows.
    [[nodiscard]] static Table notes() { return {Kind::notes, 0}; }
    /// Which records have a tombstone, or a longer clock than they need.
    [[nodiscard]] static Table reducible() { return {Kind::reducible, 0}; }
    /// Merkle trees, where they match the records, and the index of keys.
    [[nodiscard]] static Table trees() { return {Kind::trees, 0}; }
    /// Changes that a buffer has not written to the other tables yet (buffer.h); `which` is 0 or 1.
    /// Its rows are put in the order of their keys, and only read before the first put.
    [[nodiscard]] static Table journal(std::uint16_t which) { return {Kind::journal, which}; }
};

/// Largest sizes of a row's key and value.
inline constexpr std::size_t max_row_key_bytes = 2048;
inline constexpr std::size_t max_row_value_bytes = 136u << 20;

/// Returns too_large when a row is beyond its limits; every engine calls it before a change.
[[nodiscard]] Result<void> check_row(BytesView key, BytesView value);

/// The log has rows of journals. This one ends when the store is closed with empty journals.
inline constexpr unsigned format_with_journals = 2;
/// Formats of a store that older releases do not read: records may have versions that end; notes
/// may have registers; other stores may hold a part of the partitions.
inline constexpr unsigned format_with_ends = 3;
inline constexpr unsigned format_with_registers = 4;
inline constexpr unsigned format_with_shards = 5;
/// Notes may say that rows are missing.
inline constexpr unsigned format_with_losses = 6;
/// The ring may have changed N, R or W, or have forced a removal.
inline constexpr unsigned format_with_replication = 7;
/// Registers may list the calls that have changed them.
inline constexpr unsigned format_with_calls = 8;
/// Records may name calls. This one can be undone, so it is added to the other format.
inline constexpr unsigned format_with_named_calls = 10;

/// An engine that meets damage in a table keeps the rows that verify. A record of which only the
/// key is left becomes a row that fails its checksum. In the same transaction it leaves a note,
/// which stays until the node erases it:
///
///     notes "salvaged/" u16 partition, u8 kind of table     u8 Salvage
inline constexpr BytesView salvaged_prefix = "salvaged/";
enum class Salvage : char {
    all_keys = '0',    ///< every key is there, but records may be damaged
    incomplete = '1',  ///< rows may be missing or outdated
};
[[nodiscard]] Bytes salvaged_key(Table table);
/// Returns the table of such a note; none if the key is not one.
[[nodiscard]] std::optional<Table> salvaged_table(BytesView key);

/// What one step of a scrub has read.
struct Scrubbed {
    std::uint64_t bytes = 0;
    std::uint64_t damaged_files = 0;  ///< they are repaired or salvaged
    Bytes next;                       ///< where the next step begins; empty: all was read
};

struct Usage {
    /// Size of its tables, including what is still to be written to them.
    std::uint64_t stored_bytes = 0;
    /// Free space on their disk, once everything has been written to them.
    std::uint64_t free_bytes = 0;
    std::uint64_t pending_bytes = 0;  ///< what is still to be written to them
    // Work besides requests, since the store was opened.
    std::uint64_t merged_rows = 0;  ///< written from a journal to their tables
    std::uint64_t checkpoints = 0;
    /// What a sync of the log takes now; 0 if there was none lately.
    std::chrono::microseconds sync_time{0};
    /// Of the free space, the engine needs so much to give the space of erased rows back.
    std::uint64_t reserved_bytes = 0;
    bool is_stopped = false;   ///< it takes neither writes nor deletes until it has room
    std::string trouble = {};  ///< what fails or stalls, for an operator; mostly empty
};

/// What an engine may do in its upkeep.
struct Upkeep {
    bool is_short = false;         ///< the disk is nearly full: a small gain is worth the work
    std::uint64_t least_free = 0;  ///< so many bytes stay free
};

/// Returns whether a scan up to `end` reaches the key.
[[nodiscard]] inline bool is_before_end(BytesView key, BytesView end) {
    return end.empty() || key < end;
}

class Storage {
  public:
    Storage() = default;
    Storage(const Storage&) = delete;
    Storage& operator=(const Storage&) = delete;
    virtual ~Storage() = default;

    [[nodiscard]] virtual Result<std::optional<Bytes>> get(Table table, BytesView key) = 0;
    /// A row whose key begins with this number, highest byte first, will soon be read: an engine
    /// that has it in memory may begin to load it into the processor's cache. `rest` is the rest
    /// of its key, or empty if that is not known.
    virtual void expect(Table /*table*/, std::uint64_t /*position*/, BytesView /*rest*/) {}
    /// All rows are named that are expected: an engine may now read those from its disk at the same
    /// time that would wait for it one after the other.
    virtual void read_expected() {}
    /// Whether reads have waited for the disk lately, so that it is worth naming more rows.
    [[nodiscard]] virtual bool waits_for_disk() const { return false; }
    [[nodiscard]] virtual Result<void> put(Table table, BytesView key, BytesView value) = 0;
    /// The same for one of many new rows that come in the order of their keys.
    [[nodiscard]] virtual Result<void> append(Table table, BytesView key, BytesView value) {
        return put(table, key, value);
    }
    /// Succeeds if the row does not exist.
    [[nodiscard]] virtual Result<void> erase(Table table, BytesView key) = 0;

    /// Visits the rows from `first` up to `end`, which is left out, in key order, until `visit`
    /// returns false. An empty `end` is the table's. Give the closest one: to find the next row,
    /// an engine may have to pass any number of erased ones.
    /// `visit` must not write. The views are valid until it returns.
    using Visit = std::function<bool(BytesView key, BytesView value)>;
    [[nodiscard]] virtual Result<void> scan(Table table, BytesView first, BytesView end,
                                            const Visit& visit) = 0;

    /// The same, the last row first; here an empty `end` leaves no row. An engine need not be quick
    /// at that with objects.
    [[nodiscard]] virtual Result<void> scan_reverse(Table table, BytesView first, BytesView end,
                                                    const Visit& visit);

    /// Removes every row of the table, in the present transaction.
    [[nodiscard]] virtual Result<void> drop(Table table) = 0;

    /// Makes everything since the last commit durable, as one transaction. Cheap when nothing was
    /// written, but with `sync` it still waits for what begin_sync() has begun.
    [[nodiscard]] virtual Result<void> commit(Durability durability) = 0;
    /// Has a helper thread sync all commits so far, and returns the number of the last one. A sync
    /// that fails ends the process.
    [[nodiscard]] virtual std::uint64_t begin_sync() { return 0; }
    /// Returns a number up to which the disk has all commits. Thread-safe.
    [[nodiscard]] virtual std::uint64_t synced() const { return 0; }
    /// The helper thread calls it when such a sync has ended. It replaces the one before, which is
    /// not running any more when this returns.
    virtual void call_after_sync(const std::function<void()>& /*call*/) {}
    /// Returns when the disk has all commits so far. `secures_notes`: their vital notes
    /// (row_rules.h) survive the loss of the log too. Thread-safe, and not for a loop to call.
    [[nodiscard]] virtual Result<void> make_durable(bool /*secures_notes*/) { return {}; }
    /// Whether writes come faster than the engine's own threads can order them. Then writers have
    /// to wait for syncs, whatever their durability, and the engine makes those slower.
    /// Thread-safe.
    [[nodiscard]] virtual bool is_behind() const { return false; }
    /// Whether writes that wait for the engine's threads fill the memory that it has for them. The
    /// caller should refuse new values until this ends, which it does by itself. Thread-safe.
    [[nodiscard]] virtual bool is_saturated() const { return false; }
    /// Whether anything was written since the last commit.
    [[nodiscard]] virtual bool has_changes() const = 0;
    /// Undoes everything since the last commit.
    virtual void rollback() = 0;

    [[nodiscard]] virtual Result<Usage> usage() = 0;

    /// Does a little of the work that can wait: writes changes to their tables, and gives space of
    /// erased rows back to the disk. Called between transactions; it may make one of its own.
    /// Returns whether there is more to do at once.
    [[nodiscard]] virtual Result<bool> tidy(const Upkeep& /*upkeep*/) { return false; }

    /// Begins to write all that was changed so far to the tables on the disk, so that it survives
    /// the loss of the log. tidy() does the work.
    virtual void flush() {}
    [[nodiscard]] virtual bool is_flushing() const { return false; }

    /// Reads the next few pages of the engine's files from the disk, past all caches, and repairs
    /// what is damaged. `first` is empty, or the `next` of the last step.
    [[nodiscard]] virtual Result<Scrubbed> scrub(BytesView /*first*/) { return Scrubbed{}; }
    /// Returns the notes of salvages, as the present transaction sees them. Any call may add one,
    /// so a row that was not found counts as absent only if its table is not incomplete afterwards.
    [[nodiscard]] virtual const std::map<Table, Salvage>& salvaged() const;
    [[nodiscard]] bool is_incomplete(Table table) const {
        const auto& all = salvaged();
        return !all.empty() && all.contains(table) && all.at(table) == Salvage::incomplete;
    }

    /// Called before each put of a row that earlier releases would misread or ignore. When it
    /// returns, those that do not know the format refuse to open the store.
    [[nodiscard]] virtual Result<void> lock_out_older_releases(unsigned /*format*/) { return {}; }

    /// Returns why the engine can no longer be used, whatever its calls still return; nothing while
    /// it works. `corrupt`: it met damage, which the next open may meet again.
    [[nodiscard]] virtual std::optional<Error> broken() const { return std::nullopt; }
};

}  // namespace dynamo
