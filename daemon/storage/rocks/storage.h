// The engine on RocksDB, for data that is larger than the memory (paper section 5).
//
// A transaction is a map of changes, which reads look at first, and one write batch at its commit.
//
// Threads: one owner at a time; syncs, flushes, compactions and reads ahead have their own
// Errors:  as daemon/storage/storage.h
#pragma once

#include <future>
#include <map>
#include <set>

#include "daemon/fs/ballast.h"
#include "daemon/storage/format/kept_notes.h"
#include "daemon/storage/format/log_syncer.h"
#include "daemon/storage/format/read_ahead.h"
#include "daemon/storage/rocks/compactor.h"
#include "daemon/storage/rocks/key_lists.h"
#include "daemon/storage/rocks/scrub.h"

namespace dynamo::rocks {

class RocksStorage final : public Storage {
  public:
    [[nodiscard]] static Result<std::unique_ptr<Storage>> open(const StorageOptions& options);
    explicit RocksStorage(const StorageOptions& options);
    RocksStorage(const RocksStorage&) = delete;
    RocksStorage& operator=(const RocksStorage&) = delete;
    ~RocksStorage() override;

    [[nodiscard]] Result<std::optional<Bytes>> get(Table table, BytesView key) override;
    void expect(Table table, std::uint64_t position, BytesView rest) override;
    void read_expected() override;
    [[nodiscard]] bool waits_for_disk() const override { return read_ahead_.is_useful(); }
    [[nodiscard]] Result<void> put(Table table, BytesView key, BytesView value) override;
    [[nodiscard]] Result<void> erase(Table table, BytesView key) override;
    [[nodiscard]] Result<void> scan(Table table, BytesView first, BytesView end,
                                    const Visit& visit) override {
        if (!is_before_end(first, end)) return {};
        return walk<false>(table, key_of(table, first),
                           end.empty() ? end_of(table) : key_of(table, end), visit);
    }
    [[nodiscard]] Result<void> scan_reverse(Table table, BytesView first, BytesView end,
                                            const Visit& visit) override {
        return end <= first ? Result<void>{}
                            : walk<true>(table, key_of(table, first), key_of(table, end), visit);
    }
    [[nodiscard]] Result<void> drop(Table table) override;
    [[nodiscard]] Result<void> commit(Durability durability) override;
    [[nodiscard]] std::uint64_t begin_sync() override { return syncer_->begin(); }
    [[nodiscard]] std::uint64_t synced() const override { return syncer_->synced(); }
    void call_after_sync(const std::function<void()>& call) override {
        syncer_->call_after_sync(call);
    }
    [[nodiscard]] bool is_behind() const override { return events_->delay().count() > 0; }
    [[nodiscard]] bool is_saturated() const override { return events_->is_saturated(); }
    [[nodiscard]] bool has_changes() const override {
        return !changes_.empty() || !dropped_.empty();
    }
    void rollback() override;

    [[nodiscard]] Result<Usage> usage() override;
    [[nodiscard]] Result<bool> tidy(const Upkeep& upkeep) override;
    void flush() override { is_flush_due_ = true; }
    [[nodiscard]] bool is_flushing() const override { return is_flush_due_ || flush_.valid(); }
    [[nodiscard]] Result<void> make_durable(bool secures_notes) override;
    [[nodiscard]] Result<Scrubbed> scrub(BytesView first) override;
    [[nodiscard]] const std::map<Table, Salvage>& salvaged() const override {
        return notes_.salvaged();
    }
    [[nodiscard]] Result<void> lock_out_older_releases(unsigned format) override;
    [[nodiscard]] std::optional<Error> broken() const override { return events_->broken(); }

  private:
    [[nodiscard]] Result<void> prepare();
    [[nodiscard]] Result<void> start();
    template <bool IsReversed>
    [[nodiscard]] Result<void> walk(Table table, const Bytes& first, const Bytes& end,
                                    const Visit& visit);
    [[nodiscard]] Result<void> write(Durability durability);
    [[nodiscard]] Result<void> sync_log();
    /// Returns when the tables have all commits so far.
    [[nodiscard]] Result<void> write_tables(bool closes);
    /// Their commit must be on the disk.
    [[nodiscard]] Result<void> save_notes(VitalNotes vital, bool closes);
    void renew_key_lists(KeyLists::Renew which);

    StorageOptions options_;
    Ballast ballast_;
    std::shared_ptr<Events> events_;
    std::shared_ptr<KeyLists> key_lists_;
    std::unique_ptr<rocksdb::Env> environment_;
    std::unique_ptr<rocksdb::DB> database_;
    std::unique_ptr<HighWater> high_water_;
    KeptNotes notes_;
    Scrub scrub_;
    ReadAhead read_ahead_;
    std::vector<Bytes> expected_;
    std::uint64_t commits_ = 0;

    // The present transaction.
    std::map<Bytes, std::optional<Bytes>, std::less<>> changes_;  ///< none: erased
    std::set<Table> dropped_;
    Bytes absent_;  ///< the last key that was not found: a put of a new key asks twice

    std::atomic<std::uint64_t> logged_bytes_ = 0;
    std::atomic<std::uint64_t> synced_bytes_ = 0;
    std::uint64_t looked_at_bytes_ = 0;  ///< logged when the backlog was measured
    std::mutex note_lock_;               // guards the file of the note, and what follows
    std::uint64_t noted_commits_ = 0;
    std::atomic<bool> is_flush_due_ = false;
    bool has_named_calls_ = false;
    std::future<Result<void>> flush_;
    std::future<void> renewal_;  ///< of key lists
    std::unique_ptr<Compactor> compactor_;
    std::optional<LogSyncer> syncer_;
};

}  // namespace dynamo::rocks
