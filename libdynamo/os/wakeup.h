// A descriptor that one thread makes readable, to end another thread's wait.
//
// Threads: thread-safe; wake() may be called in a signal handler
#pragma once

#include <sys/eventfd.h>

#include "libdynamo/os/descriptor.h"

namespace dynamo {

class Wakeup {
  public:
    /// Below 0 if the process had no descriptor left.
    [[nodiscard]] int descriptor() const { return event_.get(); }
    void wake() const { ::eventfd_write(event_.get(), 1); }
    void clear() const {
        eventfd_t ignored = 0;
        ::eventfd_read(event_.get(), &ignored);
    }

  private:
    Descriptor event_{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
};

}  // namespace dynamo
