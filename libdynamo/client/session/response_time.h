// Decides when an answer is late, so that a read is sent to a second node (a hedged request).
//
// A node stalls for milliseconds when it syncs its disk or serves a large value, and the others
// mostly do not stall at the same time. So an answer is late at twice the median, if it is
// among the slowest fifth. The estimates lag behind a sudden load, which must not be doubled: at
// most one request in four is repeated within 20 ms. Large values are late on every node, so it
// takes many answers to make up for one that was fetched twice.
//
// If the last few answers were all slow, the whole cluster is, and a further node would only have
// more to do. That counts at once, and ends with the next quick answer.
//
// Threads: value type
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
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
        last_[next_] = took;
        next_ = (next_ + 1) % last_.size();
        credit_ = std::min(credit_ + 1, most_credit);
    }
    /// A request was sent to a further node, because its answer was late.
    void repeated() { credit_ = std::max(credit_ - answers_per_repeat, most_debt); }
    /// That request is a read. Call repeat_ended() when it has ended.
    void repeat_began(Instant now) { repeats_since_ = repeats_since_.value_or(now); }
    void repeat_ended() { repeats_since_.reset(); }
    /// Returns how much longer a read that is late waits before it is repeated. If repeats have
    /// lately been late too, no node is quicker, and they would only add to the load.
    [[nodiscard]] Duration repeat_delay(Instant now) {
        if (repeats_since_ && now > *repeats_since_ + std::max(limit(), least_without_credit)) {
            repeats_since_.reset();
            is_futile_until_ = now + futility_memory;
        }
        return now < is_futile_until_ ? at_first : Duration{0};
    }
    /// Values of this size were asked for in vain.
    void wasted(std::size_t bytes) {
        const auto answers = static_cast<std::int64_t>(bytes / bytes_per_answer);
        credit_ = std::max(credit_ - answers, most_debt);
    }
    /// Returns the time after which an answer is late.
    [[nodiscard]] Duration limit() const {
        constexpr Duration least = std::chrono::milliseconds(1);
        if (!known_) return at_first;
        return std::max({credit_ >= answers_per_repeat ? least : least_without_credit, 2 * median_,
                         slow_, 2 * std::ranges::min(last_)});
    }

  private:
    static constexpr Duration least_without_credit = std::chrono::milliseconds(20);
    static constexpr Duration futility_memory = std::chrono::seconds(1);
    static constexpr Duration at_first = std::chrono::milliseconds(200);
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
    std::array<Duration, 4> last_{};
    std::size_t next_ = 0;                  ///< in `last_`
    std::optional<Instant> repeats_since_;  ///< no repeated request has ended since then
    Instant is_futile_until_;
    bool known_ = false;
};

}  // namespace dynamo
