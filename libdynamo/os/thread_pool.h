// Runs jobs that block, in a bounded number of threads. An idle thread ends after a second.
//
// Threads: thread-safe
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "libdynamo/os/threads.h"

namespace dynamo {

class ThreadPool {
  public:
    explicit ThreadPool(unsigned max_threads);
    /// Fails only if there is no thread, and none can be started.
    [[nodiscard]] Result<void> run(std::function<void()> job);

  private:
    struct State;
    std::shared_ptr<State> state_;
};

/// Returns the object that this `make` has made for this process. It is never destroyed: threads
/// may use it during the exit, and a fork may have caught the parent's in any state.
template <typename Make>
auto& per_process(Make make) {
    struct Own {
        unsigned generation;
        decltype(make()) object;
    };
    static std::atomic<Own*> own;
    for (Own* present = own;;) {
        if (present != nullptr && present->generation == fork_generation()) return present->object;
        std::unique_ptr<Own> made(new Own{fork_generation(), make()});
        if (own.compare_exchange_strong(present, made.get())) present = made.release();
    }
}

}  // namespace dynamo
