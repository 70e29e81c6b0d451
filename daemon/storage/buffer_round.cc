// How a buffer writes the rows of a journal back to the tables (buffer.h).
#include <chrono>
#include <utility>

#include "daemon/storage/buffer.h"

namespace dynamo {
namespace {

/// Rows per transaction when everything is written back at the end.
constexpr std::size_t most_at_end = 4096;
/// The same while requests are served.
constexpr std::size_t most_between = 256;

}  // namespace

/// Ensures that the round ends before the current journal has reached three quarters of its limit.
std::size_t Buffer::visits_due() const {
    return held_rows_ * (entries_.size() + shrunk_bytes_) / (options_.journal_bytes / 8 * 3) + 1;
}

void Buffer::begin_round() {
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

void Buffer::expect_write_back(std::size_t most) {
    if (!engine_->waits_for_disk()) return;
    const auto journal = static_cast<std::uint8_t>(other(progress_.journal));
    BytesView first = progress_.key;
    for (std::size_t partition = progress_.partition; partition < tables_.size(); ++partition) {
        auto rows = tables_[partition].from(std::exchange(first, {}));
        while (const Row* const row = rows.next()) {
            if (row->journal != journal) continue;
            if (most-- == 0) return engine_->read_expected();
            engine_->expect(Table::objects(static_cast<std::uint16_t>(partition)),
                            position_in(row->key()));
        }
    }
    engine_->read_expected();
}

/// Rows that have changed again since the round began are in the current journal, so they wait for
/// the next round.
Result<void> Buffer::write_back(std::size_t most, std::uint64_t least_free) {
    expect_write_back(most);
    const auto journal = static_cast<std::uint8_t>(other(progress_.journal));
    for (std::size_t written = 0; progress_.partition < tables_.size(); ++progress_.partition) {
        const Table table = Table::objects(static_cast<std::uint16_t>(progress_.partition));
        auto rows = tables_[progress_.partition].from(progress_.key);
        while (Row* const row = rows.next()) {
            if (row->journal != journal) continue;
            if (written == most || !has_free(least_free)) {
                progress_.key = row->key();
                return {};
            }
            if (auto done = write_back(table, *row); !done) return done;
            row->journal = Row::unchanged;
            written_back_.push_back(row);
            ++written;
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

Result<bool> Buffer::tidy(const Upkeep& upkeep) {
    const bool is_due =
        upkeep.is_short || std::chrono::steady_clock::now() - round_began_ >= options_.longest_wait;
    const auto tidy_engine = [&] {
        auto more = engine_->tidy(upkeep);
        is_engines_turn_ = more && *more;
        return more;
    };
    if (!progress_.in_round) {
        if (!is_due || progress_.octets == 0 || is_engines_turn_) return tidy_engine();
        begin_round();
    }
    // The log grows meanwhile, and is only deleted after the round. But erased rows make no room
    // before they are written back, so this may take half of what is to stay free.
    auto done = write_back(most_between, upkeep.least_free / 2);
    const bool is_stuck = done && progress_.in_round && written_back_.empty();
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
            if (auto gone = write_back(most_at_end); !gone) return gone;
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
