// A lock that only one holder in the cluster has at a time; dyn-lock(1) takes the same locks.
//
//     auto lock = dynamo::Lock::acquire(options, "backup");
//     if (lock) write_backup(lock->token());
//
// One thread renews all locks that have the same client options. If its process dies or is cut off,
// another one gets it after the TTL. A holder may be paused for longer than that at any moment, so
// what the lock protects should refuse a token that is lower than one it has seen.
//
// Threads: token() and is_held() are thread-safe. After a fork the lock belongs to the parent
// Errors:  conflict, with the holder, if it was not free in time; cancelled; others as in error.h
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "dynamo/options.h"

namespace dynamo {

struct LockOptions {
    /// How long it outlives a holder that has died; from 1 s to 24 h.
    std::chrono::milliseconds ttl{15000};
    /// How long to wait for it; none: without end, also for a cluster that does not answer.
    std::optional<std::chrono::milliseconds> wait = {};
    /// Asked five times a second while waiting.
    std::function<bool()> is_cancelled = {};
    Extension extension = {};
};

class Lock {
  public:
    [[nodiscard]] static Result<Lock> acquire(const ClientOptions& client, const std::string& name,
                                              const LockOptions& options = {});
    Lock(Lock&&) noexcept;
    Lock& operator=(Lock&& other) noexcept;
    /// Releases it.
    ~Lock();

    /// The fencing token: it grows with every acquisition of this lock.
    [[nodiscard]] std::uint64_t token() const { return token_; }
    /// False once it was taken away, or not renewed for three quarters of its TTL; it stays false.
    [[nodiscard]] bool is_held() const;
    /// Returns conflict if it was not held all the time. After another error it ends with its TTL.
    [[nodiscard]] Result<void> release();

  private:
    struct Keeper;
    Lock(std::unique_ptr<Keeper> keeper, std::uint64_t token);
    std::unique_ptr<Keeper> keeper_;
    std::uint64_t token_;
};

}  // namespace dynamo
