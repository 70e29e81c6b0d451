// Functions that a client calls at given times, while it polls.
//
// Threads: one owner at a time
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "libdynamo/base/time.h"

namespace dynamo {

class Alarms {
  public:
    using Id = std::pair<Instant, std::uint64_t>;

    Id set(Instant at, std::function<void()> call) {
        return calls_.emplace(Id{at, ++last_}, std::move(call)).first->first;
    }
    void cancel(const Id& id) { calls_.erase(id); }
    [[nodiscard]] Instant first() const {
        return calls_.empty() ? Instant::max() : calls_.begin()->first.first;
    }
    /// Those that are set meanwhile wait for the next poll.
    void ring(Instant now) {
        for (const std::uint64_t last = last_;
             first() <= now && calls_.begin()->first.second <= last;)
            calls_.extract(calls_.begin()).mapped()();
    }

  private:
    std::map<Id, std::function<void()>> calls_;
    std::uint64_t last_ = 0;
};

}  // namespace dynamo
