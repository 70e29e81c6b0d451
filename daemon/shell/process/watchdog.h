// Ends the process when a loop or a save stalls, and feeds systemd's watchdog while none does.
//
// A loop makes progress when it begins an iteration, waits for work, reads from the disk or writes.
// So one long step that rewrites a table goes on, and one that spins or waits for a hung disk does
// not. Time in which the whole process is stopped or suspended does not count.
//
// Threads: a Heartbeat belongs to the thread of its loop; the Watchdog has a thread of its own
// Errors:  a stall ends the process with exit code 8
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <thread>

#include "daemon/fs/files.h"
#include "daemon/shell/process/log.h"
#include "libdynamo/base/time.h"

namespace dynamo {

/// While one exists, the Watchdog watches the thread that created it.
class Heartbeat {
  public:
    /// `shard`: whose loop this is; nothing for the main loop.
    explicit Heartbeat(std::optional<unsigned> shard = std::nullopt);
    /// For the thread that saves the ring and votes.
    struct OfFiles {};
    explicit Heartbeat(OfFiles /*tag*/)
        : Heartbeat(std::nullopt, "the thread that saves the ring") {}
    Heartbeat(const Heartbeat&) = delete;
    Heartbeat& operator=(const Heartbeat&) = delete;
    ~Heartbeat();

    /// An iteration begins.
    void busy() { iteration_.store(++iterations_, std::memory_order_relaxed); }
    /// The loop waits for work, which may take any time.
    void idle() { iteration_.store(0, std::memory_order_relaxed); }

  private:
    friend class Watchdog;

    Heartbeat(std::optional<unsigned> shard, std::string name);

    std::optional<unsigned> shard_;
    std::string name_;
    Descriptor io_file_;  // the kernel's I/O counters of the thread
    std::uint64_t iterations_ = 0;
    std::atomic<std::uint64_t> iteration_ = 0;  // 0 while idle

    // Of the Watchdog.
    std::uint64_t last_progress_ = 0;
    Duration stalled_for_{0};
};

class Watchdog {
  public:
    /// `timeout` 0: never ends the process. Otherwise `before_exit` is called first, on another
    /// thread, and gets a few seconds; it returns a line for the log.
    Watchdog(Duration timeout, Log& log, std::function<std::string()> before_exit);

  private:
    void run(const std::stop_token& stop) const;
    /// Returns whether all loops have made progress since the last call, `interval` ago.
    [[nodiscard]] bool check(Duration interval) const;
    [[noreturn]] void exit_stalled(const Heartbeat& loop) const;

    Duration timeout_;
    Log& log_;
    std::function<std::string()> before_exit_;
    std::jthread thread_;
};

}  // namespace dynamo
