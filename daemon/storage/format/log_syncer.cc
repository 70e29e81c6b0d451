#include "daemon/storage/format/log_syncer.h"

#include <algorithm>
#include <utility>

#include "daemon/fs/raise.h"
#include "libdynamo/base/sync_limits.h"

namespace dynamo {
namespace {

/// A disk takes a millisecond or two for this much.
constexpr std::uint64_t sync_step_bytes = 1u << 20;
constexpr auto longest_unsynced = std::chrono::seconds(1);
/// Older syncs say nothing about the disk as it is now.
constexpr auto sync_time_memory = std::chrono::minutes(1);

}  // namespace

LogSyncer::LogSyncer(EngineLog log, HighWater& high_water, std::uint64_t commits)
    : log_(std::move(log)),
      high_water_(high_water),
      commits_(commits),
      synced_(commits),
      thread_([this] { run(); }) {}

LogSyncer::~LogSyncer() {
    {
        const std::lock_guard hold(lock_);
        stops_ = true;
    }
    wake_.notify_one();
    thread_.join();
}

void LogSyncer::committed(std::uint64_t number, Durability durability) {
    commits_ = number;
    const std::uint64_t written = log_.bytes();
    if (durability == Durability::sync) {
        covered_ = written;
        raise(synced_, number);
    }
    if (durability == Durability::one || written - covered_ >= sync_step_bytes || log_.is_due())
        call_thread();
}

std::uint64_t LogSyncer::begin() {
    const std::uint64_t commit = commits_;
    if (synced_ >= commit) return commit;
    {
        const std::lock_guard hold(lock_);
        wanted_ = commit;
    }
    call_thread();
    return commit;
}

void LogSyncer::call_after_sync(const std::function<void()>& call) {
    const std::lock_guard hold(lock_);
    after_sync_ = call;
}

Result<void> LogSyncer::finish() {
    // Only the owner changes it.
    if (synced_ >= wanted_) return {};
    return sync(commits_);
}

std::chrono::microseconds LogSyncer::sync_time() {
    const std::lock_guard hold(lock_);
    const auto now = Clock::now();
    auto sorted = times_;
    std::ranges::sort(sorted);
    const auto usual =
        now - ended_ < sync_time_memory ? sorted[sorted.size() / 2] : Clock::duration{0};
    const auto present = now - began_.value_or(now);
    return std::chrono::ceil<std::chrono::microseconds>(
        present > stuck_sync ? std::max(usual, present) : usual);
}

void LogSyncer::call_thread() {
    covered_ = log_.bytes();
    {
        const std::lock_guard hold(lock_);
        is_called_ = true;
    }
    wake_.notify_one();
}

void LogSyncer::run() {
    std::unique_lock hold(lock_);
    for (;;) {
        wake_.wait_for(hold, longest_unsynced, [this] { return is_called_ || stops_; });
        if (stops_) return;
        is_called_ = false;
        // Before the sync begins: a later commit may not be part of it.
        const std::uint64_t commit = commits_;
        if (commit > synced_) began_ = Clock::now();
        hold.unlock();
        // It fails only after a panic, which the owner meets too.
        (void)sync(commit);
        hold.lock();
        if (began_) {
            ended_ = Clock::now();
            times_[syncs_++ % times_.size()] = ended_ - *began_;
            began_.reset();
        }
        if (told_ >= wanted_) continue;
        told_ = commit;
        if (after_sync_) after_sync_();
    }
}

Result<void> LogSyncer::sync(std::uint64_t commit) {
    if (auto synced = log_.sync(); !synced) return synced;
    if (commit <= synced_) return {};
    (void)high_water_.note(commit, Durability::sync);
    raise(synced_, commit);
    return {};
}

}  // namespace dynamo
