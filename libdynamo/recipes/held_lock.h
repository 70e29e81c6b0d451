// Acquires, renews and releases a lock in the thread of a SharedClient.
//
// Threads: thread-safe. Callbacks run in the client's thread, or at once
// Errors:  as dynamo/lock.h
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "dynamo/lock.h"
#include "libdynamo/recipes/cluster_lock.h"

namespace dynamo::recipes {

class HeldLock : public std::enable_shared_from_this<HeldLock> {
  public:
    using Acquired = std::function<void(Result<std::uint64_t> token)>;
    using Released = std::function<void(const Result<void>&)>;

    /// Call it once. LockOptions::is_cancelled is not asked.
    void acquire(const SharedClient& client, const std::string& name, const LockOptions& options,
                 const Acquired& done);
    /// Ends the wait for the lock. A lock that was acquired stays.
    void cancel();
    /// Ends the wait too. Only the first call learns that the lock was lost.
    void release(Released done);
    /// The same; waits, unless it is called in the client's thread.
    [[nodiscard]] Result<void> release();
    [[nodiscard]] bool is_held() const;

  private:
    async::Task<> run(async::Io& io, std::string name, Holder self, ClusterLock::Waiting waiting,
                      Acquired done);
    async::Task<Result<void>> keep(async::Io& io, ClusterLock& lock);
    void end(Result<void> outcome);

    mutable std::mutex mutex_;
    std::optional<SharedClient> client_;  ///< until the end
    async::Cancel cancel_;
    bool is_acquired_ = false;
    bool is_ending_ = false;
    bool was_lost_ = false;  ///< when the end was asked for
    Moment held_until_{0};
    std::vector<Released> releasers_;
};

}  // namespace dynamo::recipes
