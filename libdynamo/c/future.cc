#include "libdynamo/c/future.h"

#include <algorithm>

#include "libdynamo/os/cluster_clock.h"
#include "libdynamo/os/thread_pool.h"

// NOLINTNEXTLINE(readability-identifier-naming): dynamo.h names it
struct dynamo_queue {
    std::shared_ptr<dynamo::c::ReadyFutures> ready = std::make_shared<dynamo::c::ReadyFutures>();
};

namespace dynamo::c {
namespace {

void enter(ReadyFutures& queue, Future future) {
    const std::scoped_lock lock(queue.mutex);
    if (queue.futures.empty()) queue.wakeup.wake();
    queue.futures.push_back(std::move(future));
}

/// A fork may have caught the parent's future in any state.
bool is_usable(const dynamo_future* future) {
    return future != nullptr && future->generation == fork_generation();
}

dynamo_bytes bytes_in(dynamo_future* future, std::string Answer::* field) {
    const auto& answer = answer_of(future);
    return answer ? dynamo_bytes{((*answer).*field).c_str(), ((*answer).*field).size()}
                  : dynamo_bytes{"", 0};
}

Result<std::string> abandoned() { return fail(Code::cancelled, "the update was cancelled"); }

void run_job(dynamo_future& future, std::unique_lock<std::mutex>& lock) {
    if (auto job = std::exchange(future.job, nullptr)) {
        lock.unlock();
        std::exchange(job, nullptr)();
        lock.lock();
    }
}

}  // namespace

Result<void> offer_job(const Future& future, std::function<void()> job) {
    const std::scoped_lock lock(future->mutex);
    if (!future->has_waiter) {
        // The caller may be about to wait.
        const auto until = std::chrono::steady_clock::now() + std::chrono::milliseconds(50);
        auto started = per_process([] { return ThreadPool(32); }).run([future, until] {
            std::unique_lock own(future->mutex);
            future->ready.wait_until(own, until, [&] { return future->is_polled || !future->job; });
            if (!future->has_waiter) run_job(*future, own);
        });
        if (!started) return started;
    }
    future->job = std::move(job);
    future->ready.notify_all();
    return {};
}

Continuation take_continuation(dynamo_future& future) {
    const std::scoped_lock lock(future.mutex);
    return std::exchange(future.go_on, nullptr);
}

void complete(const Future& future, Result<Answer> answer, Continuation go_on) {
    std::unique_lock lock(future->mutex);
    if (!future->is_abandoned) future->go_on = std::exchange(go_on, nullptr);
    if (go_on) answer = std::unexpected(abandoned().error());
    const auto unrun = std::exchange(future->job, nullptr);
    future->answer = std::move(answer);
    const auto cancel = std::exchange(future->cancel, nullptr);
    const auto queue = std::exchange(future->queue, nullptr);
    future->is_ready = true;
    lock.unlock();
    future->ready.notify_all();
    if (queue) enter(*queue, future);
    if (go_on) go_on(nullptr, abandoned());
}

const Result<Answer>& answer_of(dynamo_future* future) {
    static const Result<Answer> no_memory = fail(Code::internal, "out of memory", Applied::maybe);
    static const Result<Answer> forked =
        fail(Code::cancelled, "the request belongs to the process from which this one was forked",
             Applied::maybe);
    if (future == nullptr) return no_memory;
    dynamo_wait(future, -1);
    return future->is_ready ? future->answer : forked;
}

}  // namespace dynamo::c

using dynamo::c::Answer;
using dynamo::c::answer_of;
using dynamo::c::bytes_in;
using dynamo::c::is_usable;

void dynamo_future::on_cancel(std::function<void()> action) {
    const std::scoped_lock lock(mutex);
    if (!is_ready) cancel = std::move(action);
}

int dynamo_wait(dynamo_future* future, int64_t timeout_ms) {
    if (!is_usable(future) || future->is_ready) return 1;
    const auto is_ready = [future] { return future->is_ready.load(); };
    constexpr int64_t year_ms = 365LL * 24 * 3600 * 1000;
    std::unique_lock lock(future->mutex);
    if (timeout_ms >= 0 && timeout_ms <= year_ms) {
        future->is_polled = true;
        return timeout_ms > 0 &&
                       future->ready.wait_for(lock, std::chrono::milliseconds(timeout_ms), is_ready)
                   ? 1
                   : 0;
    }
    for (future->has_waiter = true; !is_ready(); dynamo::c::run_job(*future, lock))
        future->ready.wait(lock, [&] { return is_ready() || future->job; });
    return 1;
}

void dynamo_cancel(dynamo_future* future) {
    if (!is_usable(future)) return;
    std::unique_lock lock(future->mutex);
    const auto cancel = std::exchange(future->cancel, nullptr);
    lock.unlock();
    if (cancel) cancel();
}

void dynamo_abandon(dynamo_future* future) {
    if (!is_usable(future) || future->is_abandoned.exchange(true)) return;
    dynamo_cancel(future);
    if (const auto go_on = dynamo::c::take_continuation(*future))
        go_on(nullptr, dynamo::c::abandoned());
    if (future->held) future->held->release([](const auto&) {});
}

int dynamo_wants_value(dynamo_future* step) {
    if (!answer_of(step) || !is_usable(step)) return 0;
    const std::scoped_lock lock(step->mutex);
    return step->go_on ? 1 : 0;
}

void dynamo_free(dynamo_future* future) {
    if (!is_usable(future)) return;
    // The program may end right after this.
    if (future->held && future->is_ready && !future->is_abandoned)
        static_cast<void>(future->held->release());
    if (!future->goes_on_when_freed) dynamo_abandon(future);
    dynamo::c::Future last;
    const std::scoped_lock calls(future->calls);
    const std::scoped_lock lock(future->mutex);
    future->is_freed = true;
    last.swap(future->self);
}

dynamo_error dynamo_code(dynamo_future* future) {
    const auto& answer = answer_of(future);
    return answer ? DYNAMO_OK : static_cast<dynamo_error>(answer.error().code);
}

dynamo_effect dynamo_applied(dynamo_future* future) {
    const auto& answer = answer_of(future);
    return answer ? DYNAMO_APPLIED_YES : static_cast<dynamo_effect>(answer.error().applied);
}

const char* dynamo_message(dynamo_future* future) {
    const auto& answer = answer_of(future);
    return answer ? "" : answer.error().message.c_str();
}

size_t dynamo_count(dynamo_future* future) {
    const auto& answer = answer_of(future);
    return answer ? answer->values.size() : 0;
}

dynamo_bytes dynamo_value(dynamo_future* future, size_t index) {
    if (index >= dynamo_count(future)) return {"", 0};
    const std::string& value = future->answer->values[index].value;
    return {value.c_str(), value.size()};
}

int64_t dynamo_timestamp_ms(dynamo_future* future, size_t index) {
    return index < dynamo_count(future) ? future->answer->values[index].wall_ms : 0;
}

int64_t dynamo_ttl_ms(dynamo_future* future, size_t index) {
    const int64_t ends_ms =
        index < dynamo_count(future) ? future->answer->values[index].ends_ms : 0;
    return ends_ms == 0 ? 0 : std::max<int64_t>(ends_ms - dynamo::cluster_now_ms(), 1);
}

dynamo_bytes dynamo_context(dynamo_future* future) { return bytes_in(future, &Answer::context); }
dynamo_bytes dynamo_key(dynamo_future* future) { return bytes_in(future, &Answer::key); }
dynamo_bytes dynamo_token(dynamo_future* future) { return bytes_in(future, &Answer::token); }

int64_t dynamo_number(dynamo_future* future) {
    const auto& answer = answer_of(future);
    return answer ? answer->number : 0;
}

const char* dynamo_code_name(dynamo_error code) {
    // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the names are literals
    return name_of(static_cast<dynamo::Code>(code)).data();
}

int dynamo_is_retryable(dynamo_error code) {
    return is_retryable(static_cast<dynamo::Code>(code)) ? 1 : 0;
}

const char* dynamo_version() { return DYNAMO_VERSION; }

dynamo_queue* dynamo_queue_open() {
    try {
        auto queue = std::make_unique<dynamo_queue>();
        return dynamo_queue_fd(queue.get()) < 0 ? nullptr : queue.release();
    } catch (const std::exception&) {
        return nullptr;
    }
}

int dynamo_queue_fd(const dynamo_queue* queue) { return queue->ready->wakeup.descriptor(); }

void dynamo_notify(dynamo_future* future, dynamo_queue* queue) {
    if (!is_usable(future)) return;
    const std::scoped_lock lock(future->mutex);
    future->is_polled = true;
    if (future->is_ready)
        dynamo::c::enter(*queue->ready, future->self);
    else
        future->queue = queue->ready;
}

dynamo_future* dynamo_queue_take(dynamo_queue* queue) {
    dynamo::c::ReadyFutures& ready = *queue->ready;
    for (;;) {
        std::unique_lock lock(ready.mutex);
        if (ready.futures.empty()) {
            ready.wakeup.clear();
            return nullptr;
        }
        const dynamo::c::Future first = std::move(ready.futures.front());
        ready.futures.pop_front();
        lock.unlock();
        if (!first->is_freed) return first.get();
    }
}

void dynamo_queue_close(dynamo_queue* queue) { delete queue; }
