// How a buffer writes the rows of a journal back to the tables (buffer.h).
#include <algorithm>
#include <chrono>
#include <utility>

#include "daemon/storage/buffer/buffer.h"

namespace dynamo {
namespace {

/// Rows written per transaction when everything is written back at the end.
constexpr std::size_t most_at_end = 4096;
/// The same while requests are served, and the rows that may be looked at for them.
constexpr std::size_t most_between = 64;
constexpr std::size_t most_visits_between = 8192;
constexpr std::size_t speedup_if_late = 8;

}  // namespace

/// The round passes all rows at an even pace, until the current journal has three quarters of its
/// limit. To be faster would write more: a row that is changed before its turn is passed over. The
/// round is late if many new rows were ahead of it.
Buffer::Step Buffer::step_due(std::uint64_t added_bytes) const {
    const std::uint64_t round_bytes = options_.journal_bytes / 8 * 3;
    const std::size_t visits = held_rows_ * added_bytes / round_bytes + 1;
    const bool is_late = progress_.octets > round_bytes + round_bytes / 8;
    return {.visits = is_late ? visits * speedup_if_late : visits};
}

void Buffer::begin_round() {
    if (rounds_owed_ > 0) --rounds_owed_;
    progress_.journal = other(progress_.journal);
    progress_.octets = 0;
    progress_.in_round = true;
    progress_.partition = 0;
    progress_.key.clear();
    round_began_ = std::chrono::steady_clock::now();
}

Result<void> Buffer::write_back(Table table, const Row& row) {
    return row.is_erased ? engine_->erase(table, row.key())
                         : engine_->put(table, row.key(), row.value());
}

void Buffer::expect_write_back(Step left) {
    if (!engine_->waits_for_disk()) return;
    const auto journal = static_cast<std::uint8_t>(other(progress_.journal));
    BytesView first = progress_.key;
    for (std::size_t partition = progress_.partition; partition < tables_.size(); ++partition) {
        auto rows = tables_[partition].from(std::exchange(first, {}));
        while (const Row* const row = rows.next()) {
            if (!left.take(row->journal == journal)) return engine_->read_expected();
            if (row->journal != journal) continue;
            engine_->expect(Table::objects(static_cast<std::uint16_t>(partition)),
                            position_in(row->key()));
        }
    }
    engine_->read_expected();
}

/// Rows that have changed again since the round began are in the current journal, so they wait for
/// the next round.
Result<void> Buffer::write_back(Step left, std::uint64_t least_free) {
    expect_write_back(left);
    const auto journal = static_cast<std::uint8_t>(other(progress_.journal));
    for (; progress_.partition < tables_.size(); ++progress_.partition) {
        const Table table = Table::objects(static_cast<std::uint16_t>(progress_.partition));
        auto rows = tables_[progress_.partition].from(progress_.key);
        while (Row* const row = rows.next()) {
            const bool is_due = row->journal == journal;
            if (!left.take(is_due) || (is_due && !has_free(least_free))) {
                progress_.key = row->key();
                return {};
            }
            if (!is_due) continue;
            if (auto done = write_back(table, *row); !done) return done;
            row->journal = Row::unchanged;
            written_back_.push_back(row);
        }
        progress_.key.clear();
    }
    auto dropped = engine_->drop(Table::journal(other(progress_.journal)));
    if (dropped) progress_.in_round = false;
    return dropped;
}

bool Buffer::has_free(std::uint64_t bytes) {
    if (bytes == 0) return true;
    const auto usage = engine_->usage();
    return usage && usage->free_bytes >= bytes;
}

void Buffer::flush() {
    rounds_owed_ = std::max<std::size_t>(rounds_owed_, 1);
    is_flush_due_ = true;
}

Result<bool> Buffer::tidy(const Upkeep& upkeep) {
    const bool is_due = upkeep.is_short || rounds_owed_ > 0 ||
                        std::chrono::steady_clock::now() - round_began_ >= options_.longest_wait;
    const auto tidy_engine = [&] {
        auto more = engine_->tidy(upkeep);
        is_engines_turn_ = more && *more;
        return more;
    };
    if (!progress_.in_round) {
        if (progress_.octets == 0) rounds_owed_ = 0;
        if (rounds_owed_ == 0 && std::exchange(is_flush_due_, false)) engine_->flush();
        // A repack takes long, and tombstone GC waits.
        if (is_flush_due_) is_engines_turn_ = false;
        if (!is_due || progress_.octets == 0 || is_engines_turn_) return tidy_engine();
        begin_round();
    }
    // The log grows meanwhile, and is only deleted after the round. But erased rows make no room
    // before they are written back, so this may take half of what is to stay free.
    auto done =
        write_back({.visits = most_visits_between, .writes = most_between}, upkeep.least_free / 2);
    const bool is_stuck =
        done && progress_.in_round && written_back_.empty() && !has_free(upkeep.least_free / 2);
    if (done)
        done = commit(Durability::os);
    else
        rollback();
    if (!done) return std::unexpected(done.error());
    if (is_stuck) return tidy_engine();
    // While rows are changed all the time, another round could begin at once.
    is_engines_turn_ = !progress_.in_round;
    return true;
}

Result<void> Buffer::write_everything_back() {
    // The log and the tables get all of it. On a disk without that room it stays in the journals.
    const std::uint64_t most = progress_.octets + (progress_.in_round ? options_.journal_bytes : 0);
    if (!has_free(2 * most)) return {};
    const auto end_round = [this]() -> Result<void> {
        while (progress_.in_round) {
            if (auto gone = write_back({.writes = most_at_end}); !gone) return gone;
            if (auto committed = commit(Durability::os); !committed) return committed;
        }
        return {};
    };
    // The other journal first, if it is still needed, then this one.
    if (auto ended = end_round(); !ended || progress_.octets == 0) return ended;
    begin_round();
    return end_round();
}

}  // namespace dynamo
