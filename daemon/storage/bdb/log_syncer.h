// A thread that syncs the log in small steps, behind commits that do not wait for the disk.
//
// Such commits need no sync, but other things do: a page that leaves the cache needs the log up to
// its last change, and a commit with Durability::sync needs all of it. If many megabytes were still
// to be synced then, all requests would wait for tens of milliseconds. So would reads from the disk
// whenever a full log file is synced at once.
//
// It is not the helper thread (helper.h), because a checkpoint can take seconds.
//
// Threads: one owner at a time; the thread is inside
// Errors:  a sync that fails ends the process (hooks/process.h)
#pragma once

#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <thread>

#include "daemon/storage/bdb/environment.h"
#include "daemon/storage/storage.h"

namespace dynamo {

class BdbLogSyncer {
  public:
    explicit BdbLogSyncer(BdbEnvironment& environment);

    /// Called after each commit.
    void committed(Durability durability);

  private:
    void run(const std::stop_token& stop);

    BdbEnvironment& environment_;
    /// Bytes of log that are synced, or that the thread was called for.
    std::uint64_t covered_ = 0;
    std::mutex lock_;  // guards is_called_
    std::condition_variable_any wake_;
    bool is_called_ = false;
    std::jthread thread_;
};

}  // namespace dynamo
