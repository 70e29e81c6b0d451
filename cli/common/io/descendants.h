// Ends the processes below this one. It adopts those whose parent has ended, so none escapes.
//
// Threads: one owner; the process has no other children
#pragma once

#include <sys/types.h>

#include <set>

namespace dynamo::cli {

class Descendants {
  public:
    Descendants();

    /// Sends SIGTERM, once to each. What they start after that may be their clean-up, and gets it
    /// only when its parent has ended.
    void terminate();
    /// Sends SIGKILL. Call it again until no child is left: one may have forked meanwhile.
    void kill();
    /// Sends a signal of the terminal to those that have left its process group, as timeout(1)
    /// does.
    void signal_other_groups(int signal, pid_t group);

  private:
    void send(pid_t process, int signal);

    std::set<pid_t> terminated_;
    bool has_complained_ = false;
};

}  // namespace dynamo::cli
