// What a loop has spent its present iteration on, for the warning about a long one.
//
// Threads: a plain value
#pragma once

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "libdynamo/base/time.h"
#include "libdynamo/wire/frames.h"
#include "libdynamo/wire/peer_messages.h"

namespace dynamo {

inline constexpr std::string_view requests_of_clients = "requests of clients";
inline constexpr std::string_view requests_of_peers = "requests of peers";
inline constexpr std::string_view load_of_a_dump = "a load";

/// Both return the name of the work that a message asks for; empty if it is part of a get or a
/// put. Those are too many and too quick to be timed one by one.
[[nodiscard]] std::string_view background_work_in(const wire::PeerMessage& message);
[[nodiscard]] std::string_view work_in(const wire::Request& request);

class Activities {
  public:
    struct Activity {
        std::string_view name;
        Duration took{0};
    };

    void begin(Instant now) {
        began_ = last_ = now;
        activities_.clear();
    }
    /// The time since the last call went to this. `name` must be a literal.
    void note(std::string_view name, Instant now) {
        auto known = std::ranges::find(activities_, name, &Activity::name);
        if (known == activities_.end()) known = activities_.insert(known, {name});
        known->took += now - std::exchange(last_, now);
    }

    [[nodiscard]] Duration total() const { return last_ - began_; }
    [[nodiscard]] Activity longest() const {
        return activities_.empty() ? Activity{}
                                   : std::ranges::max(activities_, {}, &Activity::took);
    }

  private:
    Instant began_;
    Instant last_;
    std::vector<Activity> activities_;
};

}  // namespace dynamo
