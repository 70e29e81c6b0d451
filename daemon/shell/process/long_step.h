// Keeps systemd and signals working during a start or a stop that takes long. It asks systemd for
// more time as long as there is progress, and a signal still ends the process.
//
// Recovery and the last checkpoint may take minutes with much data, and the loop that reads signals
// does not run then. Ending in the middle of either loses nothing: the next start recovers
// everything from the log. So a start ends at the first SIGTERM or SIGINT, and a stop at a SIGINT,
// which is the second Ctrl-C.
//
// Threads: one owner at a time; has a helper thread
// Errors:  none: without systemd it only handles signals
#pragma once

#include <atomic>
#include <cstdint>
#include <thread>

#include "daemon/fs/files.h"
#include "daemon/shell/process/log.h"

namespace dynamo {

class LongStep {
  public:
    enum class Kind : std::uint8_t { start, stop };

    /// Works from now until it is destroyed. `signals` is the result of take_signals().
    LongStep(Kind kind, int signals, Log& log);
    LongStep(const LongStep&) = delete;
    LongStep& operator=(const LongStep&) = delete;
    ~LongStep();

  private:
    void run();
    void end_if_asked();

    Kind kind_;
    int signals_;
    Log& log_;
    Descriptor over_;  // an eventfd that becomes readable at the end
    std::thread helper_;
};

}  // namespace dynamo
