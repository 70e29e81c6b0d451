#include "daemon/node/backlog/disk_backlog.h"

#include <algorithm>
#include <chrono>

namespace dynamo {
namespace {

constexpr Duration queue_memory = std::chrono::seconds(1);

}  // namespace

bool DiskBacklog::follow(Unsynced& unsynced, Duration queueing, std::size_t reserved, Instant now) {
    const std::size_t cost = unsynced.take_cost();
    if (cost > 0 && unsynced.awaited() > last_commit_)
        window_.sent(last_commit_ = unsynced.awaited(), cost, now);
    if (window_.empty() || window_.oldest_id() > unsynced.synced()) return false;
    on_synced(unsynced.synced(), queueing, reserved, now);
    return true;
}

void DiskBacklog::on_synced(std::uint64_t commit, Duration queueing, std::size_t reserved,
                            Instant now) {
    const Duration took = std::max(now - window_.silent_since(), Duration{0});
    const std::size_t before = window_.in_flight();
    std::optional<CongestionWindow::Sample> oldest;
    while (!window_.empty() && window_.oldest_id() <= commit) {
        const auto sample = window_.answered(window_.oldest_id(), now);
        if (!oldest) oldest = sample;
    }
    sync_time_.note(took, before - window_.in_flight());
    last_sync_began_ = now - took;
    last_sync_ended_ = now;
    if (!oldest) return;
    window_.learn(*oldest, allowed(queueing), unqueued_for(fixed_sync_time(), queueing), reserved);
    if (oldest->took > allowed(queueing) - queueing / 4) has_queue_until_ = now + queue_memory;
}

bool DiskBacklog::has_queue(Duration queueing, Instant now) const {
    return now < has_queue_until_ ||
           (!window_.empty() && now - window_.oldest_sent() > allowed(queueing));
}

}  // namespace dynamo
