#include "daemon/storage/bdb/bdb.h"

#include <db_cxx.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <optional>
#include <string>
#include <utility>

#include "daemon/fs/files.h"
#include "daemon/storage/bdb/dbt.h"
#include "daemon/storage/bdb/hooks/process.h"
#include "daemon/storage/bdb/hooks/system.h"
#include "daemon/storage/bdb/storage.h"
#include "libdynamo/base/check.h"

namespace dynamo {
namespace {

int move_cursor(Dbc& cursor, Dbt& key, Dbt& value, u_int32_t where) {
    return sparing_unsynced_pages([&] { return cursor.get(&key, &value, where); });
}

}  // namespace

Result<void> BdbStorage::start() {
    if (auto opened = tables_.open(); !opened) return opened;
    commits_ = tables_.commits();
    if (auto opened = journal_.open(); !opened) return opened;
    const std::string& place = environment_->place();
    const auto mark_file = environment_->options().directory / high_water_file;
    const auto old_mark = HighWater::read(mark_file, {});
    if (!old_mark) return std::unexpected(old_mark.error());
    // The log has been checked against the note of the checkpoint instead.
    if (!*old_mark) (void)::unlink(mark_file.c_str());
    auto mark = HighWater::open(mark_file, boot_name());
    if (!mark) return std::unexpected(mark.error());
    const std::uint64_t least = (*mark)->must_reach();
    if (commits_ < least)
        return fail(Code::corrupt, "data was lost: the log in " + place + " ends at commit " +
                                       std::to_string(commits_) + ", but commit " +
                                       std::to_string(least) + " was acknowledged");
    if (auto begun = (*mark)->begin(commits_); !begun) return begun;
    high_water_ = std::move(*mark);
    helper_.emplace(*environment_, *high_water_, journal_, notes_, tables_);
    helper_->note(commits_);
    log_syncer_.emplace(
        LogSyncer::EngineLog{
            [this] { return environment_->log_bytes(); },
            [this] { return environment_->sync_log(); },
            [this] { return environment_->page_guard().late_logs().has_waiting(); }},
        *high_water_, commits_);
    if (auto repaired = repair_at_start(); !repaired) return repaired;
    is_started_ = true;
    if (environment_->versions().origin() != PageVersions::Origin::here) helper_->hurry();
    // Its note has to be there before the first crash. If that fails, the helper tries again.
    (void)helper_->checkpoint();
    helper_->start();
    tables_.prepare_dropped();
    return {};
}

BdbStorage::~BdbStorage() {
    rollback();
    tables_.finish_file_work();
    log_syncer_.reset();
    if (!is_started_) return;
    helper_->stop();
    helper_->hurry();
    auto ended = helper_->checkpoint();
    if (ended) ended = journal_.close();
    if (!ended) environment_->notice(StorageNotice::warning, ended.error().message);
}

Error BdbStorage::error(int code, std::string_view doing, Table table) const {
    return environment_->error(code, std::string(doing) + " " + tables_.file_of(table));
}

std::unexpected<Error> BdbStorage::poison(Error error) {
    if (!poison_) poison_ = error;
    return std::unexpected(std::move(error));
}

void BdbStorage::expect(Table table, std::uint64_t position, BytesView /*rest*/) {
    const auto db = tables_.to_read(table);
    if (db && *db != nullptr) read_ahead_.add(**db, position);
}

Result<std::optional<Bytes>> BdbStorage::get(Table table, BytesView key) {
    return retrying(table, [&] { return get_once(table, key); });
}

Result<std::optional<Bytes>> BdbStorage::get_once(Table table, BytesView key) {
    BdbReadAhead::Watch watch(read_ahead_);
    const auto db = tables_.to_read(table);
    if (!db) return std::unexpected(db.error());
    if (*db == nullptr) return std::nullopt;
    Dbt value;
    value.set_flags(DB_DBT_USERMEM);
    value.set_data(value_.data());
    value.set_ulen(static_cast<u_int32_t>(value_.size()));
    int code = seek(**db, table, key, value);
    if (code == 0) return Bytes(view_of(value));
    Bytes large;
    if (code == DB_BUFFER_SMALL) {
        watch.note_large();
        large.resize_and_overwrite(value.get_size(), [&](char* room, std::size_t size) {
            value.set_data(room);
            value.set_ulen(static_cast<u_int32_t>(size));
            code = seek(**db, table, key, value);
            return code == 0 ? value.get_size() : 0;
        });
    }
    if (code == 0) return large;
    if (code == DB_NOTFOUND) return std::nullopt;
    return std::unexpected(error(code, "read", table));
}

int BdbStorage::seek(Db& db, Table table, BytesView key, Dbt& value) {
    const SpareUnsyncedPages reading;
    Dbt key_dbt = dbt_of(key);
    if (transaction_ == nullptr) return db.get(nullptr, &key_dbt, &value, 0);
    if (position_.cursor == nullptr || position_.table != table) {
        forget_position();
        if (const int code = db.cursor(transaction_, &position_.cursor, 0)) return code;
        position_.table = table;
    }
    // The row that was read last is often read again before it is written.
    if (position_.stands && position_.key == key)
        return position_.cursor->get(&key_dbt, &value, DB_CURRENT);
    const int code = position_.cursor->get(&key_dbt, &value, DB_SET);
    position_.stands = code == 0;
    if (position_.stands) position_.key.assign(key);
    return code;
}

void BdbStorage::forget_position() {
    if (position_.cursor != nullptr) (void)position_.cursor->close();
    position_.cursor = nullptr;
    position_.stands = false;
}

Result<void> BdbStorage::begin() {
    if (poison_) return std::unexpected(*poison_);
    if (transaction_ != nullptr) return {};
    if (const int code = environment_->handle().txn_begin(nullptr, &transaction_, 0)) {
        transaction_ = nullptr;
        return poison(environment_->error(code, "begin a transaction"));
    }
    return {};
}

Result<void> BdbStorage::put(Table table, BytesView key, BytesView value) {
    if (auto fits = check_row(key, value); !fits) return fits;
    const auto done = retrying(table, [&] { return put_once(table, key, value); });
    if (table.kind == Table::Kind::objects) write_cost_.count(key.size() + value.size());
    return done ? repeat(table, Entry::put, key, value) : done;
}

Result<void> BdbStorage::repeat(Table table, Entry change, BytesView key, BytesView value) {
    const PutOffLogSync writing;
    if (auto logged = journal_.repeat(commits_ + 1, table, change, key, value); !logged)
        return poison(logged.error());
    if (table != Table::notes()) return {};
    if (change == Entry::put)
        notes_.put(key, value);
    else if (change == Entry::erase)
        notes_.erase(key);
    else
        notes_.clear();
    return {};
}

Result<void> BdbStorage::put_once(Table table, BytesView key, BytesView value) {
    const PutOffLogSync writing;
    if (auto begun = begin(); !begun) return begun;
    if (table.kind == Table::Kind::journal) {
        auto written = journal_.put(transaction_, commits_ + 1, table.partition, key, value);
        return written ? written : poison(written.error());
    }
    const auto db = tables_.to_write(transaction_, table);
    if (!db) return poison(db.error());
    Dbt key_dbt = dbt_of(key);
    Dbt value_dbt = dbt_of(value);
    const bool stands = position_.stands && position_.table == table && position_.key == key;
    if (!stands) forget_position();
    const int code = sparing_unsynced_pages([&] {
        return stands ? position_.cursor->put(&key_dbt, &value_dbt, DB_CURRENT)
                      : (*db)->put(transaction_, &key_dbt, &value_dbt, 0);
    });
    if (code != 0) return poison(error(code, "write to", table));
    auto copied = repack_.also_put(transaction_, table, key, value);
    return copied ? copied : poison(copied.error());
}

Result<void> BdbStorage::erase(Table table, BytesView key) {
    const auto done = retrying(table, [&] { return erase_once(table, key); });
    return done ? repeat(table, Entry::erase, key, {}) : done;
}

Result<void> BdbStorage::erase_once(Table table, BytesView key) {
    const PutOffLogSync writing;
    if (auto begun = begin(); !begun) return begun;
    forget_position();
    const auto db = tables_.to_erase(table);
    if (!db) return poison(db.error());
    if (*db == nullptr) return {};
    Dbt key_dbt = dbt_of(key);
    const int code = sparing_unsynced_pages([&] { return (*db)->del(transaction_, &key_dbt, 0); });
    if (code != 0 && code != DB_NOTFOUND) return poison(error(code, "erase from", table));
    auto copied = repack_.also_erase(transaction_, table, key);
    return copied ? copied : poison(copied.error());
}

Result<void> BdbStorage::scan(Table table, BytesView first, BytesView end, const Visit& visit) {
    if (table.kind != Table::Kind::journal) {
        bool is_repeated = false;
        Bytes next(first);
        return retrying(table, [&]() -> Result<void> {
            // The caller would take the rows that are left for all.
            if (std::exchange(is_repeated, true) && is_incomplete(table))
                return fail(Code::storage,
                            name_of(table) + " was damaged, and has just been salvaged; try again");
            ++scans_;
            auto scanned = scan_file(table, Bytes(next), [&](BytesView key, BytesView value) {
                if (!is_before_end(key, end)) return false;
                next.assign(key).push_back('\0');
                return visit(key, value);
            });
            --scans_;
            return scanned;
        });
    }
    // What format 1 wrote is older.
    bool goes_on = true;
    const auto take = [&](BytesView key, BytesView value) {
        goes_on = is_before_end(key, end) && visit(key, value);
        return goes_on;
    };
    auto scanned = scan_file(table, first, take);
    if (!scanned || !goes_on) return scanned;
    return journal_.scan(table.partition, first, commits_, take);
}

Result<void> BdbStorage::scan_file(Table table, BytesView first, const Visit& visit) {
    const auto db = tables_.to_read(table);
    if (!db) return std::unexpected(db.error());
    if (*db == nullptr) return {};
    Dbc* cursor = nullptr;
    if (const int code = (*db)->cursor(transaction_, &cursor, 0))
        return std::unexpected(error(code, "scan", table));
    Dbt key = dbt_of(first);
    Dbt value;
    int code = move_cursor(*cursor, key, value, first.empty() ? DB_FIRST : DB_SET_RANGE);
    for (std::size_t rows = 1; code == 0 && visit(view_of(key), view_of(value)); ++rows) {
        if (rows % ScanPrefetch::rows_per_step == 0 && table.kind == Table::Kind::objects)
            prefetch_.step(table.partition, **db);
        code = move_cursor(*cursor, key, value, DB_NEXT);
    }
    (void)cursor->close();
    if (code != 0 && code != DB_NOTFOUND) return std::unexpected(error(code, "scan", table));
    return {};
}

Result<void> BdbStorage::scan_reverse(Table table, BytesView first, BytesView end,
                                      const Visit& visit) {
    if (table.kind == Table::Kind::journal) return Storage::scan_reverse(table, first, end, visit);
    if (end <= first) return {};
    Bytes before(end);
    return retrying(table, [&]() -> Result<void> {
        const auto db = tables_.to_read(table);
        if (!db) return std::unexpected(db.error());
        if (*db == nullptr) return {};
        Dbc* cursor = nullptr;
        if (const int code = (*db)->cursor(transaction_, &cursor, 0))
            return std::unexpected(error(code, "scan", table));
        Dbt key = dbt_of(before);
        Dbt value;
        int code = move_cursor(*cursor, key, value, DB_SET_RANGE);
        if (code == 0 || code == DB_NOTFOUND)
            code = move_cursor(*cursor, key, value, code == 0 ? DB_PREV : DB_LAST);
        ++scans_;
        while (code == 0 && view_of(key) >= first &&
               visit(before.assign(view_of(key)), view_of(value)))
            code = move_cursor(*cursor, key, value, DB_PREV);
        --scans_;
        (void)cursor->close();
        if (code != 0 && code != DB_NOTFOUND) return std::unexpected(error(code, "scan", table));
        return {};
    });
}

Result<void> BdbStorage::drop(Table table) {
    const PutOffLogSync writing;
    if (auto begun = begin(); !begun) return begun;
    forget_position();
    if (table.kind == Table::Kind::journal)
        if (auto dropped = journal_.drop(transaction_, table.partition); !dropped)
            return poison(dropped.error());
    if (auto dropped = tables_.drop(transaction_, table); !dropped) return poison(dropped.error());
    repack_.dropped(table);
    return repeat(table, Entry::drop, {}, {});
}

Result<void> BdbStorage::commit(Durability durability) {
    if (poison_) {
        Error error = *poison_;
        rollback();
        return std::unexpected(std::move(error));
    }
    if (transaction_ == nullptr) {
        tables_.settled();
        return durability == Durability::sync ? log_syncer_->finish() : Result<void>{};
    }
    forget_position();
    const std::uint64_t number = commits_ + 1;
    std::optional<PutOffLogSync> writing(std::in_place);
    const auto log_end = journal_.before_commit(number);
    const Result<void> complete = log_end ? tables_.set_commits(transaction_, number, *log_end)
                                          : std::unexpected(log_end.error());
    if (!complete) {
        writing.reset();
        rollback();
        return complete;
    }
    // After a loss of power the catalog must not name a file that was deleted.
    if (tables_.deletes_at_once()) durability = Durability::sync;
    const u_int32_t flags =
        durability == Durability::sync ? u_int32_t{DB_TXN_SYNC} : u_int32_t{DB_TXN_WRITE_NOSYNC};
    if (durability == Durability::sync) writing.reset();
    // The transaction object is invalid after this call; if the call fails, the transaction is
    // undone.
    if (const int code = std::exchange(transaction_, nullptr)->commit(flags)) {
        writing.reset();
        undone();
        return std::unexpected(environment_->error(code, "commit"));
    }
    // The library reports success if the commit is the first in a log file that it cannot open
    // (__log_flush_commit in log_put.c). After a real success this finds nothing to do.
    if (durability == Durability::sync)
        if (const auto synced = environment_->sync_log(); !synced)
            end_process(synced.error().message +
                        "; whether the last commit is stored is uncertain");
    commits_ = number;
    (void)high_water_->note(number, durability);
    log_syncer_->committed(number, durability);
    tables_.committed();
    repack_.committed();
    journal_.committed();
    notes_.commit(number);
    // Last, because the note of a checkpoint says that the journals have this commit.
    helper_->note(number);
    return {};
}

Result<void> BdbStorage::make_durable(bool secures_notes) {
    // Before the sync, which has to cover their commit.
    VitalNotes vital = secures_notes ? notes_.committed() : VitalNotes{};
    if (auto synced = log_syncer_->sync_all(); !synced) return synced;
    if (secures_notes) helper_->save_vital_notes(std::move(vital));
    return {};
}

void BdbStorage::rollback() {
    poison_.reset();
    forget_position();
    if (transaction_ == nullptr) return;
    if (const int code = std::exchange(transaction_, nullptr)->abort())
        environment_->notice(StorageNotice::error,
                             environment_->error(code, "undo a transaction").message);
    undone();
}

void BdbStorage::undone() {
    tables_.rolled_back();
    repack_.rolled_back();
    journal_.rolled_back();
    notes_.rollback();
}

Result<Usage> BdbStorage::usage() {
    const auto free = free_bytes_at(environment_->options().directory);
    if (!free) return std::unexpected(free.error());
    // Changes that are only in the log still have to be written to the tables.
    std::uint64_t pending = helper_->pending_bytes();
    // What a checkpoint has written would count twice, and a disk with room would seem full.
    if (pending > *free / 4) pending -= std::min(pending, helper_->checkpoint_growth());
    // To give space back, a partition is copied when a quarter of it is unused. Before that,
    // deletes log their values, and no checkpoint deletes the last log file.
    const std::uint64_t reserved =
        helper_->max_partition_bytes() / 4 * 3 +
        std::min(environment_->bytes_per_log_file(), helper_->stored_bytes() / 4);
    return Usage{.stored_bytes = helper_->stored_bytes() + pending,
                 .free_bytes = *free - std::min(*free, pending),
                 .pending_bytes = pending,
                 .checkpoints = helper_->checkpoints(),
                 .sync_time = log_syncer_->sync_time(),
                 .reserved_bytes = reserved,
                 .trouble = trouble()};
}

Result<bool> BdbStorage::tidy(const Upkeep& upkeep) {
    if (std::exchange(is_flush_due_, false)) helper_->hurry();
    write_cost_.look(*environment_);
    const auto repaired = repair_noted();
    if (!repaired || *repaired) return repaired;
    auto more = repack(upkeep);
    // The next call repairs the file.
    if (!more && !environment_->is_stopped() && !environment_->versions().damaged().empty()) {
        environment_->forget_damage();
        return true;
    }
    return more;
}

Result<bool> BdbStorage::repack(const Upkeep& upkeep) {
    helper_->note_short(upkeep.is_short);
    auto now = usage();
    if (now && upkeep.is_short) {
        helper_->reclaim_log(now->free_bytes - std::min(now->free_bytes, upkeep.least_free));
        now = usage();
    }
    if (!now) return std::unexpected(now.error());
    const std::uint64_t room = now->free_bytes - std::min(now->free_bytes, upkeep.least_free);
    if (!repack_.is_copying(room)) return repack_.look(room, upkeep.is_short);
    if (auto begun = begin(); !begun) return std::unexpected(begun.error());
    if (auto copied = repack_.copy_some(transaction_, upkeep.is_short); !copied) {
        rollback();
        return std::unexpected(copied.error());
    }
    if (auto done = commit(Durability::os); !done) return std::unexpected(done.error());
    return true;
}

namespace {

Result<void> check_options(const StorageOptions& options) {
    const auto page = options.page_bytes;
    if (!std::has_single_bit(page) || page < 512 || page > 65536)
        return fail(Code::bad_request, "a page of " + std::to_string(page) +
                                           " bytes is not a power of two from 512 to 65536");
    if (options.cache_bytes < least_cache_bytes)
        return fail(Code::bad_request, "a cache of " + std::to_string(options.cache_bytes) +
                                           " bytes is below the minimum of 1 MiB");
    return {};
}

}  // namespace

Result<void> make_environment(const StorageOptions& options, std::uint32_t first_log_file,
                              std::span<const TableFile> adopted) {
    if (auto begun = begin_making(options.directory); !begun) return begun;
    if (first_log_file > 1)
        if (auto made = replace_file(options.directory / log_file_name(first_log_file),
                                     BdbEnvironment::first_log_file(options.directory));
            !made)
            return made;
    {
        const WithoutSync nothing_to_lose_yet;
        auto environment = BdbEnvironment::open(options);
        if (!environment) return std::unexpected(environment.error());
        BdbTables tables(**environment);
        if (auto opened = tables.open(); !opened) return opened;
        if (auto made = tables.make_all(); !made) return made;
        for (const TableFile& file : adopted)
            if (auto named = tables.adopt(file.table, file.generation); !named) return named;
        // The first real open then has nothing to replay.
        if (const int code = (*environment)->handle().txn_checkpoint(0, 0, DB_FORCE))
            return std::unexpected((*environment)->error(code, "take the first checkpoint"));
    }
    return finish_making(options.directory);
}

Result<std::unique_ptr<Storage>> open_bdb(const StorageOptions& options) {
    DYN_CHECK(options.rules != nullptr);
    if (auto sound = check_options(options); !sound) return std::unexpected(sound.error());
    if (auto ready = prepare_directory(options.directory); !ready)
        return std::unexpected(ready.error());
    const auto format = look_at_format(options.directory);
    if (!format) return std::unexpected(format.error());
    if (*format == BdbFormat::to_be_made)
        if (auto made = make_environment(options, 1, {}); !made)
            return std::unexpected(made.error());
    auto environment = BdbEnvironment::open(options);
    if (!environment) return std::unexpected(environment.error());
    auto storage = std::make_unique<BdbStorage>(std::move(*environment));
    if (auto started = storage->start(); !started) return std::unexpected(started.error());
    return storage;
}

}  // namespace dynamo
