// Decides which calls a queue in the client refuses instead of sending them late (load shedding).
//
// A burst drains, so its calls may wait for most of their timeout. An overload does not: later
// calls keep arriving, and each would be sent when little of its time is left. So the oldest call
// is dropped once the queue holds a much newer one. From then on calls wait only briefly, until
// none has been dropped for half a timeout (after CoDel: Nichols and Jacobson, ACM Queue 2012).
//
// Threads: value type
#pragma once

#include "libdynamo/base/time.h"

namespace dynamo {

class LoadShedder {
  public:
    /// The oldest call of the queue.
    struct Call {
        Instant queued_at;
        Instant deadline;
        Duration timeout{0};
    };

    /// `newest`: when the last call of the queue entered it.
    [[nodiscard]] bool drops(const Call& call, Instant newest, Instant now) {
        const Duration brief = call.timeout / 32;
        // After a refusal, a call will wait in the daemon's queue as well.
        const Duration max_spread = now < refused_until_ ? brief : call.timeout / 4;
        const bool is_overload =
            is_shedding(now) ? now - call.queued_at > brief : newest - call.queued_at > max_spread;
        if (is_overload) shedding_until_ = now + call.timeout / 2;
        return is_overload || call.deadline - now < call.timeout / 8;
    }
    /// What comes behind the queue has refused a call with this timeout as overloaded.
    void on_refusal(Duration timeout, Instant now) { refused_until_ = now + timeout / 2; }
    [[nodiscard]] bool is_shedding(Instant now) const { return now < shedding_until_; }

  private:
    Instant refused_until_;
    Instant shedding_until_;
};

}  // namespace dynamo
