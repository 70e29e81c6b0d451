#include "daemon/storage/bdb.h"

#include <db_cxx.h>

#include <algorithm>
#include <bit>
#include <optional>
#include <string>
#include <utility>

#include "daemon/storage/bdb_dbt.h"
#include "daemon/storage/bdb_environment.h"
#include "daemon/storage/bdb_format.h"
#include "daemon/storage/bdb_helper.h"
#include "daemon/storage/bdb_journal.h"
#include "daemon/storage/bdb_log_syncer.h"
#include "daemon/storage/bdb_process.h"
#include "daemon/storage/bdb_read_ahead.h"
#include "daemon/storage/bdb_repack.h"
#include "daemon/storage/bdb_system.h"
#include "daemon/storage/bdb_tables.h"
#include "daemon/storage/files.h"
#include "daemon/storage/high_water.h"

namespace dynamo {
namespace {

// Most rows fit into this. A larger one is found again, and read into memory of its size: to copy
// it from here would take longer.
constexpr std::size_t usual_value_bytes = 64u << 10;

class BdbStorage final : public Storage {
  public:
    explicit BdbStorage(std::unique_ptr<BdbEnvironment> environment)
        : environment_(std::move(environment)),
          tables_(*environment_),
          journal_(*environment_, tables_),
          repack_(*environment_, tables_),
          read_ahead_(environment_->options().slow_read) {}
    BdbStorage(const BdbStorage&) = delete;
    BdbStorage& operator=(const BdbStorage&) = delete;
    ~BdbStorage() override;

    /// Compares what recovery found with the high-water mark; the helper runs after that.
    [[nodiscard]] Result<void> start();

    [[nodiscard]] Result<std::optional<Bytes>> get(Table table, BytesView key) override;
    void expect(Table table, std::uint64_t position) override;
    void read_expected() override { read_ahead_.read(); }
    [[nodiscard]] bool waits_for_disk() const override { return read_ahead_.is_useful(); }
    [[nodiscard]] Result<void> put(Table table, BytesView key, BytesView value) override;
    [[nodiscard]] Result<void> erase(Table table, BytesView key) override;
    [[nodiscard]] Result<void> scan(Table table, BytesView first, const Visit& visit) override;
    [[nodiscard]] Result<void> drop(Table table) override;
    [[nodiscard]] Result<void> commit(Durability durability) override;
    [[nodiscard]] bool has_changes() const override { return transaction_ != nullptr; }
    void rollback() override;
    [[nodiscard]] Result<Usage> usage() override;
    [[nodiscard]] Result<bool> tidy(const Upkeep& upkeep) override;
    [[nodiscard]] Result<void> lock_out_older_releases(unsigned format) override {
        return journal_.lock_out_older_releases(format);
    }
    [[nodiscard]] std::optional<Error> broken() const override { return environment_->broken(); }

    /// Finds damage that only a later read would meet; no other call may follow.
    [[nodiscard]] Result<void> read_everything();

  private:
    [[nodiscard]] Result<void> begin();
    [[nodiscard]] std::unexpected<Error> poison(Error error);
    /// Visits the rows that are in the table's own file.
    [[nodiscard]] Result<void> scan_file(Table table, BytesView first, const Visit& visit);
    [[nodiscard]] int seek(Db& db, Table table, BytesView key, Dbt& value);
    void forget_position();
    /// The present transaction was rolled back.
    void undone();
    [[nodiscard]] Error error(int code, std::string_view doing, Table table) const;

    std::unique_ptr<BdbEnvironment> environment_;
    BdbTables tables_;
    BdbJournal journal_;
    BdbRepack repack_;
    std::unique_ptr<HighWater> high_water_;
    std::optional<BdbHelper> helper_;
    std::optional<BdbLogSyncer> log_syncer_;
    std::uint64_t commits_ = 0;
    DbTxn* transaction_ = nullptr;  // begins with the first write after a commit
    std::optional<Error> poison_;   // why the present transaction cannot be committed

    // Cursor position of the last read in the present transaction. Nearly every write is of the row
    // that was read just before it; at the cursor it needs no second search in the tree.
    struct Position {
        Dbc* cursor = nullptr;
        Table table;
        bool stands = false;  // on a row, whose key is `key`
        Bytes key;
    };
    Position position_;
    Bytes value_ = Bytes(usual_value_bytes, '\0');
    BdbReadAhead read_ahead_;
};

Result<void> BdbStorage::read_everything() {
    const auto all = [](BytesView, BytesView) { return true; };
    const auto journals = static_cast<std::uint16_t>(tables_.log_starts().size());
    for (std::uint16_t journal = 0; journal < journals; ++journal)
        if (auto read = journal_.scan(journal, {}, commits_, all); !read) return read;
    return tables_.read_everything();
}

Result<void> BdbStorage::start() {
    if (auto opened = tables_.open(); !opened) return opened;
    commits_ = tables_.commits();
    journal_.open();
    const std::string& place = environment_->place();
    auto mark = HighWater::open(environment_->options().directory / "high-water", boot_name());
    if (!mark) return std::unexpected(mark.error());
    const std::uint64_t least = (*mark)->must_reach();
    if (commits_ < least)
        return fail(Code::corrupt, "data was lost: the log in " + place + " ends at commit " +
                                       std::to_string(commits_) + ", but commit " +
                                       std::to_string(least) +
                                       " was acknowledged (remove the file high-water to open it "
                                       "with what is left)");
    if (auto begun = (*mark)->begin(commits_); !begun) return begun;
    high_water_ = std::move(*mark);
    helper_.emplace(*environment_, *high_water_, journal_);
    helper_->note(commits_);
    helper_->start();
    log_syncer_.emplace(*environment_);
    return {};
}

BdbStorage::~BdbStorage() {
    rollback();
    if (!helper_) return;
    log_syncer_.reset();
    helper_->stop();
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

void BdbStorage::expect(Table table, std::uint64_t position) {
    const auto db = tables_.to_read(table);
    if (db && *db != nullptr) read_ahead_.add(**db, position);
}

Result<std::optional<Bytes>> BdbStorage::get(Table table, BytesView key) {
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
    if (position_.stands && position_.table == table && position_.key == key) {
        if (const int code = position_.cursor->put(&key_dbt, &value_dbt, DB_CURRENT))
            return poison(error(code, "write to", table));
    } else {
        forget_position();
        if (const int code = (*db)->put(transaction_, &key_dbt, &value_dbt, 0))
            return poison(error(code, "write to", table));
    }
    auto copied = repack_.also_put(transaction_, table, key, value);
    return copied ? copied : poison(copied.error());
}

Result<void> BdbStorage::erase(Table table, BytesView key) {
    const PutOffLogSync writing;
    if (auto begun = begin(); !begun) return begun;
    forget_position();
    const auto db = tables_.to_erase(table);
    if (!db) return poison(db.error());
    if (*db == nullptr) return {};
    Dbt key_dbt = dbt_of(key);
    const int code = (*db)->del(transaction_, &key_dbt, 0);
    if (code != 0 && code != DB_NOTFOUND) return poison(error(code, "erase from", table));
    auto copied = repack_.also_erase(transaction_, table, key);
    return copied ? copied : poison(copied.error());
}

Result<void> BdbStorage::scan(Table table, BytesView first, const Visit& visit) {
    if (table.kind != Table::Kind::journal) return scan_file(table, first, visit);
    // What format 1 wrote is older.
    bool goes_on = true;
    auto scanned = scan_file(
        table, first, [&](BytesView key, BytesView value) { return goes_on = visit(key, value); });
    if (!scanned || !goes_on) return scanned;
    return journal_.scan(table.partition, first, commits_, visit);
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
    int code = cursor->get(&key, &value, first.empty() ? DB_FIRST : DB_SET_RANGE);
    while (code == 0 && visit(view_of(key), view_of(value)))
        code = cursor->get(&key, &value, DB_NEXT);
    (void)cursor->close();
    if (code != 0 && code != DB_NOTFOUND) return std::unexpected(error(code, "scan", table));
    return {};
}

Result<void> BdbStorage::drop(Table table) {
    if (auto begun = begin(); !begun) return begun;
    forget_position();
    if (table.kind == Table::Kind::journal)
        if (auto dropped = journal_.drop(transaction_, table.partition); !dropped)
            return poison(dropped.error());
    if (auto dropped = tables_.drop(transaction_, table); !dropped) return poison(dropped.error());
    repack_.dropped(table);
    return {};
}

Result<void> BdbStorage::commit(Durability durability) {
    if (poison_) {
        Error error = *poison_;
        rollback();
        return std::unexpected(std::move(error));
    }
    if (transaction_ == nullptr) {
        tables_.settled();
        return {};
    }
    forget_position();
    const std::uint64_t number = commits_ + 1;
    const auto log_end = journal_.before_commit(number);
    const Result<void> complete = log_end ? tables_.set_commits(transaction_, number, *log_end)
                                          : std::unexpected(log_end.error());
    if (!complete) {
        rollback();
        return complete;
    }
    // After a loss of power the catalog must not name a file that was deleted.
    if (tables_.deletes_files()) durability = Durability::sync;
    const u_int32_t flags =
        durability == Durability::sync ? u_int32_t{DB_TXN_SYNC} : u_int32_t{DB_TXN_WRITE_NOSYNC};
    std::optional<PutOffLogSync> writing;
    if (durability == Durability::os) writing.emplace();
    // The transaction object is invalid after this call; if the call fails, the transaction is
    // undone.
    if (const int code = std::exchange(transaction_, nullptr)->commit(flags)) {
        undone();
        return std::unexpected(environment_->error(code, "commit"));
    }
    commits_ = number;
    (void)high_water_->note(number, durability);
    helper_->note(number);
    log_syncer_->committed(durability);
    tables_.committed();
    repack_.committed();
    journal_.committed();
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
}

Result<Usage> BdbStorage::usage() {
    const auto free = free_bytes_at(environment_->options().directory);
    if (!free) return std::unexpected(free.error());
    // Changes that are only in the log still have to be written to the tables.
    const std::uint64_t pending = helper_->pending_bytes();
    return Usage{.stored_bytes = helper_->stored_bytes() + pending,
                 .free_bytes = *free - std::min(*free, pending),
                 .pending_bytes = pending,
                 .checkpoints = helper_->checkpoints()};
}

Result<bool> BdbStorage::tidy(const Upkeep& upkeep) {
    const auto now = usage();
    if (!now) return std::unexpected(now.error());
    helper_->note_short(upkeep.is_short);
    const std::uint64_t room = now->free_bytes - std::min(now->free_bytes, upkeep.least_free);
    if (!repack_.is_copying(room)) return repack_.look(room, upkeep.is_short);
    if (auto begun = begin(); !begun) return std::unexpected(begun.error());
    if (auto copied = repack_.copy_some(transaction_); !copied) {
        rollback();
        return std::unexpected(copied.error());
    }
    if (auto done = commit(Durability::os); !done) return std::unexpected(done.error());
    return true;
}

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

Result<void> make_environment(const StorageOptions& options) {
    if (auto begun = begin_making(options.directory); !begun) return begun;
    {
        const WithoutSync nothing_to_lose_yet;
        auto environment = BdbEnvironment::open(options);
        if (!environment) return std::unexpected(environment.error());
        BdbTables tables(**environment);
        if (auto opened = tables.open(); !opened) return opened;
        if (auto made = tables.make_all(); !made) return made;
        // The first real open then has nothing to replay.
        if (const int code = (*environment)->handle().txn_checkpoint(0, 0, DB_FORCE))
            return std::unexpected((*environment)->error(code, "take the first checkpoint"));
    }
    return finish_making(options.directory);
}

Result<std::unique_ptr<BdbStorage>> open_any(const StorageOptions& options) {
    if (auto sound = check_options(options); !sound) return std::unexpected(sound.error());
    if (auto ready = prepare_directory(options.directory); !ready)
        return std::unexpected(ready.error());
    const auto format = look_at_format(options.directory);
    if (!format) return std::unexpected(format.error());
    if (*format == BdbFormat::to_be_made)
        if (auto made = make_environment(options); !made) return std::unexpected(made.error());
    auto environment = BdbEnvironment::open(options);
    if (!environment) return std::unexpected(environment.error());
    auto storage = std::make_unique<BdbStorage>(std::move(*environment));
    if (auto started = storage->start(); !started) return std::unexpected(started.error());
    return storage;
}

}  // namespace

Result<std::unique_ptr<Storage>> open_bdb(const StorageOptions& options) {
    return open_any(options);
}

Result<void> check_bdb(const StorageOptions& options) {
    const auto storage = open_any(options);
    if (!storage) return std::unexpected(storage.error());
    return (*storage)->read_everything();
}

}  // namespace dynamo
