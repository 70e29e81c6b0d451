// A lock in the cluster: the key .lock/NAME, whose value says who holds it.
//
//     read ─► free: create it ──────────────┐
//      ▲ ├──► not renewed for its ttl: replace it ─► read: my id? ─► held ─► renew ... release
//      └─┴─── held by another                │ no
//      └─────────────────────────────────────┘
//
// Keys under .lock/ are consistent: a write with a context succeeds only if the key has not changed
// since. If the outcome of a write is unknown, the key shows it, because each acquisition has an id
// of its own and each renewal a new count.
//
// Threads: that of the Io; one task at a time
// Errors:  conflict: another client has the lock, or it was deleted; others as in error.h
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "libdynamo/async/io.h"
#include "libdynamo/recipes/holder.h"
#include "libdynamo/recipes/lease.h"
#include "libdynamo/text/reserved_keys.h"

namespace dynamo::recipes {

using async::Task;

class ClusterLock {
  public:
    /// The Io must outlive it.
    ClusterLock(async::Io& io, const std::string& name)
        : io_(io), key_(std::string(lock_prefix) + name) {}

    /// How the caller takes part in waiting.
    struct Waiting {
        std::optional<std::chrono::milliseconds> limit;
        std::function<bool()> is_cancelled = {};
        /// Called with the first error after which the waiting goes on.
        std::function<void(const Error&)> on_error = {};
    };

    /// What a read has found.
    struct State {
        std::optional<Holder> holder;  ///< none: the lock is free
        std::string value;
        ContextToken context;
        std::uint64_t token = 0;
        std::int64_t renewed_ms = 0;  ///< by the clock of the node that took the renewal
        /// Returns for how long the renewal is overdue in cluster time; negative if it is not.
        [[nodiscard]] std::chrono::milliseconds overdue() const;
    };
    Task<Result<State>> read();
    [[nodiscard]] bool is_own(const State& state) const;

    /// Waits for the lock, within its limit, or until it is cancelled. Returns the holder if
    /// another client still has the lock. A holder that seems dead is watched for one TTL even so,
    /// because clocks may differ.
    Task<Result<std::optional<Holder>>> take(Holder self, Waiting waiting);
    /// One attempt, for a lock that is not renewed. `self` is the same in each.
    Task<Result<std::optional<Holder>>> try_to_take(const Holder& self);
    /// Sends a renewal; lease() then says what follows.
    Task<Result<void>> renew();
    /// Frees the lock, if it is still held by this process.
    Task<Result<void>> release(Moment last_try = Moment::max());
    /// Frees the lock, whoever holds it. Returns the holder, or none if the lock was free.
    Task<Result<std::optional<Holder>>> take_away();

    /// Returns whether release() has found it in other hands, or free.
    [[nodiscard]] bool was_taken_away() const { return was_taken_away_; }
    /// Returns whether a write may have taken it.
    [[nodiscard]] bool may_be_held() const { return sent_.has_value(); }
    void set_timeout(std::chrono::milliseconds timeout) { timeout_ = timeout; }
    [[nodiscard]] const Lease& lease() const { return lease_; }
    /// The fencing token: it grows with every acquisition of this lock.
    [[nodiscard]] std::uint64_t token() const { return token_; }

  private:
    Task<Result<void>> write(const State& before);
    Task<Result<void>> prepare_renewals();
    Task<Result<std::optional<Holder>>> contend(const Holder& self, const Waiting& waiting,
                                                Moment end);
    Task<Result<Got>> get();
    Task<Result<Stored>> remove(const ContextToken& context);

    async::Io& io_;
    bool has_rivals_ = false;  ///< another client was first at a free lock
    bool was_taken_away_ = false;
    std::chrono::milliseconds timeout_{0};  ///< of a request; 0: that of the client
    std::string key_;
    Holder self_;
    OthersLock other_;
    std::optional<Moment> sent_;  ///< when the first write that may have taken the lock was sent
    std::optional<State> last_seen_;  ///< of another holder
    Lease lease_;
    ContextToken context_;
    std::uint64_t token_ = 0;
};

}  // namespace dynamo::recipes
