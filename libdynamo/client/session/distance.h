// How far away an endpoint is: the shortest time that an answer has taken lately.
//
// A busy node is slow now and then, a far one always. But a put also waits for other nodes. So an
// endpoint that seems far gets a request that it answers by itself: soon at first, then rarely.
//
// Threads: value type
#pragma once

#include <algorithm>
#include <optional>

#include "libdynamo/base/time.h"

namespace dynamo {

class Distance {
  public:
    /// Smaller differences are noise, or worth less than an even load.
    static constexpr Duration noise = std::chrono::milliseconds(2);

    void add(Duration took, Instant now) {
        if (now >= period_ends_) {
            before_ = present_;
            present_ = Duration::max();
            period_ends_ = now + period;
        }
        present_ = std::min(present_, took);
        if (took <= noise) pause_ = first_pause;
    }
    /// Returns nothing before the first answer.
    [[nodiscard]] std::optional<Duration> value() const {
        const Duration least = std::min(present_, before_);
        return least == Duration::max() ? std::nullopt : std::optional(least);
    }
    /// Returns whether to measure it now.
    [[nodiscard]] bool take_turn(Instant now) {
        if (now < measure_at_) return false;
        measure_at_ = now + pause_;
        pause_ = std::min(2 * pause_, period / 2);
        return true;
    }

  private:
    static constexpr Duration period = std::chrono::seconds(20);
    static constexpr Duration first_pause = std::chrono::milliseconds(100);

    Duration present_ = Duration::max();
    Duration before_ = Duration::max();
    Instant period_ends_;
    Instant measure_at_;
    Duration pause_ = first_pause;
};

}  // namespace dynamo
