// Bounds the further attempts of all calls of a session during an overload. Only successes refill
// it, so retries add at most a tenth to what the cluster serves.
//
// Threads: value type
#pragma once

#include <algorithm>

#include "libdynamo/base/time.h"

namespace dynamo {

class RetryBudget {
  public:
    /// A full budget repeats a whole default window (ClientOptions::window) that was refused.
    static constexpr unsigned max_retries = 512;
    static constexpr unsigned successes_per_retry = 10;
    /// A retry after the first eighth of the timeout counts as so many: it makes a slow success at
    /// best. A full budget still lets a single call retry throughout its timeout.
    static constexpr unsigned late_retry_weight = 32;

    /// Returns whether a call that has `spent` so much of its timeout may make another attempt.
    [[nodiscard]] bool take(Duration spent, Duration timeout) {
        const unsigned cost = successes_per_retry * (spent > timeout / 8 ? late_retry_weight : 1);
        if (balance_ < cost) return false;
        balance_ -= cost;
        return true;
    }
    void on_success() { balance_ = std::min(balance_ + 1, max_balance); }

  private:
    static constexpr unsigned max_balance = max_retries * successes_per_retry;

    unsigned balance_ = max_balance;  ///< in successes
};

}  // namespace dynamo
