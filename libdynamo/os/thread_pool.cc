#include "libdynamo/os/thread_pool.h"

#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <utility>

namespace dynamo {

struct ThreadPool::State {
    std::mutex mutex;
    std::condition_variable has_job;
    std::deque<std::function<void()>> jobs;
    unsigned max_threads = 0;
    unsigned threads = 0;
    unsigned busy = 0;

    void work() {
        std::unique_lock lock(mutex);
        while (has_job.wait_for(lock, std::chrono::seconds(1), [this] { return !jobs.empty(); })) {
            auto job = std::move(jobs.front());
            jobs.pop_front();
            ++busy;
            lock.unlock();
            std::exchange(job, nullptr)();
            lock.lock();
            --busy;
        }
        --threads;
    }
};

ThreadPool::ThreadPool(unsigned max_threads) : state_(std::make_shared<State>()) {
    state_->max_threads = max_threads;
}

Result<void> ThreadPool::run(std::function<void()> job) {
    State& pool = *state_;
    const std::scoped_lock lock(pool.mutex);
    if (pool.busy + pool.jobs.size() >= pool.threads && pool.threads < pool.max_threads) {
        if (auto thread = start_thread([state = state_] { state->work(); })) {
            thread->detach();
            ++pool.threads;
        } else if (pool.threads == 0) {
            return std::unexpected(thread.error());
        }
    }
    pool.jobs.push_back(std::move(job));
    pool.has_job.notify_one();
    return {};
}

}  // namespace dynamo
