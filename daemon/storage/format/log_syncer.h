// A thread that syncs the log behind commits that do not wait for the disk.
//
// It syncs at once when the owner asks; one sync covers all commits before it (group commit).
//
// Otherwise it syncs in small steps. A page that leaves the cache needs the log up to its last
// change, and a commit with Durability::sync needs all of it. If many megabytes were still to be
// synced then, all requests would wait for tens of milliseconds. So would reads from the disk
// whenever a full log file is synced at once.
//
// It does nothing else, because a checkpoint can take seconds.
//
// Threads: one owner at a time; the thread is inside
// Errors:  a sync that fails ends the process (daemon/fs/durable.h)
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>

#include "daemon/storage/format/high_water.h"
#include "daemon/storage/storage.h"

namespace dynamo {

class LogSyncer {
  public:
    /// What it needs of an engine; all of it is thread-safe.
    struct EngineLog {
        std::function<std::uint64_t()> bytes;  ///< that were written so far
        std::function<Result<void>()> sync;    ///< cheap if all is synced
        std::function<bool()> is_due;          ///< a sync should begin although little was written
    };
    /// The disk has the first `commits`.
    LogSyncer(EngineLog log, HighWater& high_water, std::uint64_t commits);
    LogSyncer(const LogSyncer&) = delete;
    LogSyncer& operator=(const LogSyncer&) = delete;
    ~LogSyncer();

    /// Called after each commit.
    void committed(std::uint64_t number, Durability durability);

    // As in Storage.
    [[nodiscard]] std::uint64_t begin();
    [[nodiscard]] std::uint64_t synced() const { return synced_; }
    void call_after_sync(const std::function<void()>& call);

    /// Returns when the disk has all that begin() was called for.
    [[nodiscard]] Result<void> finish();
    /// Returns when the disk has all commits. Any thread may call it.
    [[nodiscard]] Result<void> sync_all() { return sync(commits_); }
    /// Returns the median of the last few syncs, or the time of the present one if it hangs.
    [[nodiscard]] std::chrono::microseconds sync_time();

  private:
    using Clock = std::chrono::steady_clock;

    void call_thread();
    void run();
    /// Syncs the log, which has `commit`.
    [[nodiscard]] Result<void> sync(std::uint64_t commit);

    EngineLog log_;
    HighWater& high_water_;
    /// Bytes of log that are synced, or that the thread was called for.
    std::uint64_t covered_ = 0;
    std::atomic<std::uint64_t> commits_;
    std::atomic<std::uint64_t> synced_;

    std::mutex lock_;  // guards what follows
    std::condition_variable wake_;
    bool is_called_ = false;
    bool stops_ = false;
    std::uint64_t wanted_ = 0;  ///< by begin()
    std::uint64_t told_ = 0;    ///< to `after_sync_`
    std::function<void()> after_sync_;
    std::optional<Clock::time_point> began_;  ///< the present sync
    Clock::time_point ended_;                 ///< the last one
    std::array<Clock::duration, 5> times_{};  ///< of the last ones
    std::size_t syncs_ = 0;
    std::thread thread_;
};

}  // namespace dynamo
