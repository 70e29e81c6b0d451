#include "daemon/storage/bdb/log_syncer.h"

#include <chrono>

#include "daemon/storage/bdb/hooks/system.h"

namespace dynamo {
namespace {

/// A disk takes a millisecond or two for this much.
constexpr std::uint64_t sync_step_bytes = 1u << 20;
constexpr auto longest_unsynced = std::chrono::seconds(1);

}  // namespace

BdbLogSyncer::BdbLogSyncer(BdbEnvironment& environment)
    : environment_(environment), thread_([this](const std::stop_token& stop) { run(stop); }) {}

void BdbLogSyncer::committed(Durability durability) {
    const std::uint64_t written = environment_.log_bytes();
    if (durability == Durability::sync) covered_ = written;
    if (durability != Durability::one && written - covered_ < sync_step_bytes && !has_late_logs())
        return;
    covered_ = written;
    {
        const std::lock_guard hold(lock_);
        is_called_ = true;
    }
    wake_.notify_one();
}

void BdbLogSyncer::run(const std::stop_token& stop) {
    for (;;) {
        {
            std::unique_lock hold(lock_);
            wake_.wait_for(hold, stop, longest_unsynced, [this] { return is_called_; });
            is_called_ = false;
        }
        if (stop.stop_requested()) return;
        sync_late_logs();
        // Does nothing if all is synced, and lets the owner write meanwhile (__log_flush_int in
        // log_put.c). It fails only after a panic, which the owner meets too.
        (void)environment_.handle().log_flush(nullptr);
    }
}

}  // namespace dynamo
