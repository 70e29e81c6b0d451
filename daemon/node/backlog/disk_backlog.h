// What a shard has given its disk and is waiting for, and what a sync takes there by itself.
//
// Threads: event loop only
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "daemon/node/backlog/congestion_window.h"
#include "daemon/node/backlog/sync_time.h"
#include "daemon/node/runtime/unsynced.h"

namespace dynamo {

class DiskBacklog {
  public:
    explicit DiskBacklog(unsigned shards) : window_(CongestionWindow::initial, shards) {}

    /// A round has ended. `queueing`: how long bytes may wait beyond the syncs' fixed time.
    /// `reserved`: as for CongestionWindow::learn(). Returns whether a sync has ended.
    bool follow(Unsynced& unsynced, Duration queueing, std::size_t reserved, Instant now);
    void lower_sync_time_to(Duration time) { sync_time_.lower_to(time); }

    [[nodiscard]] const CongestionWindow& window() const { return window_; }
    [[nodiscard]] Duration fixed_sync_time() const { return sync_time_.value(); }
    /// Returns how long a write may take. It waits for the sync that is running, and for its own.
    [[nodiscard]] static Duration allowed_for(Duration sync_time, Duration queueing) {
        return std::max(queueing, queueing / 2 + 2 * sync_time);
    }
    /// Returns how long it may take without a queue.
    [[nodiscard]] static Duration unqueued_for(Duration sync_time, Duration queueing) {
        return queueing / 4 + 2 * sync_time;
    }
    [[nodiscard]] Duration allowed(Duration queueing) const {
        return allowed_for(fixed_sync_time(), queueing);
    }
    [[nodiscard]] Instant last_sync_began() const { return last_sync_began_; }
    [[nodiscard]] Instant last_sync_ended() const { return last_sync_ended_; }
    /// Returns whether writes have lately waited for the bytes of others.
    [[nodiscard]] bool has_queue(Duration queueing, Instant now) const;

  private:
    void on_synced(std::uint64_t commit, Duration queueing, std::size_t reserved, Instant now);

    CongestionWindow window_;  ///< of commits
    std::uint64_t last_commit_ = 0;
    SyncTime sync_time_;
    Instant has_queue_until_;
    Instant last_sync_began_;
    Instant last_sync_ended_;
};

}  // namespace dynamo
