// The storages of a node's shards. Each holds a range of partitions, with all rows about them:
// records, hints, registers, trees. The first one also holds the notes about the whole node.
//
// Shards commit by themselves, so a crash can keep a step's changes in some and lose them in
// others. That does no harm between keys. But the node's notes vouch for data: a partition is
// complete, no hint is left at this fence number. So a commit with such notes has an order:
//
//     the last shard ──sync──► ... ──sync──► the first shard, with the notes ──sync──► done
//
// It also counts a *seal* up in every shard. A shard whose seal does not fit the first one's is
// missing, or comes from another time. rejoin() then has its partitions rebuilt.
//
// The loop waits for such a commit. So what happens all the time is ordered by saves instead
// (daemon/node/runtime/saves.h), and its seal follows in later commits, of which none waits:
//
//     Seal::soon ──► the other shards count up ──they are synced──► the first shard counts up
//
//     notes "shard/" u8 number   u64 seal, u64 number of shards, u64 whether rows are being moved
//           "shard/fence" u8 number   the fence number (daemon/node/runtime/fence.h) at that seal
//
// A node with one shard has no such note. Rows are moved between shards before the node starts.
// Each is synced at its new place before it is erased at the old one, so after a crash the move can
// go on, to any number of shards.
//
// Threads: one owner at a time; not while shards take steps side by side
// Errors:  those of storage; corrupt if the shards do not belong together; refused if the first one
//          is whole by itself, and others are left over
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "daemon/storage/storage.h"

namespace dynamo {

/// Returns the shard that holds a row if there are so many `shards`.
[[nodiscard]] unsigned home_of(Table table, BytesView key, std::uint16_t partitions,
                               unsigned shards);

/// When a commit has the seals counted up.
enum class Seal : std::uint8_t { none, soon, now };

class ShardSet {
  public:
    explicit ShardSet(std::vector<Storage*> shards) : shards_(std::move(shards)) {}

    [[nodiscard]] const std::vector<Storage*>& shards() const { return shards_; }

    /// Reads the notes. There may be more storages than they name, if those hold nothing. Required
    /// before anything else, unless there is one shard and never were more.
    [[nodiscard]] Result<void> open(std::uint16_t partitions);
    /// Makes shards that open() has refused, or that were salvaged, one set again. Those that are
    /// behind count as incomplete, and the node as no newer than the oldest of them.
    [[nodiscard]] Result<void> rejoin(std::uint16_t partitions);

    /// Returns whether all rows are where they belong with so many shards.
    [[nodiscard]] bool is_divided_into(unsigned count) const {
        return note_.count == count && !note_.is_moving;
    }
    /// Returns whether a move has begun and not ended.
    [[nodiscard]] bool is_moving() const { return note_.is_moving; }
    /// Moves all rows to the first `count` storages.
    [[nodiscard]] Result<void> divide_into(unsigned count, std::uint16_t partitions);

    /// Removes the indexes of keys, after records have changed without them.
    [[nodiscard]] Result<void> drop_indexes();

    /// As in Storage, but after an error the changes of some shards may be committed.
    [[nodiscard]] Result<void> commit(Durability durability, Seal wanted);
    /// As in Storage.
    [[nodiscard]] Result<void> make_durable(bool secures_notes) const;
    [[nodiscard]] bool has_changes() const;
    [[nodiscard]] bool is_flushing() const;
    [[nodiscard]] bool is_saturated() const;
    [[nodiscard]] Result<Usage> usage() const;
    [[nodiscard]] Result<bool> tidy(const Upkeep& upkeep);
    [[nodiscard]] std::optional<Error> broken() const;

    struct Note {
        std::uint64_t seal = 0;
        std::uint64_t count = 1;
        bool is_moving = false;
    };
    [[nodiscard]] static Result<std::optional<Note>> read_note(Storage& storage, unsigned shard);

  private:
    /// Commits all shards, and notes in the first `count` how many there are.
    [[nodiscard]] Result<void> seal(unsigned count, bool is_moving);
    /// Writes `next` to the shards from `first` up to `end`.
    [[nodiscard]] Result<void> put_notes(unsigned first, unsigned end, const Note& next);
    /// Commits all shards with the next half of a seal.
    [[nodiscard]] Result<void> seal_half(Durability durability);
    [[nodiscard]] bool is_last_half_synced() const;
    [[nodiscard]] Result<void> note_incomplete(unsigned shard, std::uint64_t count,
                                               std::uint16_t partitions);
    /// Returns the fence number that all shards have reached; none if none has a number.
    [[nodiscard]] Result<std::optional<std::uint64_t>> oldest_fence(
        const std::vector<std::optional<Note>>& notes) const;
    [[nodiscard]] Result<void> commit_each(Durability durability);
    [[nodiscard]] std::unexpected<Error> undone(Error error);
    [[nodiscard]] Result<bool> holds_rows(unsigned shard, std::uint16_t partitions) const;
    [[nodiscard]] Result<void> move_table(unsigned from, Table table, unsigned count,
                                          std::uint16_t partitions);

    std::vector<Storage*> shards_;
    Note note_;               ///< of the first shard
    std::size_t tidies_ = 0;  ///< the shard whose turn it is
    bool wants_seal_ = false;
    bool are_others_ahead_ = false;         ///< of the first shard's seal
    std::vector<std::uint64_t> last_half_;  ///< its commit in each shard
};

/// The beginning of the key of a shard's note.
inline constexpr BytesView shard_note_prefix = "shard/";
inline constexpr BytesView shard_fence_prefix = "shard/fence";

}  // namespace dynamo
