// A helper thread that takes checkpoints, deletes log files and measures the size of the files, so
// that neither commits nor callers wait for any of it.
//
// A checkpoint starts after a certain volume of log. That limits what a recovery replays and how
// much room it needs; with less free space the limit is lower. Checkpoints every few seconds would
// cost 10 to 45 % of the throughput.
//
// Threads: one owner at a time; the helper thread is inside
// Errors:  a checkpoint that fails is reported and tried again; no data is lost
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <thread>

#include "daemon/storage/bdb/environment.h"
#include "daemon/storage/bdb/journal.h"
#include "daemon/storage/format/high_water.h"
#include "daemon/storage/format/kept_notes.h"

namespace dynamo {

class BdbHelper {
  public:
    BdbHelper(BdbEnvironment& environment, HighWater& high_water, const BdbJournal& journal,
              const KeptNotes& notes, BdbTables& tables);
    BdbHelper(const BdbHelper&) = delete;
    BdbHelper& operator=(const BdbHelper&) = delete;
    ~BdbHelper();

    void start();
    void stop();
    /// Commit number `commit` was made.
    void note(std::uint64_t commit) { commits_.store(commit, std::memory_order_release); }
    /// Whether the disk is nearly full: checkpoints are taken sooner, because they free the log.
    void note_short(bool is_short) { is_short_ = is_short; }
    /// Backpressure on a nearly full disk: if the log has taken much of `free_space`, starts a
    /// checkpoint and waits a moment for it.
    void reclaim_log(std::uint64_t free_space);
    /// Takes a checkpoint now; returns when it is on the disk. It pauses so long after every few
    /// pages.
    [[nodiscard]] Result<void> checkpoint(std::chrono::microseconds pause = {});
    /// The next checkpoint is due at once, and saves the versions of pages.
    void hurry();
    [[nodiscard]] bool is_hurried() const { return hurries_ != hurries_done_; }
    /// Puts the vital notes into the note of the last checkpoint. Their commit must be on the disk.
    /// Thread-safe.
    void save_vital_notes(VitalNotes vital);
    /// Returns where a recovery would begin.
    [[nodiscard]] Lsn horizon() const { return horizon_; }
    /// Size of the files when last measured, at most a second ago while there are writes.
    [[nodiscard]] std::uint64_t stored_bytes() const { return stored_bytes_.load(); }
    /// Of the largest partition, at the same time.
    [[nodiscard]] std::uint64_t max_partition_bytes() const { return max_partition_bytes_.load(); }
    /// Returns how much a running checkpoint has added to the tables. It looks at every file.
    [[nodiscard]] std::uint64_t checkpoint_growth();
    /// How many have begun.
    [[nodiscard]] std::uint64_t checkpoints() const { return checkpoints_.load(); }

    /// Bytes of log since the last checkpoint began: the tables will grow by about as much.
    [[nodiscard]] std::uint64_t pending_bytes();

  private:
    void run();
    [[nodiscard]] bool is_checkpoint_due();
    [[nodiscard]] bool needs_room_for_log();
    [[nodiscard]] std::chrono::microseconds affordable_pause();
    void set_pause(std::chrono::microseconds pause);
    void measure();
    [[nodiscard]] int write_changed_pages();
    /// Returns where a recovery from the last checkpoint begins; none if the log is damaged there.
    [[nodiscard]] Result<std::optional<Lsn>> read_horizon();
    /// Saves what a salvage needs to know of the checkpoint that has just been taken.
    [[nodiscard]] Result<void> save_note(CheckpointNote note);
    /// Deletes the log files before number `needed` that no recovery needs.
    void remove_log_files(std::uint32_t needed);

    BdbEnvironment& environment_;
    HighWater& high_water_;
    const BdbJournal& journal_;
    const KeptNotes& notes_;
    BdbTables& tables_;
    std::atomic<std::uint64_t> commits_ = 0;
    std::atomic<std::uint64_t> stored_bytes_ = 0;
    std::atomic<std::uint64_t> max_partition_bytes_ = 0;
    std::atomic<std::uint64_t> stored_before_checkpoint_ = UINT64_MAX;  ///< while one runs
    std::atomic<std::uint64_t> checkpoints_ = 0;
    std::atomic<std::uint64_t> covered_bytes_ = 0;  ///< of the log, by the last checkpoint
    std::atomic<bool> is_short_ = false;
    std::atomic<std::uint64_t> hurries_ = 1;
    std::atomic<std::uint64_t> hurries_done_ = 0;
    std::atomic<Lsn> horizon_ = 0;
    std::uint64_t calm_looks_ = 0;         ///< in a row, with little new log
    std::uint64_t versions_saved_at_ = 0;  ///< bytes of log
    /// The first log file that the last checkpoint has kept only for a journal, if there is one.
    std::uint32_t journal_file_ = UINT32_MAX;
    std::uint64_t reclaimed_at_ = 0;  ///< bytes of log; the owner's
    std::chrono::steady_clock::time_point last_checkpoint_ = std::chrono::steady_clock::now();
    std::mutex note_lock_;  // guards the file of the checkpoint's note, and saved_vital_
    VitalNotes saved_vital_;
    std::mutex lock_;  // guards what follows
    std::condition_variable wake_;
    std::condition_variable idle_;
    bool is_idle_ = true;
    bool stopping_ = false;
    bool is_woken_ = false;
    std::thread helper_;
};

}  // namespace dynamo
