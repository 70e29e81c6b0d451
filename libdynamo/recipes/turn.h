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
// Threads: one owner
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "libdynamo/os/clocks.h"
#include "libdynamo/os/descriptor.h"

namespace dynamo::recipes {

class Turn {
  public:
    class Wait {
      public:
        Wait(std::string key, Moment patience) : key_(std::move(key)), patience_(patience) {}
        /// Returns none while another update has the turn.
        [[nodiscard]] std::optional<Turn> step(Moment max_blocked);

      private:
        std::string key_;
        Moment patience_;
        Moment since_ = moment_now();
        int number_ = 0;
        std::optional<Descriptor> watcher_;
    };

    Turn() = default;
    Turn(Turn&& other) noexcept;
    Turn& operator=(Turn&&) = delete;
    ~Turn();

    /// Ends the turn; the next update can start. Returns whether one waits.
    bool end();

  private:
    [[nodiscard]] static std::optional<Turn> try_name(const std::string& key, int number);
    explicit Turn(int socket) : socket_(socket) {}
    int socket_ = -1;  ///< below 0 if there is no turn, or it has ended
};

}  // namespace dynamo::recipes
