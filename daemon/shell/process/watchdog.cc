#include "daemon/shell/process/watchdog.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <condition_variable>
#include <future>
#include <mutex>
#include <sstream>
#include <utility>
#include <vector>

#include "daemon/fs/bad_blocks.h"
#include "daemon/fs/descriptors.h"
#include "daemon/shell/process/process.h"

namespace dynamo {
namespace {

constexpr Duration max_check_interval = std::chrono::seconds(1);
constexpr int min_checks_per_timeout = 4;
constexpr auto exit_timeout = std::chrono::seconds(5);
/// A run of bad blocks would otherwise keep a loop in one read until it counts as stalled.
constexpr auto max_repeated_read_time = std::chrono::seconds(30);

struct Heartbeats {
    std::mutex lock;
    std::vector<Heartbeat*> all;
};

Heartbeats& heartbeats() {
    static Heartbeats instance;
    return instance;
}

/// Returns the bytes that a thread has written, or read from a disk (proc_pid_io(5)). Reads from
/// the page cache are left out: a loop that follows a cycle of damaged pages makes them for ever.
std::uint64_t io_bytes(const Descriptor& io_file) {
    std::array<char, 512> text{};
    if (::pread(io_file.get(), text.data(), text.size() - 1, 0) <= 0) return 0;
    std::istringstream lines(text.data());
    std::uint64_t sum = 0;
    std::string name;
    for (std::uint64_t bytes = 0; lines >> name >> bytes;)
        if (name == "wchar:" || name == "read_bytes:") sum += bytes;
    return sum;
}

}  // namespace

Heartbeat::Heartbeat(std::optional<unsigned> shard)
    : Heartbeat(shard, shard ? fmt::format("the loop of shard {}", *shard) : "the main loop") {}

Heartbeat::Heartbeat(std::optional<unsigned> shard, std::string name)
    : shard_(shard), name_(std::move(name)), io_file_(open_file("/proc/thread-self/io", O_RDONLY)) {
    limit_repeated_reads_of_this_thread(max_repeated_read_time);
    const std::lock_guard hold(heartbeats().lock);
    heartbeats().all.push_back(this);
}

Heartbeat::~Heartbeat() {
    const std::lock_guard hold(heartbeats().lock);
    std::erase(heartbeats().all, this);
}

Watchdog::Watchdog(Duration timeout, Log& log, std::function<std::string()> before_exit)
    : timeout_(timeout),
      log_(log),
      before_exit_(std::move(before_exit)),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

void Watchdog::run(const std::stop_token& stop) const {
    Duration interval = max_check_interval;
    for (const Duration timeout : {timeout_, systemd_watchdog_timeout()})
        if (timeout > Duration(0)) interval = std::min(interval, timeout / min_checks_per_timeout);
    std::mutex lock;
    std::unique_lock hold(lock);
    std::condition_variable_any stopped;
    while (!stopped.wait_for(hold, stop, interval, [&] { return stop.stop_requested(); }))
        if (check(interval)) notify_alive();
}

bool Watchdog::check(Duration interval) const {
    const std::lock_guard hold(heartbeats().lock);
    const bool is_shard_busy = std::ranges::any_of(heartbeats().all, [](const Heartbeat* loop) {
        return loop->shard_ && loop->iteration_ != 0;
    });
    bool all_progress = true;
    for (Heartbeat* loop : heartbeats().all) {
        const std::uint64_t iteration = loop->iteration_;
        // Both only grow, so the sum changes with either.
        const std::uint64_t progress = iteration + io_bytes(loop->io_file_);
        const bool has_progress = std::exchange(loop->last_progress_, progress) != progress;
        // The main loop waits for the shards in the middle of an iteration.
        if (has_progress || iteration == 0 || (!loop->shard_ && is_shard_busy)) {
            loop->stalled_for_ = Duration(0);
            continue;
        }
        all_progress = false;
        // No clock is read, so a pause of the whole process counts as one interval.
        loop->stalled_for_ += interval;
        if (timeout_ > Duration(0) && loop->stalled_for_ >= timeout_) exit_stalled(*loop);
    }
    return all_progress;
}

void Watchdog::exit_stalled(const Heartbeat& loop) const {
    // The log and the note may be on the disk that hangs.
    const auto written = std::async(std::launch::async, [&] {
        log_.write(Severity::error,
                   fmt::format("{} has made no progress for {:g} s (--stall-timeout), so the "
                               "process ends; the disk may hang, or a page may be damaged",
                               loop.name_, std::chrono::duration<double>(timeout_).count()));
        log_.write(Severity::error, before_exit_());
    });
    (void)written.wait_for(exit_timeout);
    // Destructors would wait for the stalled loop.
    ::_exit(exit_code_of(Code::storage));
}

}  // namespace dynamo
