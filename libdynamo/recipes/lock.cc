#include "dynamo/lock.h"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "dynamo/client.h"
#include "libdynamo/os/threads.h"
#include "libdynamo/recipes/cluster_lock.h"

namespace dynamo {

/// Renews a lock until it is lost or released.
struct Lock::Keeper {
    Keeper(Client its_client, const std::string& name)
        : client(std::move(its_client)), lock(client, name) {}

    void renew_until_released() {
        std::unique_lock guard(mutex);
        while (!is_released && moment_now() < held_until) {
            if (const Moment left = lock.lease().renew_at() - moment_now(); left > Moment(0)) {
                // A suspended machine would go on waiting for the rest of the time.
                released.wait_for(guard, std::min(left, Moment(1000)));
                continue;
            }
            guard.unlock();
            static_cast<void>(lock.renew());
            guard.lock();
            if (moment_now() < held_until) held_until = lock.lease().command_end().ask;
        }
    }

    Client client;
    recipes::ClusterLock lock;
    const unsigned generation = fork_generation();
    std::mutex mutex;
    std::condition_variable released;
    bool is_released = false;
    Moment held_until{0};
    std::thread thread;
};

Result<Lock> Lock::acquire(const ClientOptions& client, const std::string& name,
                           const LockOptions& options) {
    if (name.empty()) return fail(Code::bad_request, "the name of the lock is empty");
    if (options.ttl < recipes::shortest_lock_ttl || options.ttl > std::chrono::hours(24))
        return fail(Code::bad_request, "the TTL of a lock is from 1 s to 24 h");
    auto opened = Client::open(client);
    if (!opened) return std::unexpected(opened.error());
    auto keeper = std::make_unique<Keeper>(std::move(*opened), name);
    const bool has_limit = options.wait && *options.wait < std::chrono::years(1);
    const auto other =
        keeper->lock.take(recipes::this_process(client.program, options.ttl),
                          {has_limit ? options.wait : std::nullopt, options.is_cancelled});
    if ((!other || *other) && options.is_cancelled && options.is_cancelled())
        return fail(Code::cancelled, "the wait for the lock was cancelled");
    if (!other) return std::unexpected(other.error());
    if (*other) return fail(Code::conflict, "the lock is held by " + text_of(**other));
    keeper->held_until = keeper->lock.lease().command_end().ask;
    const std::uint64_t token = keeper->lock.token();
    auto thread = start_thread([&own = *keeper] { own.renew_until_released(); });
    if (!thread) {
        static_cast<void>(keeper->lock.release());
        return std::unexpected(thread.error());
    }
    keeper->thread = std::move(*thread);
    return Lock(std::move(keeper), token);
}

Lock::Lock(std::unique_ptr<Keeper> keeper, std::uint64_t token)
    : keeper_(std::move(keeper)), token_(token) {}
Lock::Lock(Lock&&) noexcept = default;

Lock& Lock::operator=(Lock&& other) noexcept {
    Lock taken(std::move(other));
    std::swap(keeper_, taken.keeper_);
    token_ = taken.token_;
    return *this;
}

Lock::~Lock() {
    static_cast<void>(release());
    // Its thread and its mutex are the parent's.
    if (keeper_ && keeper_->generation != fork_generation()) static_cast<void>(keeper_.release());
}

bool Lock::is_held() const {
    if (!keeper_ || keeper_->generation != fork_generation()) return false;
    const std::scoped_lock guard(keeper_->mutex);
    return !keeper_->is_released && moment_now() < keeper_->held_until;
}

Result<void> Lock::release() {
    if (!keeper_ || keeper_->generation != fork_generation()) return {};
    const bool was_held = is_held();
    {
        const std::scoped_lock guard(keeper_->mutex);
        if (std::exchange(keeper_->is_released, true)) return {};
    }
    keeper_->released.notify_one();
    keeper_->thread.join();
    // It may have been taken away since the last renewal.
    const auto state = keeper_->lock.read();
    const bool is_lost = !was_held || (state && !keeper_->lock.is_own(*state));
    auto released = keeper_->lock.release();
    if (is_lost)
        return fail(Code::conflict,
                    "the lock was lost before it was released, so another holder may have had it");
    return released;
}

}  // namespace dynamo
