#include "daemon/node/local/shard_set.h"

#include <algorithm>
#include <ranges>
#include <string>

#include "daemon/node/runtime/runtime.h"
#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

constexpr std::size_t note_bytes = 3uz * 8;

/// With its number in the key, a shard is not taken for another one.
Bytes note_key(unsigned shard) { return Bytes(shard_note_prefix) + static_cast<char>(shard); }

Bytes fence_key(unsigned shard) { return Bytes(shard_fence_prefix) + static_cast<char>(shard); }

std::unexpected<Error> misfit(std::size_t shard, const std::string& what) {
    return fail(Code::corrupt, "shard " + std::to_string(shard) + " " + what);
}

}  // namespace

Result<std::optional<ShardSet::Note>> ShardSet::read_note(Storage& storage, unsigned shard) {
    const auto stored = storage.get(Table::notes(), note_key(shard));
    if (!stored) return std::unexpected(stored.error());
    if (!*stored) return std::nullopt;
    const Bytes& note = **stored;
    if (note.size() != note_bytes) return misfit(shard, "has a damaged note");
    return Note{number_at(note, 0), number_at(note, 8), number_at(note, 16) != 0};
}

Result<void> ShardSet::open(std::uint16_t partitions) {
    const auto first = read_note(*shards_.front(), 0);
    if (!first) return std::unexpected(first.error());
    note_ = first->value_or(Note{});
    if (note_.count > shards_.size()) return misfit(shards_.size(), "is missing");
    for (unsigned shard = 1; shard < note_.count; ++shard) {
        const auto note = read_note(*shards_[shard], shard);
        if (!note) return std::unexpected(note.error());
        if (!*note) return misfit(shard, "is missing");
        // It is one ahead after a crash in the middle of a commit.
        if ((*note)->seal != note_.seal && (*note)->seal != note_.seal + 1)
            return misfit(shard, "and shard 0 are from different times");
    }
    for (auto shard = static_cast<unsigned>(note_.count); shard < shards_.size(); ++shard) {
        const auto holds = holds_rows(shard, partitions);
        if (!holds) return std::unexpected(holds.error());
        if (!*holds) continue;
        auto stray = misfit(shard, "has data that shard 0 does not know of");
        // If shard 0 was filled without the others, it is not the one that is damaged.
        const auto is_filled = holds_rows(0, partitions);
        if (!is_filled) return std::unexpected(is_filled.error());
        if (*is_filled && note_.count == 1) stray.error().code = Code::refused;
        return stray;
    }
    return {};
}

Result<void> ShardSet::rejoin(std::uint16_t partitions) {
    std::vector<std::optional<Note>> notes;
    Note newest;
    for (unsigned shard = 0; shard < shards_.size(); ++shard) {
        const auto note = read_note(*shards_[shard], shard);
        if (!note && note.error().code != Code::corrupt) return std::unexpected(note.error());
        notes.push_back(note.value_or(std::nullopt));
        if (notes.back() && notes.back()->seal > newest.seal) newest = *notes.back();
    }
    const auto fence = oldest_fence(notes);
    if (!fence) return std::unexpected(fence.error());
    Storage& first = *shards_.front();
    if (Bytes number; *fence) {
        append_number(number, **fence);
        if (auto put = first.put(Table::notes(), fence_row, number); !put)
            return undone(put.error());
    }
    // The first shard says which copies are complete. If it is behind, that is unknown of all.
    const bool is_first_behind = !notes.front() || notes.front()->seal + 1 < newest.seal;
    for (unsigned shard = 0; shard < newest.count; ++shard) {
        const bool fits = !is_first_behind && shard < notes.size() && notes[shard] &&
                          notes[shard]->seal >= notes.front()->seal;
        if (fits) continue;
        const bool is_anywhere = newest.is_moving || newest.count == 1;
        if (auto noted = note_incomplete(is_anywhere ? 0 : shard, is_anywhere ? 1 : newest.count,
                                         partitions);
            !noted)
            return undone(noted.error());
    }
    note_.seal = newest.seal;
    const auto count = static_cast<unsigned>(shards_.size());
    return seal(count, newest.is_moving || newest.count != count);
}

Result<std::optional<std::uint64_t>> ShardSet::oldest_fence(
    const std::vector<std::optional<Note>>& notes) const {
    std::optional<std::uint64_t> oldest;
    for (unsigned shard = 0; shard < shards_.size(); ++shard) {
        const auto stored =
            shards_[shard]->get(Table::notes(), shard == 0 ? Bytes(fence_row) : fence_key(shard));
        if (!stored) return std::unexpected(stored.error());
        if (*stored && (*stored)->size() == sizeof(std::uint64_t)) {
            oldest = std::min(oldest.value_or(UINT64_MAX), number_at(**stored, 0));
        } else if (oldest && notes[shard] && notes.front() &&
                   notes.front()->seal > notes[shard]->seal) {
            // An older release kept no copy. Each rise of the fence has a seal.
            *oldest -= std::min(*oldest, notes.front()->seal - notes[shard]->seal);
        }
    }
    return oldest;
}

Result<void> ShardSet::note_incomplete(unsigned shard, std::uint64_t count,
                                       std::uint16_t partitions) {
    Storage& first = *shards_.front();
    const Bytes incomplete(1, static_cast<char>(Salvage::incomplete));
    auto noted = first.lock_out_older_releases(format_with_losses);
    if (noted) noted = first.put(Table::notes(), salvaged_key(Table::notes()), incomplete);
    for (std::uint16_t partition = 0; noted && partition < partitions; ++partition)
        if (shard_of(partition, partitions, static_cast<unsigned>(count)) == shard)
            noted = first.put(Table::notes(), salvaged_key(Table::objects(partition)), incomplete);
    return noted;
}

Result<void> ShardSet::commit(Durability durability, Seal wanted) {
    if (shards_.size() == 1) return commit_each(durability);
    if (wanted == Seal::now) return seal(static_cast<unsigned>(shards_.size()), false);
    wants_seal_ = wants_seal_ || wanted == Seal::soon;
    const bool is_due = (wants_seal_ || are_others_ahead_) && is_last_half_synced();
    return is_due ? seal_half(durability) : commit_each(durability);
}

Result<void> ShardSet::make_durable(bool secures_notes) const {
    for (Storage* shard : shards_)
        if (auto synced = shard->make_durable(secures_notes); !synced) return synced;
    return {};
}

Result<void> ShardSet::put_notes(unsigned first, unsigned end, const Note& next) {
    Bytes note;
    for (const std::uint64_t number : {next.seal, next.count, std::uint64_t{next.is_moving}})
        append_number(note, number);
    const auto fence = shards_.front()->get(Table::notes(), fence_row);
    for (unsigned shard = first; shard < end; ++shard) {
        Storage& storage = *shards_[shard];
        // Without the copy the shard only seems older than it is.
        if (shard > 0 && fence && *fence)
            if (auto put = storage.put(Table::notes(), fence_key(shard), **fence); !put)
                return undone(put.error());
        const auto put = next.count == 1 ? storage.erase(Table::notes(), note_key(shard))
                                         : storage.put(Table::notes(), note_key(shard), note);
        if (!put) return undone(put.error());
    }
    return {};
}

/// A shard syncs its earlier commits only if the present one has a change: the note is that too.
Result<void> ShardSet::seal(unsigned count, bool is_moving) {
    // Otherwise a crash could leave the others two ahead of the first shard.
    if (!is_last_half_synced())
        if (auto synced = shards_.front()->make_durable(false); !synced)
            return undone(synced.error());
    const Note next{note_.seal + 1, count, is_moving};
    if (auto put = put_notes(0, count, next); !put) return put;
    auto committed = commit_each(Durability::sync);
    if (!committed) return committed;
    note_ = count == 1 ? Note{} : next;
    wants_seal_ = are_others_ahead_ = false;
    return {};
}

Result<void> ShardSet::seal_half(Durability durability) {
    const auto count = static_cast<unsigned>(shards_.size());
    const Note next{note_.seal + 1, count, false};
    const bool ends = are_others_ahead_;
    // On a full disk a half that is tried again and again would fail every commit.
    are_others_ahead_ = false;
    wants_seal_ = wants_seal_ && ends;
    auto done = ends ? put_notes(0, 1, next) : put_notes(1, count, next);
    if (done) done = commit_each(durability);
    if (!done) return done;
    are_others_ahead_ = !ends;
    if (ends) note_ = next;
    last_half_.clear();
    for (Storage* shard : shards_) last_half_.push_back(shard->begin_sync());
    return {};
}

bool ShardSet::is_last_half_synced() const {
    for (std::size_t shard = 0; shard < last_half_.size(); ++shard)
        if (shards_[shard]->synced() < last_half_[shard]) return false;
    return true;
}

Result<void> ShardSet::commit_each(Durability durability) {
    for (Storage* shard : shards_ | std::views::reverse)
        if (auto committed = shard->commit(durability); !committed)
            return undone(std::move(committed.error()));
    return {};
}

std::unexpected<Error> ShardSet::undone(Error error) {
    for (Storage* shard : shards_) shard->rollback();
    return std::unexpected(std::move(error));
}

bool ShardSet::has_changes() const { return std::ranges::any_of(shards_, &Storage::has_changes); }

bool ShardSet::is_flushing() const { return std::ranges::any_of(shards_, &Storage::is_flushing); }

bool ShardSet::is_saturated() const { return std::ranges::any_of(shards_, &Storage::is_saturated); }

/// All shards are on one disk.
Result<Usage> ShardSet::usage() const {
    auto all = shards_.front()->usage();
    if (!all) return all;
    for (Storage* shard : shards_ | std::views::drop(1)) {
        const auto one = shard->usage();
        if (!one) return one;
        all->stored_bytes += one->stored_bytes;
        all->free_bytes -= std::min(all->free_bytes, one->pending_bytes);
        all->pending_bytes += one->pending_bytes;
        all->reserved_bytes += one->reserved_bytes;
        all->is_stopped = all->is_stopped || one->is_stopped;
        if (all->trouble.empty()) all->trouble = one->trouble;
        all->merged_rows += one->merged_rows;
        all->checkpoints += one->checkpoints;
        all->sync_time = std::max(all->sync_time, one->sync_time);
    }
    return all;
}

/// One shard works until it is done: each would count on the same free space. A shard that fails
/// does not keep the others from making room.
Result<bool> ShardSet::tidy(const Upkeep& upkeep) {
    Result<bool> has_more = false;
    for (std::size_t left = shards_.size(); left > 0; --left) {
        auto more = shards_[tidies_]->tidy(upkeep);
        if (more && *more) return has_more ? more : has_more;
        if (!more) has_more = std::move(more);
        tidies_ = (tidies_ + 1) % shards_.size();
    }
    return has_more;
}

std::optional<Error> ShardSet::broken() const {
    for (const Storage* shard : shards_)
        if (auto error = shard->broken()) return error;
    return std::nullopt;
}

}  // namespace dynamo
