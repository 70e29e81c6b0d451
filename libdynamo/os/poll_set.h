// One descriptor for a program's event loop, which stands for several and for a time.
//
// Threads: one owner at a time
#pragma once

#include <poll.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>

#include <chrono>
#include <vector>

#include "libdynamo/os/descriptor.h"

namespace dynamo {

class PollSet {
  public:
    PollSet();
    /// Below 0 if the process had no descriptor left.
    [[nodiscard]] int descriptor() const { return timer_.is_open() ? epoll_.get() : -1; }
    /// From now on it is readable when one of these is ready.
    void watch(std::vector<pollfd> items);
    /// It also becomes readable after this time, and no longer after the one before.
    void wake_in(std::chrono::nanoseconds time);

  private:
    Descriptor epoll_{::epoll_create1(EPOLL_CLOEXEC)};
    Descriptor timer_{::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK)};
    std::vector<pollfd> items_;
};

}  // namespace dynamo
