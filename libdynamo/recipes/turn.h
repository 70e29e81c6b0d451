// Allows one update of a key at a time on this machine. Waiting updates do not use the cluster.
//
// A turn is a name that only one process can have: an abstract Unix socket, named after the key.
// The system releases it when the process ends for any reason. A waiting process is connected to
// the socket, so it notices the end of the turn at once:
//
//     update 1   has the name
//     update 2   connected to it: the connection ends, and 2 and 3 ask for the name
//     update 3   connected to it
//
// If an update takes longer than `patience`, another one continues next to it with the next of a
// few names, and the rest wait for that one. So a turn saves work and guarantees nothing. Between
// machines, and next to such an update, a lock decides (update.h).
//
// Threads: one owner; wait_for() blocks
#pragma once

#include <chrono>
#include <string>

namespace dynamo::recipes {

class Turn {
  public:
    [[nodiscard]] static Turn wait_for(const std::string& key, std::chrono::milliseconds patience);
    Turn(Turn&& other) noexcept;
    Turn& operator=(Turn&&) = delete;
    ~Turn();

    /// Ends the turn; the next update can start.
    void end();

  private:
    explicit Turn(int socket) : socket_(socket) {}
    int socket_;  ///< below 0 if there is no turn, or it has ended
};

}  // namespace dynamo::recipes
