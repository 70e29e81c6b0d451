// A thread for file work that a loop must not wait for: syncs, and files that are made or removed.
// It is the daemon's one way to do such work on request. Jobs run one at a time, in their order.
//
// It has no bound of its own, because each caller has one: a job of each kind, or one for each
// file.
//
// Threads: one owner at a time; the thread is inside, and starts with the first job
// Errors:  a job returns its own
#pragma once

#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <future>
#include <mutex>
#include <thread>
#include <type_traits>
#include <utility>

namespace dynamo {

class DiskWorker {
  public:
    /// The thread calls `after_job` each time that a result has become ready.
    explicit DiskWorker(std::function<void()> after_job = {}) : after_job_(std::move(after_job)) {}
    DiskWorker(const DiskWorker&) = delete;
    DiskWorker& operator=(const DiskWorker&) = delete;
    ~DiskWorker() { finish(); }

    /// The result may be dropped: the job runs all the same.
    template <typename Job>
    std::future<std::invoke_result_t<Job>> run(Job job) {
        std::packaged_task<std::invoke_result_t<Job>()> task(std::move(job));
        auto result = task.get_future();
        add(std::move(task));
        return result;
    }
    /// Returns when all jobs have run.
    void finish();

  private:
    void add(std::move_only_function<void()> job);
    void work();

    std::function<void()> after_job_;
    std::mutex lock_;  // guards jobs_ and stops_
    std::condition_variable wake_;
    std::deque<std::move_only_function<void()>> jobs_;
    bool stops_ = false;
    std::thread thread_;
};

/// Returns whether get() would return at once.
template <typename T>
[[nodiscard]] bool has_ended(const std::future<T>& work) {
    return work.valid() && work.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

}  // namespace dynamo
