// What the futures of the C interface are made of.
//
// Threads: thread-safe
#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "dynamo.h"
#include "libdynamo/os/threads.h"
#include "libdynamo/os/wakeup.h"
#include "libdynamo/recipes/held_lock.h"

namespace dynamo::c {

/// All that any call can give.
struct Answer {
    std::vector<Version> values = {};
    std::string context = {};
    std::string key = {};
    std::string token = {};
    std::int64_t number = 0;
};

using Future = std::shared_ptr<dynamo_future>;

struct ReadyFutures {
    std::mutex mutex;
    std::deque<Future> futures;
    Wakeup wakeup;
};

/// Gives an update its new value, and the future for its next step, if there is one.
using Continuation = std::function<void(const Future& next, Result<std::string> value)>;

/// Makes the future ready.
void complete(const Future& future, Result<Answer> answer, Continuation go_on = {});
[[nodiscard]] Continuation take_continuation(dynamo_future& future);
/// Has a function of the program run: by the thread that waits for the future, or else by a pool.
[[nodiscard]] Result<void> offer_job(const Future& future, std::function<void()> job);
/// Waits for it.
[[nodiscard]] const Result<Answer>& answer_of(dynamo_future* future);

/// Returns a future that `begin` has set going; NULL after an exception.
template <typename Begin>
[[nodiscard]] dynamo_future* start(const Begin& begin) noexcept;

}  // namespace dynamo::c

// NOLINTNEXTLINE(readability-identifier-naming): dynamo.h names it
struct dynamo_future {
    const unsigned generation = dynamo::fork_generation();
    std::atomic<bool> is_ready{false};
    std::atomic<bool> is_abandoned{false};
    std::shared_ptr<dynamo::recipes::HeldLock> held;  ///< set before the program has it
    dynamo::Result<dynamo::c::Answer> answer;         ///< does not change once it is ready

    /// Held while a function of the program runs.
    std::recursive_mutex calls;
    std::atomic<bool> is_freed{false};

    std::mutex mutex;
    std::condition_variable ready;
    dynamo::c::Future self;  ///< the program's reference
    std::function<void()> cancel;
    dynamo::c::Continuation go_on;
    std::function<void()> job;
    bool has_waiter = false;  ///< without a time limit
    bool is_polled = false;   ///< so no such waiter may come
    bool goes_on_when_freed = false;
    std::shared_ptr<dynamo::c::ReadyFutures> queue;

    /// Sets what cancels it, unless it is ready.
    void on_cancel(std::function<void()> action);
};

template <typename Begin>
dynamo_future* dynamo::c::start(const Begin& begin) noexcept {
    try {
        const auto future = std::make_shared<dynamo_future>();
        begin(future);
        const std::scoped_lock lock(future->mutex);
        future->self = future;
        return future.get();
    } catch (const std::exception&) {
        return nullptr;
    }
}
