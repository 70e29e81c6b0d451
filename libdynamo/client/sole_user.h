// Ends the process with a message when two threads use one client at once, before they damage it.
//
// Threads: thread-safe
#pragma once

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <thread>

namespace dynamo {

/// Marks an object as used by this thread, while it exists. One thread may nest them.
class SoleUser {
  public:
    explicit SoleUser(std::atomic<std::thread::id>& user) : user_(user) {
        const auto self = std::this_thread::get_id();
        if (user_.compare_exchange_strong(before_, self, std::memory_order_acquire) ||
            before_ == self)
            return;
        (void)std::fputs(
            "libdynamo: two threads use one dynamo::Client at once; give each its own, or use "
            "dynamo::SharedClient\n",
            stderr);
        std::abort();
    }
    ~SoleUser() { user_.store(before_, std::memory_order_release); }
    SoleUser(const SoleUser&) = delete;
    SoleUser& operator=(const SoleUser&) = delete;

    /// Whether the thread came here from a callback.
    [[nodiscard]] bool is_nested() const { return before_ != std::thread::id(); }

  private:
    std::atomic<std::thread::id>& user_;
    std::thread::id before_;
};

}  // namespace dynamo
