#include "libdynamo/recipes/held_lock.h"

#include <algorithm>
#include <future>
#include <utility>

namespace dynamo::recipes {

void HeldLock::acquire(const SharedClient& client, const std::string& name,
                       const LockOptions& options, const Acquired& done) {
    if (name.empty()) return done(fail(Code::bad_request, "the name of the lock is empty"));
    if (options.ttl < shortest_lock_ttl || options.ttl > std::chrono::hours(24))
        return done(fail(Code::bad_request, "the TTL of a lock is from 1 s to 24 h"));
    const bool has_limit = options.wait && *options.wait < std::chrono::years(1);
    const ClusterLock::Waiting waiting{has_limit ? options.wait : std::nullopt};
    const Holder self = this_process(client.options().program, options.ttl);
    std::unique_lock guard(mutex_);
    auto spawned =
        async::spawn(client, [=, kept = shared_from_this(), tell = done](async::Io& io) mutable {
            return kept->run(io, name, self, waiting, std::exchange(tell, nullptr));
        });
    if (spawned) {
        client_ = client;
        cancel_ = std::move(*spawned);
    }
    guard.unlock();
    if (!spawned) done(std::unexpected(spawned.error()));
}

async::Task<> HeldLock::run(async::Io& io, std::string name, Holder self,
                            ClusterLock::Waiting waiting, Acquired done) {
    ClusterLock lock(io, name);
    const auto other = co_await lock.take(self, waiting);
    const bool is_taken = other && !*other;
    Result<std::uint64_t> token = lock.token();
    {
        const std::scoped_lock guard(mutex_);
        is_acquired_ = is_taken && !is_ending_;
        held_until_ = is_acquired_ ? lock.lease().command_end().ask : Moment(0);
        if (is_ending_)
            token = fail(Code::cancelled, "the wait for the lock was cancelled");
        else if (!other)
            token = std::unexpected(other.error());
        else if (*other)
            token = fail(Code::conflict, "the lock is held by " + text_of(**other));
    }
    Result<void> released;
    if (token) {
        std::exchange(done, nullptr)(token);
        released = co_await keep(io, lock);
    } else if (is_taken) {
        released = co_await lock.release();
    }
    end(released);
    if (done) done(token);
    co_return {};
}

async::Task<Result<void>> HeldLock::keep(async::Io& io, ClusterLock& lock) {
    while (!io.is_cancelled()) {
        // A suspended machine would go on waiting for the rest of the time.
        const Moment left = is_held()
                                ? std::min(lock.lease().renew_at() - moment_now(), Moment(1000))
                                : Moment::max();
        if (left > Moment(0)) {
            co_await io.sleep(left);
            continue;
        }
        std::ignore = co_await lock.renew();
        const std::scoped_lock guard(mutex_);
        if (moment_now() < held_until_) held_until_ = lock.lease().command_end().ask;
    }
    auto released = co_await lock.release();
    const std::scoped_lock guard(mutex_);
    if (was_lost_ || lock.was_taken_away())
        released =
            fail(Code::conflict,
                 "the lock was lost before it was released, so another holder may have had it");
    co_return released;
}

void HeldLock::end(Result<void> outcome) {
    std::unique_lock guard(mutex_);
    client_.reset();
    const auto releasers = std::exchange(releasers_, {});
    guard.unlock();
    for (const Released& done : releasers) done(std::exchange(outcome, {}));
}

void HeldLock::cancel() {
    const std::scoped_lock guard(mutex_);
    if (client_ && !is_acquired_ && !std::exchange(is_ending_, true)) cancel_();
}

void HeldLock::release(Released done) {
    std::unique_lock guard(mutex_);
    if (!client_) {
        guard.unlock();
        return done({});
    }
    releasers_.push_back(std::move(done));
    if (std::exchange(is_ending_, true)) return;
    was_lost_ = moment_now() >= held_until_;
    cancel_();
}

Result<void> HeldLock::release() {
    std::unique_lock guard(mutex_);
    const bool may_wait = !client_ || async::may_block(*client_);
    guard.unlock();
    const auto promise = std::make_shared<std::promise<Result<void>>>();
    auto outcome = promise->get_future();
    release([promise](const Result<void>& released) { promise->set_value(released); });
    return may_wait ? outcome.get() : Result<void>();
}

bool HeldLock::is_held() const {
    const std::scoped_lock guard(mutex_);
    return !is_ending_ && moment_now() < held_until_;
}

}  // namespace dynamo::recipes
