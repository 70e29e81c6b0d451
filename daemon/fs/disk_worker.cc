#include "daemon/fs/disk_worker.h"

#include <pthread.h>

namespace dynamo {

void DiskWorker::add(std::move_only_function<void()> job) {
    {
        const std::lock_guard hold(lock_);
        jobs_.push_back(std::move(job));
        stops_ = false;
    }
    if (!thread_.joinable()) thread_ = std::thread([this] { work(); });
    wake_.notify_one();
}

void DiskWorker::finish() {
    if (!thread_.joinable()) return;
    {
        const std::lock_guard hold(lock_);
        stops_ = true;
    }
    wake_.notify_one();
    thread_.join();
}

void DiskWorker::work() {
    (void)::pthread_setname_np(::pthread_self(), "disk-worker");
    std::unique_lock hold(lock_);
    for (;;) {
        wake_.wait(hold, [this] { return stops_ || !jobs_.empty(); });
        if (jobs_.empty()) return;
        auto job = std::move(jobs_.front());
        jobs_.pop_front();
        hold.unlock();
        job();
        if (after_job_) after_job_();
        hold.lock();
    }
}

}  // namespace dynamo
