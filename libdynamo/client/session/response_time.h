// Decides when an answer is late, so that a read is sent to a second node (a hedged request).
//
// A node stalls for milliseconds when it syncs its disk or serves a large value, and the others
// mostly do not stall at the same time. So an answer is late at twice the median, if it is
// among the slowest fifth. The estimates lag behind a sudden load, which must not be doubled: at
// most one request in four is repeated within 20 ms. Large values are late on every node, so it
// takes many answers to make up for one that was fetched twice.
//
// Threads: value type
#pragma once

#include <algorithm>
#include <cstdint>
#include <variant>

#include "libdynamo/base/time.h"
#include "libdynamo/wire/client_messages.h"

namespace dynamo {

/// Returns whether the request is about one key, so that its answer usually comes at once. Others
/// do not count here.
[[nodiscard]] inline bool is_quick(const wire::ClientRequest& request) {
    return std::visit([](const auto& body) { return requires { body.key, body.trace; }; }, request);
}

class ResponseTime {
  public:
    /// `took` counts from the request's first attempt.
    void add(Duration took) {
        median_ = known_ ? towards(took, median_, 1) : took;
        slow_ = known_ ? towards(took, slow_, 4) : took;
        known_ = true;
        credit_ = std::min(credit_ + 1, most_credit);
    }
    /// A request was sent to a further node, because its answer was late.
    void repeated() { credit_ = std::max(credit_ - answers_per_repeat, most_debt); }
    /// Values of this size were asked for in vain.
    void wasted(std::size_t bytes) {
        const auto answers = static_cast<std::int64_t>(bytes / bytes_per_answer);
        credit_ = std::max(credit_ - answers, most_debt);
    }
    /// Returns the time after which an answer is late.
    [[nodiscard]] Duration limit() const {
        constexpr Duration least = std::chrono::milliseconds(1);
        constexpr Duration least_without_credit = std::chrono::milliseconds(20);
        constexpr Duration at_first = std::chrono::milliseconds(200);
        if (!known_) return at_first;
        return std::max(
            {credit_ >= answers_per_repeat ? least : least_without_credit, 2 * median_, slow_});
    }

  private:
    static constexpr std::int64_t answers_per_repeat = 4;
    static constexpr std::size_t bytes_per_answer = 4096;
    /// Enough to repeat a whole group of requests (router.cc).
    static constexpr std::int64_t most_credit = 100 * answers_per_repeat;
    static constexpr std::int64_t most_debt = -most_credit;

    /// Moves an estimate up by `odds` steps or down by one. It stays where `odds` answers are
    /// faster for each that is slower.
    static Duration towards(Duration took, Duration estimate, int odds) {
        if (took == estimate) return estimate;
        const Duration step = estimate / (16 * odds) + Duration{1};
        return took > estimate ? estimate + odds * step : estimate - step;
    }

    Duration median_{0};
    Duration slow_{0};         ///< the 80th percentile
    std::int64_t credit_ = 0;  ///< answers that no repeat has used up
    bool known_ = false;
};

}  // namespace dynamo
