// The Berkeley DB environment of one directory: opens it through recovery, reports its messages and
// closes it.
//
// Threads: opened and closed by the owner; the handle is thread-safe
// Errors:  as open.h
#pragma once

#include <db_cxx.h>

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "daemon/storage/bdb/hooks/page_guard.h"
#include "daemon/storage/options.h"
#include "dynamo/error.h"

namespace dynamo {

class BdbEnvironment {
  public:
    /// Recovers, and deletes the ballast when the disk is too full for that; creates the ballast
    /// when it is missing and there is room. An empty directory becomes an environment.
    [[nodiscard]] static Result<std::unique_ptr<BdbEnvironment>> open(
        const StorageOptions& options);
    BdbEnvironment(const BdbEnvironment&) = delete;
    BdbEnvironment& operator=(const BdbEnvironment&) = delete;
    /// Every table must be closed before.
    ~BdbEnvironment();

    [[nodiscard]] DbEnv& handle() { return *handle_; }
    [[nodiscard]] const StorageOptions& options() const { return options_; }
    /// The directory, as messages name it.
    [[nodiscard]] const std::string& place() const { return place_; }
    /// Returns the error for a return code of the library; after a panic, the error for its cause.
    [[nodiscard]] Error error(int code, std::string_view doing) const;
    /// Like error(), after opening or reading a file that must exist: if it is missing or no longer
    /// a file of the library, that is damage.
    [[nodiscard]] Error error_of_file(int code, std::string_view doing) const;
    /// As Storage::broken().
    [[nodiscard]] std::optional<Error> broken() const;
    /// The damage that calls have met is repaired, or will be.
    void forget_damage();
    [[nodiscard]] PageVersions& versions() { return page_guard_->versions(); }
    [[nodiscard]] FailedReads& failed_reads() { return page_guard_->failed_reads(); }
    /// Returns where the recovery of this open began.
    [[nodiscard]] Lsn recovered_from() const { return recovered_from_; }
    /// Returns when the disk has the whole log. Thread-safe, and so are the next three.
    [[nodiscard]] Result<void> sync_log();
    /// Returns whether a table's first page is intact, and has the id that it had before.
    [[nodiscard]] Result<bool> has_own_first_page(const std::string& name);
    /// The library has opened or created the file.
    void note_first_page(const std::string& name);
    enum class Removal : std::uint8_t { logged, unlogged };
    /// Deletes a table's file that is closed, and its pages in the cache.
    void remove_file(const std::string& name, Removal removal = Removal::logged);
    /// A checkpoint holds it too. Thread-safe.
    [[nodiscard]] std::unique_lock<std::mutex> hold_checkpoints() {
        return std::unique_lock(checkpoint_lock_);
    }
    [[nodiscard]] std::unique_lock<std::mutex> try_to_hold_checkpoints() {
        return std::unique_lock(checkpoint_lock_, std::try_to_lock);
    }
    [[nodiscard]] BdbPageGuard& page_guard() { return *page_guard_; }
    /// Returns the content of a log file with which a new environment can begin, at any number.
    [[nodiscard]] static Bytes first_log_file(const std::filesystem::path& directory);
    /// Creates the ballast for the next recovery when it is missing and there is room. Thread-safe.
    void lay_ballast() const;
    /// Writes a line to the daemon's log. Thread-safe.
    void notice(StorageNotice notice, std::string text);
    /// Records why the library gives up. Thread-safe.
    void note_panic(int cause);
    /// Records that a page is newer than the end of the log. Thread-safe.
    void note_short_log() { is_log_short_ = true; }
    [[nodiscard]] bool is_stopped() const { return panic_cause_ != 0; }
    /// The log is deleted in files of this size.
    [[nodiscard]] std::uint64_t bytes_per_log_file() const { return bytes_per_log_file_; }
    /// Returns the bytes that were written to the log since it was opened.
    [[nodiscard]] std::uint64_t log_bytes() const { return page_guard_->log_bytes(); }

  private:
    explicit BdbEnvironment(const StorageOptions& options);
    [[nodiscard]] int configure();
    [[nodiscard]] Result<void> open_once();
    [[nodiscard]] Result<void> recover_intact_files();
    [[nodiscard]] int recover();
    void make_handle();
    void note_damage(const Error& error) const;

    StorageOptions options_;
    std::string place_;
    std::uint64_t bytes_per_log_file_;
    Lsn recovered_from_ = 0;
    std::mutex first_pages_lock_;
    std::map<std::string, MetaPage> first_pages_;
    std::mutex checkpoint_lock_;
    std::mutex notice_lock_;
    std::atomic<int> panic_cause_ = 0;
    std::atomic<bool> is_log_short_ = false;
    mutable std::mutex damage_lock_;
    mutable std::optional<Error> damage_;  // first damage that a call met
    std::unique_ptr<BdbPageGuard> page_guard_;
    std::unique_ptr<DbEnv> handle_;
};

}  // namespace dynamo
