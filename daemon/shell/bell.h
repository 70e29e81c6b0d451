// Lets other threads end a wait for descriptors.
//
// Threads: thread-safe after open()
// Errors:  storage, if the process has no descriptor left
#pragma once

#include <poll.h>
#include <sys/eventfd.h>

#include <cerrno>
#include <mutex>
#include <utility>

#include "daemon/fs/files.h"

namespace dynamo {

class Bell {
  public:
    [[nodiscard]] Result<void> open() {
        file_ = Descriptor(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
        if (!file_.is_open()) return std::unexpected(system_error("create", "an eventfd", errno));
        return {};
    }
    /// It can be read from ring() until clear(). Negative before open().
    [[nodiscard]] int descriptor() const { return file_.get(); }

    void ring() {
        const std::lock_guard hold(lock_);
        if (!std::exchange(rings_, true)) (void)::eventfd_write(file_.get(), 1);
    }
    /// Returns when it rings, or a signal is handled.
    void wait() const {
        pollfd rings{.fd = file_.get(), .events = POLLIN};
        (void)::poll(&rings, 1, -1);
    }
    void clear() {
        const std::lock_guard hold(lock_);
        eventfd_t count = 0;
        if (std::exchange(rings_, false)) (void)::eventfd_read(file_.get(), &count);
    }

  private:
    Descriptor file_;
    std::mutex lock_;
    bool rings_ = false;
};

}  // namespace dynamo
