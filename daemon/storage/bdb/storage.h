// The engine of bdb.h. bdb.cc has its reads and writes, damage.cc what it does about damage.
//
// Threads: one owner at a time
// Errors:  as storage.h
#pragma once

#include "daemon/storage/bdb/helper.h"
#include "daemon/storage/bdb/read_ahead.h"
#include "daemon/storage/bdb/repack.h"
#include "daemon/storage/bdb/repair.h"
#include "daemon/storage/bdb/scan_prefetch.h"
#include "daemon/storage/bdb/scrub.h"
#include "daemon/storage/bdb/write_cost.h"
#include "daemon/storage/format/log_syncer.h"

namespace dynamo {

// Most rows fit into this. A larger one is found again, and read into memory of its size: to copy
// it from here would take longer.
inline constexpr std::size_t usual_value_bytes = 64u << 10;

class BdbStorage final : public Storage {
  public:
    explicit BdbStorage(std::unique_ptr<BdbEnvironment> environment)
        : environment_(std::move(environment)),
          tables_(*environment_),
          journal_(*environment_, tables_),
          repack_(*environment_, tables_),
          notes_(*environment_->options().rules),
          repair_(*environment_, tables_, notes_),
          scrub_(*environment_, tables_, journal_),
          read_ahead_(environment_->options().slow_read) {}
    BdbStorage(const BdbStorage&) = delete;
    BdbStorage& operator=(const BdbStorage&) = delete;
    ~BdbStorage() override;

    /// Compares what recovery found with the high-water mark; the helper runs after that.
    [[nodiscard]] Result<void> start();

    [[nodiscard]] Result<std::optional<Bytes>> get(Table table, BytesView key) override;
    void expect(Table table, std::uint64_t position, BytesView rest) override;
    void read_expected() override { read_ahead_.read(); }
    [[nodiscard]] bool waits_for_disk() const override { return read_ahead_.is_useful(); }
    [[nodiscard]] Result<void> put(Table table, BytesView key, BytesView value) override;
    [[nodiscard]] Result<void> erase(Table table, BytesView key) override;
    [[nodiscard]] Result<void> scan(Table table, BytesView first, BytesView end,
                                    const Visit& visit) override;
    [[nodiscard]] Result<void> scan_reverse(Table table, BytesView first, BytesView end,
                                            const Visit& visit) override;
    [[nodiscard]] Result<void> drop(Table table) override;
    [[nodiscard]] Result<void> commit(Durability durability) override;
    [[nodiscard]] std::uint64_t begin_sync() override { return log_syncer_->begin(); }
    [[nodiscard]] std::uint64_t synced() const override { return log_syncer_->synced(); }
    void call_after_sync(const std::function<void()>& call) override {
        log_syncer_->call_after_sync(call);
    }
    [[nodiscard]] bool has_changes() const override { return transaction_ != nullptr; }
    void rollback() override;
    [[nodiscard]] Result<Usage> usage() override;
    [[nodiscard]] Result<bool> tidy(const Upkeep& upkeep) override;
    void flush() override { is_flush_due_ = true; }
    [[nodiscard]] bool is_flushing() const override {
        return is_flush_due_ || helper_->is_hurried();
    }
    [[nodiscard]] Result<void> make_durable(bool secures_notes) override;
    [[nodiscard]] Result<void> lock_out_older_releases(unsigned format) override {
        return journal_.lock_out_older_releases(format);
    }
    [[nodiscard]] std::optional<Error> broken() const override { return environment_->broken(); }

    [[nodiscard]] Result<Scrubbed> scrub(BytesView first) override;
    [[nodiscard]] const std::map<Table, Salvage>& salvaged() const override {
        return notes_.salvaged();
    }

  private:
    /// Makes the attempt once more if it has met damage that could be repaired.
    template <typename Attempt>
    [[nodiscard]] auto retrying(Table table, const Attempt& attempt) {
        const bool was_poisoned = poison_.has_value();
        auto done = attempt();
        if (!done && done.error().code == Code::corrupt &&
            repair_after(table, done.error(), was_poisoned))
            done = attempt();
        return done;
    }
    /// Returns false if the table stays damaged; `error` then says for how long.
    [[nodiscard]] bool repair_after(Table table, Error& error, bool was_poisoned);
    [[nodiscard]] Result<void> repair(Table table);
    [[nodiscard]] Result<void> repair_at_start();
    /// Repairs a file that another thread or the upkeep has found damaged, and the log. Returns
    /// whether there was one.
    [[nodiscard]] Result<bool> repair_noted();
    /// Asks for the checkpoint that deletes a damaged log file, once no journal begins there.
    void follow_damaged_log();
    [[nodiscard]] Result<void> repair_file(const std::string& name);
    /// As Usage::trouble.
    [[nodiscard]] std::string trouble() const;

    [[nodiscard]] Result<std::optional<Bytes>> get_once(Table table, BytesView key);
    [[nodiscard]] Result<void> put_once(Table table, BytesView key, BytesView value);
    [[nodiscard]] Result<void> erase_once(Table table, BytesView key);
    /// Tells the log and `notes_` of a change.
    [[nodiscard]] Result<void> repeat(Table table, Entry change, BytesView key, BytesView value);
    [[nodiscard]] Result<bool> repack(const Upkeep& upkeep);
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
    KeptNotes notes_;
    BdbRepair repair_;
    BdbScrub scrub_;
    std::unique_ptr<HighWater> high_water_;
    std::optional<BdbHelper> helper_;
    std::optional<LogSyncer> log_syncer_;
    std::uint64_t commits_ = 0;
    bool is_started_ = false;
    bool is_flush_due_ = false;
    unsigned scans_ = 0;             // that are running: no file may be replaced under them
    std::uint32_t damaged_log_ = 0;  // number of a file that has to go; 0: none
    std::chrono::steady_clock::time_point scrub_waits_until_;
    std::chrono::steady_clock::time_point next_repair_;  // after one has failed
    std::string repair_failure_;                         // why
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
    ScanPrefetch prefetch_;
    BdbWriteCost write_cost_;
};

/// Creates the files of a new store, with a log that begins in the file of that number. The
/// `adopted` tables get their files from the caller.
[[nodiscard]] Result<void> make_environment(const StorageOptions& options,
                                            std::uint32_t first_log_file,
                                            std::span<const TableFile> adopted);

}  // namespace dynamo
