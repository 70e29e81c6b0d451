// Decides when a lock is renewed, when its command must end, and when another client may take it.
//
//     0 ────────── 1/3 ─────────────── 3/4 ─────── 11/12 ──── 1 time to live
//     renewal      next renewal        SIGTERM     SIGKILL    another client may take the lock
//     was sent     is sent
//
// The holder counts from the time at which it sent its last successful renewal, and a waiting
// client from the time at which it first saw that renewal, which is later. So the clocks of the two
// need not agree; they only have to run at about the same speed.
//
// Threads: value types, which read no clock
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "libdynamo/os/clocks.h"

namespace dynamo::recipes {

/// When a command must end.
struct CommandEnd {
    Moment ask{0};    ///< SIGTERM
    Moment force{0};  ///< SIGKILL
};

/// The holder's view of its lock.
class Lease {
  public:
    Lease() = default;
    Lease(std::chrono::milliseconds ttl, Moment sent) : ttl_(ttl) { renewed(sent); }

    /// A renewal that was sent at this time has succeeded.
    void renewed(Moment sent);
    /// A renewal has failed, and another one may succeed.
    void not_renewed(Moment now);
    /// Another client has the lock, or it was deleted.
    void lost(Moment now);

    [[nodiscard]] Moment renew_at() const { return renew_at_; }
    [[nodiscard]] const CommandEnd& command_end() const { return end_; }

  private:
    std::chrono::milliseconds ttl_{0};
    Moment renew_at_{0};
    CommandEnd end_;
};

/// A waiting client's view of the lock.
class OthersLock {
  public:
    /// Call it for each value that was read. Returns whether the lock may be taken: this client has
    /// seen no other value for its whole time to live.
    [[nodiscard]] bool has_ended(std::string_view value, std::chrono::milliseconds ttl, Moment now);

  private:
    std::string value_;
    Moment since_{0};
};

}  // namespace dynamo::recipes
