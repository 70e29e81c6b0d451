// The reads and writes of RocksStorage.
#include "daemon/storage/rocks/storage.h"

#include <rocksdb/write_batch.h>

#include <algorithm>
#include <cerrno>
#include <ranges>
#include <thread>

#include "daemon/fs/durable.h"
#include "daemon/fs/raise.h"
#include "daemon/storage/rocks/scan_watch.h"
#include "libdynamo/base/check.h"
#include "libdynamo/base/numbers.h"

namespace dynamo::rocks {
namespace {

constexpr std::uint64_t bytes_between_looks = 256U << 10;

}  // namespace

Result<std::optional<Bytes>> RocksStorage::get(Table table, BytesView key) {
    const Bytes whole = key_of(table, key);
    if (const auto changed = changes_.find(whole); changed != changes_.end())
        return changed->second;
    if (dropped_.contains(table) || whole == absent_) return std::nullopt;
    Bytes value;
    const ReadAhead::Watch watch(read_ahead_);
    const rocksdb::Status status = database_->Get({}, whole, &value);
    if (status.IsNotFound()) {
        absent_ = whole;
        return std::nullopt;
    }
    if (!status.ok()) return events_->failed(status, "read");
    return value;
}

void RocksStorage::expect(Table table, std::uint64_t position, BytesView rest) {
    if (rest.empty() || !read_ahead_.take_row()) return;
    Bytes& key = expected_.emplace_back(key_of(table));
    append_big_endian(key, position);
    key += rest;
}

/// MultiGet would read one after the other: Debian builds the library without io_uring.
void RocksStorage::read_expected() {
    // Many clients may want the same row.
    std::ranges::sort(expected_);
    expected_.erase(std::ranges::unique(expected_).begin(), expected_.end());
    read_ahead_.read_rows(expected_.size(), [this](std::size_t at) {
        rocksdb::PinnableSlice value;
        (void)database_->Get({}, database_->DefaultColumnFamily(), expected_[at], &value);
    });
    expected_.clear();
}

Result<void> RocksStorage::put(Table table, BytesView key, BytesView value) {
    if (auto fits = check_row(key, value); !fits) return fits;
    changes_.insert_or_assign(key_of(table, key), Bytes(value));
    if (table == Table::notes()) notes_.put(key, value);
    return {};
}

Result<void> RocksStorage::erase(Table table, BytesView key) {
    changes_.insert_or_assign(key_of(table, key), std::nullopt);
    if (table == Table::notes()) notes_.erase(key);
    return {};
}

Result<void> RocksStorage::drop(Table table) {
    changes_.erase(changes_.lower_bound(key_of(table)), changes_.lower_bound(end_of(table)));
    dropped_.insert(table);
    if (table == Table::notes()) notes_.clear();
    return {};
}

template <bool IsReversed>
Result<void> RocksStorage::walk(Table table, const Bytes& first, const Bytes& end,
                                const Visit& visit) {
    DYN_CHECK(first < end);
    const auto changed =
        [forwards = std::ranges::subrange(changes_.lower_bound(first), changes_.lower_bound(end))] {
            if constexpr (IsReversed)
                return forwards | std::views::reverse;
            else
                return forwards;
        }();
    auto next = changed.begin();
    bool goes_on = true;
    const auto show_next = [&] {
        const auto& [key, value] = *next++;
        if (value) goes_on = visit(BytesView(key).substr(table_prefix_bytes), *value);
    };
    const rocksdb::Slice low = dropped_.contains(table) ? end : first;
    const rocksdb::Slice high = end;
    rocksdb::ReadOptions how;
    how.iterate_lower_bound = &low;
    how.iterate_upper_bound = &high;
    how.fill_cache = table.kind != Table::Kind::objects;
    ScanWatch watch(how);
    std::unique_ptr<rocksdb::Iterator> rows;
    watch.run([&] {
        rows.reset(database_->NewIterator(how));
        IsReversed ? rows->SeekToLast() : rows->Seek(low);
    });
    for (; rows->Valid() && watch.status().ok();
         watch.run([&] { IsReversed ? rows->Prev() : rows->Next(); })) {
        const BytesView key = view_of(rows->key());
        while (goes_on && next != changed.end() &&
               (IsReversed ? next->first > key : next->first < key))
            show_next();
        if (goes_on && next != changed.end() && next->first == key)
            show_next();
        else if (goes_on)
            goes_on = visit(key.substr(table_prefix_bytes), view_of(rows->value()));
        if (!goes_on) break;
    }
    if (!rows->status().ok()) return events_->failed(rows->status(), "scan");
    if (!watch.status().ok()) return events_->failed(watch.status(), "scan");
    while (goes_on && next != changed.end()) show_next();
    return {};
}
template Result<void> RocksStorage::walk<false>(Table, const Bytes&, const Bytes&, const Visit&);
template Result<void> RocksStorage::walk<true>(Table, const Bytes&, const Bytes&, const Visit&);

Result<void> RocksStorage::write(Durability durability) {
    rocksdb::WriteBatch batch;
    for (const Table table : dropped_) batch.DeleteRange(key_of(table), end_of(table));
    for (const auto& [key, value] : changes_) {
        if (value)
            batch.Put(key, *value);
        else
            batch.Delete(key);
    }
    batch.Merge(commits_key, Commits{1, commits_ + 1}.encode());
    rocksdb::WriteOptions how;
    how.no_slowdown = durability != Durability::sync;
    const rocksdb::Status status = database_->Write(how, &batch);
    if (status.IsIncomplete())
        return fail(Code::storage_full, "all memtables of " + options_.directory.string() +
                                            " are full and wait for the disk; try again");
    if (status.IsNoSpace()) ballast_.release();
    if (!status.ok()) return events_->failed(status, "write to");
    if (!dropped_.empty()) events_->note_drop();
    logged_bytes_ += batch.GetDataSize();
    compactor_->note_commit(changes_.size(), batch.GetDataSize(), !dropped_.empty());
    return {};
}

Result<void> RocksStorage::commit(Durability durability) {
    if (!has_changes()) return durability == Durability::sync ? syncer_->finish() : Result<void>{};
    auto done = write(durability);
    if (done) notes_.commit(++commits_);
    rollback();
    if (done && durability == Durability::sync) done = sync_log();
    if (!done) return done;
    (void)high_water_->note(commits_, durability);
    syncer_->committed(commits_, durability);
    if (logged_bytes_ - looked_at_bytes_ >= bytes_between_looks) {
        looked_at_bytes_ = logged_bytes_;
        events_->measure_backlog(*database_);
    }
    return {};
}

Result<void> RocksStorage::make_durable(bool secures_notes) {
    // Before the sync, which has to cover their commit.
    VitalNotes vital = secures_notes ? notes_.committed() : VitalNotes{};
    if (auto synced = syncer_->sync_all(); !synced) return synced;
    if (secures_notes && !save_notes(std::move(vital), false)) flush();
    return {};
}

void RocksStorage::rollback() {
    changes_.clear();
    dropped_.clear();
    absent_.clear();
    notes_.rollback();
}

Result<void> RocksStorage::sync_log() {
    const std::uint64_t logged = logged_bytes_;
    if (logged == synced_bytes_) return {};
    if (is_behind()) {
        std::this_thread::sleep_for(events_->delay());
        events_->measure_backlog(*database_);
    }
    const rocksdb::Status status = database_->SyncWAL();
    // Only the directory is left that can have failed.
    if (!status.ok()) end_process(options_.directory, status.IsNoSpace() ? ENOSPC : EIO);
    raise(synced_bytes_, logged);
    return {};
}

}  // namespace dynamo::rocks
