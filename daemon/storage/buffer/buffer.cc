#include "daemon/storage/buffer/buffer.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <ranges>
#include <utility>

#include "daemon/storage/journal_entries.h"
#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

/// A journal row is completed beyond this size, even in the middle of a transaction.
constexpr std::size_t most_entries = 256u << 10;

constexpr std::array<std::uint16_t, 2> journals{0, 1};

/// Encodes a number so that numbers and byte strings have the same order.
Bytes journal_key(std::uint64_t number) {
    Bytes key;
    append_big_endian(key, number);
    return key;
}

std::unexpected<Error> damaged() {
    return fail(Code::corrupt, "the journal of changes that are not in the tables yet is damaged");
}

/// Rows written per transaction when everything is written back at the end.
constexpr std::size_t most_at_end = 4096;
/// The same while requests are served, and the rows that may be looked at for them.
constexpr std::size_t most_between = 64;
constexpr std::size_t most_visits_between = 8192;
constexpr std::size_t speedup_if_late = 8;
constexpr std::chrono::seconds engine_rest{1};

}  // namespace

Buffer::Buffer(std::unique_ptr<Storage> engine, const BufferOptions& options)
    : engine_(std::move(engine)), options_(options) {}

Result<std::unique_ptr<Storage>> Buffer::open(std::unique_ptr<Storage> engine,
                                              const BufferOptions& options) {
    std::unique_ptr<Buffer> buffer(new Buffer(std::move(engine), options));
    if (auto recovered = buffer->recover(); !recovered) return std::unexpected(recovered.error());
    // The first write would wait for that sync. If it fails now, that write tries again.
    (void)buffer->engine_->lock_out_older_releases(format_with_journals);
    return buffer;
}

Buffer::~Buffer() {
    rollback();
    // If this fails, the journals still have the changes for the next process.
    (void)write_everything_back();
}

// --------------------------------------------------------------------------------------- at start

Result<void> Buffer::recover() {
    std::vector<std::pair<std::uint64_t, std::uint16_t>> found;  // the older journal first
    for (const std::uint16_t journal : journals)
        if (auto scanned = engine_->scan(Table::journal(journal), {}, {},
                                         [&](BytesView key, BytesView) {
                                             found.emplace_back(big_endian_at(key, 0), journal);
                                             return false;
                                         });
            !scanned)
            return scanned;
    std::ranges::sort(found);
    for (const auto& [first, journal] : found) {
        Result<void> replayed;
        progress_.journal = journal;
        progress_.octets = progress_.unbuffered = 0;
        progress_.number = first - 1;
        const auto scanned =
            engine_->scan(Table::journal(journal), {}, {}, [&](BytesView key, BytesView entries) {
                progress_.unbuffered += big_endian_at(key, 0) - progress_.number - 1;
                progress_.number = big_endian_at(key, 0);
                replayed = replay(entries);
                count_journal(entries.size());
                undo_.clear();
                return replayed.has_value();
            });
        if (!scanned) return scanned;
        if (!replayed) return replayed;
    }
    progress_.in_round = found.size() == 2;
    committed_ = progress_;
    return {};
}

Result<void> Buffer::replay(BytesView entries) {
    auto left = without_seal(entries);
    while (left && !left->empty()) {
        const auto entry = first_entry(*left);
        if (!entry) return damaged();
        left->remove_prefix(entry->bytes());
        if (entry->kind == Entry::drop)
            evict(entry->partition);
        else if (entry->kind == Entry::direct)
            evict(entry->partition, entry->key);
        else
            change(entry->partition, entry->key, entry->value, entry->kind == Entry::erase);
    }
    return left ? Result<void>{} : damaged();
}

// ------------------------------------------------------------------------------------------- rows

Rows& Buffer::rows_of(std::uint16_t partition) {
    if (partition >= tables_.size()) tables_.resize(std::size_t{partition} + 1);
    return tables_[partition];
}

void Buffer::count(const Row& row) {
    held_bytes_ += row.memory();
    ++held_rows_;
}

void Buffer::discount(const Row& row) {
    held_bytes_ -= row.memory();
    --held_rows_;
    if (found_ == &row) found_ = nullptr;
}

/// Mostly a row is changed right after it was read, and the memory of a table is rarely in the
/// processor's cache.
Row* Buffer::find(std::uint16_t partition, BytesView key) {
    if (found_ != nullptr && found_partition_ == partition && found_->key() == key) return found_;
    Row* const row = rows_of(partition).find(key);
    if (row == nullptr) return nullptr;
    found_partition_ = partition;
    return found_ = row;
}

Row::Pointer Buffer::place(std::uint16_t partition, Row::Pointer row) {
    count(*row);
    Row::Pointer before = rows_of(partition).put(std::move(row));
    if (before) discount(*before);
    return before;
}

Row::Pointer Buffer::remove(std::uint16_t partition, BytesView key) {
    Row::Pointer row = rows_of(partition).take(key);
    if (row) discount(*row);
    return row;
}

void Buffer::change(std::uint16_t partition, BytesView key, BytesView value, bool is_erased) {
    Row::Pointer row = Row::make(key, value);
    row->journal = static_cast<std::uint8_t>(progress_.journal);
    row->is_erased = is_erased;
    Undo undo{.partition = partition, .before = place(partition, std::move(row))};
    if (undo.before && undo.before->value().size() > value.size())
        shrunk_bytes_ += undo.before->value().size() - value.size();
    if (!undo.before) undo.key = key;
    undo_.push_back(std::move(undo));
}

void Buffer::evict(std::uint16_t partition, BytesView key) {
    undo_.push_back({.partition = partition, .key = Bytes(key), .before = remove(partition, key)});
}

void Buffer::evict(std::uint16_t partition) {
    Rows& rows = rows_of(partition);
    for (auto all = rows.from({}); const Row* row = all.next();) discount(*row);
    undo_.push_back({.partition = partition, .dropped = std::exchange(rows, {})});
}

void Buffer::undo(Undo& undo) {
    if (undo.dropped) {
        Rows& rows = rows_of(undo.partition);
        for (auto all = rows.from({}); const Row* row = all.next();) discount(*row);
        rows = std::move(*undo.dropped);
        for (auto all = rows.from({}); const Row* row = all.next();) count(*row);
    } else if (undo.before) {
        (void)place(undo.partition, std::move(undo.before));
    } else {
        // Also a row that was read from the engine since it went there directly.
        (void)remove(undo.partition, undo.key);
    }
}

void Buffer::keep(std::uint16_t partition, BytesView key, BytesView value) {
    make_room();
    if (value.size() > options_.largest_row || held_bytes_ > options_.memory_bytes) return;
    (void)place(partition, Row::make(key, value));
}

/// When memory is full of changed rows, holding more would only write them twice.
bool Buffer::has_room(std::uint16_t partition, BytesView key) {
    make_room();
    return held_bytes_ <= options_.memory_bytes || find(partition, key) != nullptr;
}

/// The engine logs a large value once more when it is replaced. On a full disk that must not wait
/// until many are replaced at once. Nearly every write is of the row that was read just before it.
bool Buffer::replaces_large(std::uint16_t partition, BytesView key) const {
    return large_.first == partition && large_.second == key;
}

/// Second chance: rows that were used since the last call stay until the next one, unless far too
/// much is held. Scanning a partition costs as much as it has rows, so half as many rows have to be
/// added between two calls.
void Buffer::make_room() {
    if (held_bytes_ <= options_.memory_bytes) return;
    if (room_after_ > 0) {
        --room_after_;
        return;
    }
    room_ = room_ + 1 < tables_.size() ? room_ + 1 : 0;
    room_after_ = tables_[room_].size() / 2;
    const bool is_pressed = held_bytes_ / 9 * 8 > options_.memory_bytes;
    tables_[room_].erase_if([&](Row& row) {
        const bool was_used = std::exchange(row.was_used, false);
        if (row.journal != Row::unchanged || (was_used && !is_pressed)) return false;
        discount(row);
        return true;
    });
}

// ---------------------------------------------------------------------------------------- storage

Result<std::optional<Bytes>> Buffer::get(Table table, BytesView key) {
    if (table.kind != Table::Kind::objects) {
        auto stored = engine_->get(table, key);
        read_bytes_ = stored && *stored ? (*stored)->size() : 0;
        return stored;
    }
    if (Row* const row = find(table.partition, key)) {
        row->was_used = true;
        if (row->is_erased) return std::nullopt;
        return Bytes(row->value());
    }
    auto stored = engine_->get(table, key);
    if (!stored || !*stored) return stored;
    large_ = {table.partition, (*stored)->size() > options_.largest_row ? Bytes(key) : Bytes()};
    large_bytes_ = (*stored)->size();
    keep(table.partition, key, **stored);
    return stored;
}

void Buffer::expect(Table table, std::uint64_t position, BytesView rest) {
    if (table.kind != Table::Kind::objects) return engine_->expect(table, position, rest);
    rows_of(table.partition).expect_slot(position);
    expected_.emplace_back(table, position);
}

void Buffer::read_expected() {
    for (const auto& [table, position] : expected_)
        if (!rows_of(table.partition).expect(position) && engine_->waits_for_disk())
            engine_->expect(table, position, {});
    expected_.clear();
    engine_->read_expected();
}

Result<void> Buffer::went_direct(Table table, BytesView key, std::optional<BytesView> value,
                                 Result<void> done) {
    if (!done) return done;
    // The engine logs a large value whole, but of a small one only the bytes that differ.
    Bytes change;
    if (!value)
        change = static_cast<char>(Entry::erase);
    else if (value->size() <= options_.largest_row)
        change.append(1, static_cast<char>(Entry::put)).append(*value);
    const std::size_t larger_bytes = std::max(
        value.value_or("").size(), replaces_large(table.partition, key) ? large_bytes_ : 0);
    if (larger_bytes > options_.largest_row) count_unbuffered(key.size() + larger_bytes);
    append_entry(entries_, Entry::direct, table.partition, key, change);
    evict(table.partition, key);
    return done;
}

/// Twice, because the engine logs the row again when it is replaced or erased.
void Buffer::count_unbuffered(std::size_t row_bytes) {
    const bool is_log_kept = progress_.in_round || progress_.octets > 0;
    if (is_log_kept) unbuffered_bytes_ += 2 * row_bytes;
}

Result<void> Buffer::put(Table table, BytesView key, BytesView value) {
    if (table.kind != Table::Kind::objects) {
        count_unbuffered(key.size() + value.size());
        return engine_->put(table, key, value);
    }
    if (auto fits = check_row(key, value); !fits) return fits;
    if (value.size() > options_.largest_row || replaces_large(table.partition, key) ||
        !has_room(table.partition, key)) {
        const auto done = went_direct(table, key, value, engine_->put(table, key, value));
        // At once: any call may salvage the table, which gives rows their last value in the
        // journals.
        return done ? write_journal() : done;
    }
    append_entry(entries_, Entry::put, table.partition, key, value);
    change(table.partition, key, value, false);
    return entries_.size() < most_entries ? Result<void>{} : write_journal();
}

/// Such rows are sorted already, and would only push those of requests out of the memory.
Result<void> Buffer::append(Table table, BytesView key, BytesView value) {
    if (table.kind != Table::Kind::objects) {
        count_unbuffered(key.size() + value.size());
        return engine_->append(table, key, value);
    }
    auto done = went_direct(table, key, value, engine_->append(table, key, value));
    return !done || entries_.size() < most_entries ? done : write_journal();
}

Result<void> Buffer::erase(Table table, BytesView key) {
    if (table.kind != Table::Kind::objects) {
        // The engine logs the value. A hint, which may be large, is read just before it is erased.
        count_unbuffered(key.size() + std::exchange(read_bytes_, 0));
        return engine_->erase(table, key);
    }
    if (replaces_large(table.partition, key)) {
        const auto done = went_direct(table, key, std::nullopt, engine_->erase(table, key));
        // At once, as in put().
        return done ? write_journal() : done;
    }
    append_entry(entries_, Entry::erase, table.partition, key, {});
    change(table.partition, key, {}, true);
    return {};
}

Result<void> Buffer::scan(Table table, BytesView first, BytesView end, const Visit& visit) {
    if (table.kind != Table::Kind::objects) return engine_->scan(table, first, end, visit);
    auto rows = rows_of(table.partition).from(first);
    // Unchanged rows are read from the engine, so that damage is found.
    const auto next_changed = [&rows] {
        const Row* row = rows.next();
        while (row != nullptr && row->journal == Row::unchanged) row = rows.next();
        return row;
    };
    const Row* next = next_changed();
    bool going = true;
    const auto show_next = [&] {
        const Row& row = *std::exchange(next, next_changed());
        if (!row.is_erased) going = visit(row.key(), row.value());
    };
    auto scanned = engine_->scan(table, first, end, [&](BytesView key, BytesView value) {
        while (going && next != nullptr && next->key() < key) show_next();
        if (!going) return false;
        if (next != nullptr && next->key() == key)
            show_next();
        else
            going = visit(key, value);
        return going;
    });
    while (scanned && going && next != nullptr && is_before_end(next->key(), end)) show_next();
    return scanned;
}

Result<void> Buffer::scan_reverse(Table table, BytesView first, BytesView end, const Visit& visit) {
    return table.kind == Table::Kind::objects ? Storage::scan_reverse(table, first, end, visit)
                                              : engine_->scan_reverse(table, first, end, visit);
}

Result<void> Buffer::drop(Table table) {
    if (auto dropped = engine_->drop(table); !dropped || table.kind != Table::Kind::objects)
        return dropped;
    append_entry(entries_, Entry::drop, table.partition, {}, {});
    evict(table.partition);
    return {};
}

bool Buffer::has_changes() const { return !entries_.empty() || engine_->has_changes(); }

Result<void> Buffer::commit(Durability durability) {
    Result<void> done;
    if (!entries_.empty() || progress_.number != committed_.number) {
        const std::uint64_t unbuffered =
            progress_.unbuffered - committed_.unbuffered + unbuffered_bytes_;
        const std::uint64_t added = progress_.octets - committed_.octets + entries_.size() +
                                    seal_bytes + shrunk_bytes_ +
                                    std::min<std::uint64_t>(unbuffered, most_entries);
        if (!progress_.in_round && progress_.logged() >= options_.journal_bytes / 2) begin_round();
        if (progress_.in_round) done = write_back(step_due(added));
        if (done && !entries_.empty()) done = write_journal();
    }
    if (done) done = engine_->commit(durability);
    if (!done) {
        rollback();
        return done;
    }
    undo_.clear();
    merged_rows_ += written_back_.size();
    written_back_.clear();
    committed_ = progress_;
    forget_salvaged();
    return done;
}

/// A row that the engine has lost would look stored, and never be written again.
void Buffer::forget_salvaged() {
    for (const auto& [table, salvage] : engine_->salvaged()) {
        if (table.kind != Table::Kind::objects) continue;
        rows_of(table.partition).erase_if([&](Row& row) {
            if (row.journal == Row::unchanged) discount(row);
            return row.journal == Row::unchanged;
        });
    }
}

/// The damage may be in the log, under both journals.
Result<Scrubbed> Buffer::scrub(BytesView first) {
    auto read = engine_->scrub(first);
    if (read && read->damaged_files > 0) rounds_owed_ = journals.size();
    return read;
}

void Buffer::rollback() {
    engine_->rollback();
    entries_.clear();
    shrunk_bytes_ = 0;
    unbuffered_bytes_ = 0;
    for (Row* row : written_back_)
        row->journal = static_cast<std::uint8_t>(other(progress_.journal));
    written_back_.clear();
    for (Undo& change : std::views::reverse(undo_)) undo(change);
    undo_.clear();
    progress_ = committed_;
}

Result<Usage> Buffer::usage() {
    auto usage = engine_->usage();
    if (usage) usage->merged_rows = merged_rows_;
    return usage;
}

Result<void> Buffer::write_journal() {
    append_seal(entries_);
    const std::uint64_t number = progress_.number + 1 + unbuffered_bytes_;
    auto put = engine_->put(Table::journal(progress_.journal), journal_key(number), entries_);
    if (!put) return put;
    progress_.number = number;
    progress_.unbuffered += std::exchange(unbuffered_bytes_, 0);
    count_journal(entries_.size());
    entries_.clear();
    return {};
}

// -------------------------------------------------------------------------------------- write-back

// How a buffer writes the rows of a journal back to the tables (buffer.h).

/// The round passes all rows at an even pace, until the current journal has three quarters of its
/// limit. To be faster would write more: a row that is changed before its turn is passed over. The
/// round is late if many new rows were ahead of it.
Buffer::Step Buffer::step_due(std::uint64_t added_bytes) const {
    const std::uint64_t round_bytes = options_.journal_bytes / 8 * 3;
    const std::size_t visits = held_rows_ * added_bytes / round_bytes + 1;
    const bool is_late = progress_.logged() > round_bytes + round_bytes / 8;
    return {.visits = is_late ? visits * speedup_if_late : visits};
}

void Buffer::begin_round() {
    if (rounds_owed_ > 0) --rounds_owed_;
    progress_.journal = other(progress_.journal);
    progress_.octets = progress_.unbuffered = 0;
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
                            position_in(row->key()), {});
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
    // A commit that changes only other tables begins no round.
    const bool is_at_limit = progress_.logged() + unbuffered_bytes_ >= options_.journal_bytes / 2;
    const bool is_due = upkeep.is_short || rounds_owed_ > 0 || is_at_limit ||
                        std::chrono::steady_clock::now() - round_began_ >= options_.longest_wait;
    const auto tidy_engine = [&] {
        auto more = engine_->tidy(upkeep);
        const bool has_more = more && *more;
        // A journal with rows keeps the log of a whole repack, for which a full disk has no space.
        is_engines_turn_ = has_more && !upkeep.is_short;
        engine_due_ =
            std::chrono::steady_clock::now() + (has_more ? std::chrono::seconds(0) : engine_rest);
        return more;
    };
    // Under steady writes one round follows the other, and the engine has space to give back.
    if (progress_.in_round && !upkeep.is_short && !is_flush_due_ &&
        std::chrono::steady_clock::now() >= engine_due_)
        if (auto more = tidy_engine(); !more) return more;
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
