// What the library reports: errors, warnings, and how far its compactions are behind.
//
//     damage                   leaves a file that keeps the store from opening, and breaks the
//                              engine. The daemon starts again and rebuilds the store (salvage/)
//     no room for a flush      stops all writes, until the library finds room again
//     no room to compact       is tried again
//     a bad block              is damage (daemon/fs/bad_blocks.h)
//     any other I/O error      fails its call; in a flush or a compaction it breaks the engine.
//                              It is no proof of damage, so the files stay as they are
//
// Threads: thread-safe
#pragma once

#include <rocksdb/listener.h>

#include <atomic>
#include <chrono>
#include <map>
#include <mutex>

#include "daemon/storage/rocks/database.h"

namespace dynamo::rocks {

class Events final : public rocksdb::EventListener {
  public:
    explicit Events(StorageOptions options) : options_(std::move(options)) {}

    /// Returns the error for a status, and breaks the engine if that is damage.
    [[nodiscard]] std::unexpected<Error> failed(const rocksdb::Status& status,
                                                std::string_view doing);
    [[nodiscard]] std::optional<Error> broken() const;
    // As in Usage.
    [[nodiscard]] bool is_stopped() const { return is_stopped_; }
    [[nodiscard]] std::string trouble() const;
    /// Logs the text, unless one of that kind was logged lately.
    void warn_rarely(const std::string& kind, const std::string& text);

    /// The active memtable has a drop now.
    void note_drop() { has_drop_in_memtable_ = true; }

    /// Measures the backlog of flushes and compactions.
    void measure_backlog(rocksdb::DB& database);
    /// Returns how long each sync has to wait, so that writers slow down; 0 if there is no backlog.
    [[nodiscard]] std::chrono::microseconds delay() const { return delay_; }
    /// As in Storage.
    [[nodiscard]] bool is_saturated() const { return is_saturated_; }
    [[nodiscard]] std::uint64_t flushes() const { return flushes_; }

    void measure_levels(rocksdb::DB& database);
    void end_compaction(rocksdb::DB& database);
    /// Returns how much more a compaction may write before it deletes its input.
    [[nodiscard]] std::uint64_t compaction_bytes() const;

    void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* status) override;
    void OnErrorRecoveryEnd(const rocksdb::BackgroundErrorRecoveryInfo& recovery) override;
    void OnMemTableSealed(const rocksdb::MemTableInfo& /*memtable*/) override {
        has_drop_in_memtable_ = false;
    }
    void OnTableFileCreated(const rocksdb::TableFileCreationInfo& file) override;
    void OnFlushCompleted(rocksdb::DB* database, const rocksdb::FlushJobInfo& job) override;
    void OnCompactionCompleted(rocksdb::DB* database,
                               const rocksdb::CompactionJobInfo& job) override;

  private:
    using Clock = std::chrono::steady_clock;
    void give_up(const Error& error);

    StorageOptions options_;
    std::atomic<std::chrono::microseconds> delay_;
    std::atomic<std::uint64_t> flushes_ = 0;
    std::atomic<std::uint64_t> max_output_bytes_ = 0;
    std::atomic<std::uint64_t> output_bytes_ = 0;  ///< of the running compaction
    std::atomic<bool> is_broken_ = false;
    std::atomic<bool> is_stopped_ = false;
    std::atomic<bool> is_saturated_ = false;
    std::atomic<bool> has_drop_in_memtable_ = false;
    mutable std::mutex lock_;  // guards what follows, and the log
    std::optional<Error> broken_;
    std::string last_error_;
    Clock::time_point last_error_at_;
    std::optional<Clock::time_point> stalled_since_;
    std::map<std::string, Clock::time_point> warned_at_;  ///< by kind
};

/// Returns a log for the library that passes its warnings on.
[[nodiscard]] std::shared_ptr<rocksdb::Logger> log_into(std::shared_ptr<Events> events);

}  // namespace dynamo::rocks
