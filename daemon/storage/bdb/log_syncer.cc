#include "daemon/storage/bdb/log_syncer.h"

#include <algorithm>

#include "daemon/storage/bdb/hooks/raise.h"
#include "daemon/storage/bdb/hooks/system.h"

namespace dynamo {
namespace {

/// A disk takes a millisecond or two for this much.
constexpr std::uint64_t sync_step_bytes = 1u << 20;
constexpr auto longest_unsynced = std::chrono::seconds(1);
/// A good disk too takes long now and then, but not so long.
constexpr auto hanging_sync = std::chrono::seconds(5);
/// Older syncs say nothing about the disk as it is now.
constexpr auto sync_time_memory = std::chrono::minutes(1);

}  // namespace

BdbLogSyncer::BdbLogSyncer(BdbEnvironment& environment, HighWater& high_water,
                           std::uint64_t commits)
    : environment_(environment),
      high_water_(high_water),
      commits_(commits),
      synced_(commits),
      thread_([this] { run(); }) {}

BdbLogSyncer::~BdbLogSyncer() {
    {
        const std::lock_guard hold(lock_);
        stops_ = true;
    }
    wake_.notify_one();
    thread_.join();
}

void BdbLogSyncer::committed(std::uint64_t number, Durability durability) {
    commits_ = number;
    const std::uint64_t written = environment_.log_bytes();
    if (durability == Durability::sync) {
        covered_ = written;
        raise(synced_, number);
    }
    if (durability == Durability::one || written - covered_ >= sync_step_bytes || has_late_logs())
        call_thread();
}

std::uint64_t BdbLogSyncer::begin() {
    const std::uint64_t commit = commits_;
    if (synced_ >= commit) return commit;
    {
        const std::lock_guard hold(lock_);
        wanted_ = commit;
    }
    call_thread();
    return commit;
}

void BdbLogSyncer::call_after_sync(const std::function<void()>& call) {
    const std::lock_guard hold(lock_);
    after_sync_ = call;
}

Result<void> BdbLogSyncer::finish() {
    // Only the owner changes it.
    if (synced_ >= wanted_) return {};
    if (const int code = sync(commits_))
        return std::unexpected(environment_.error(code, "sync the log"));
    return {};
}

std::chrono::microseconds BdbLogSyncer::sync_time() {
    const std::lock_guard hold(lock_);
    const auto now = Clock::now();
    auto sorted = times_;
    std::ranges::sort(sorted);
    const auto usual =
        now - ended_ < sync_time_memory ? sorted[sorted.size() / 2] : Clock::duration{0};
    const auto present = now - began_.value_or(now);
    return std::chrono::ceil<std::chrono::microseconds>(
        present > hanging_sync ? std::max(usual, present) : usual);
}

void BdbLogSyncer::call_thread() {
    covered_ = environment_.log_bytes();
    {
        const std::lock_guard hold(lock_);
        is_called_ = true;
    }
    wake_.notify_one();
}

void BdbLogSyncer::run() {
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

int BdbLogSyncer::sync(std::uint64_t commit) {
    // Does nothing if all is synced, and lets the owner write meanwhile (__log_flush_int in
    // log_put.c).
    if (const int code = environment_.handle().log_flush(nullptr)) return code;
    // After it: the library takes a full log file for synced when its sync was only postponed.
    sync_late_logs();
    if (commit <= synced_) return 0;
    (void)high_water_.note(commit, Durability::sync);
    raise(synced_, commit);
    return 0;
}

}  // namespace dynamo
