// The timers of requests in progress, the earliest first.
//
// Nearly all requests end before their timers. To find and remove each one would cost more than
// everything else about it, so the owner tells which ones are void when they have become the first.
// Requests end about in order: few void timers stay, and none of them wakes an idle process.
//
// Threads: value type
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <queue>
#include <vector>

#include "libdynamo/base/time.h"

namespace dynamo {

class Timers {
  public:
    struct Timer {
        Instant at;
        std::uint64_t id = 0;
        auto operator<=>(const Timer&) const = default;
    };

    void add(Instant at, std::uint64_t id) { timers_.push({at, id}); }
    /// Returns Instant::max() if there is none.
    [[nodiscard]] Instant first() const {
        return timers_.empty() ? Instant::max() : timers_.top().at;
    }
    /// Removes and returns the first timer if it is due. It may be void.
    [[nodiscard]] std::optional<Timer> take_due(Instant now) {
        if (timers_.empty() || first() > now) return std::nullopt;
        const Timer timer = timers_.top();
        timers_.pop();
        return timer;
    }
    /// Removes the timers before the first one that is in force. `requests` maps ids to entries
    /// whose `wake` is the time of their present timer.
    template <typename Requests>
    void drop_void(const Requests& requests) {
        for (; !timers_.empty(); timers_.pop()) {
            const auto found = requests.find(timers_.top().id);
            if (found != requests.end() && found->second.wake == timers_.top().at) return;
        }
    }

  private:
    std::priority_queue<Timer, std::vector<Timer>, std::greater<>> timers_;
};

}  // namespace dynamo
