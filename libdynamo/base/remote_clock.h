// A lower bound of another process's steady clock, for deadlines that this process will check.
//
//     sent ─────────────────────► received ─────────────► deadline       here
//             its clock: theirs              at least theirs + (deadline - received)
//
// So a deadline passes there no later than here. No wall clock takes part.
//
// Shape:   of one process run
// Threads: value type
#pragma once

#include <algorithm>
#include <cstdint>

#include "libdynamo/base/time.h"

namespace dynamo {

[[nodiscard]] inline std::uint64_t microseconds_of(Instant instant) {
    return static_cast<std::uint64_t>(instant.time_since_epoch().count());
}

class RemoteClock {
  public:
    /// It has read its clock between `sent` and `received`.
    void add(std::uint64_t theirs_us, Instant sent, Instant received) {
        theirs_us = std::min(theirs_us, max_reading_us);
        // A slow answer says less than a quick one, unless it shows that the clock stood still.
        const bool fits = is_known() && at(sent) <= theirs_us;
        if (fits && theirs_us <= at(received)) {
            error_ = std::min(error_, received - sent);
            return;
        }
        // An answer that a pause has held up may still improve the bound.
        const bool improves =
            fits && theirs_us - at(received) <= static_cast<std::uint64_t>(error(received).count());
        error_ = improves ? std::min(error(received), received - sent) : received - sent;
        theirs_us_ = theirs_us;
        received_ = received;
    }
    [[nodiscard]] bool is_known() const { return theirs_us_ != 0; }
    /// Returns what its clock shows at least at this time; 1, which has passed, if it is unknown.
    [[nodiscard]] std::uint64_t at(Instant own) const {
        if (!is_known()) return 1;
        const std::int64_t since = (own - received_).count();
        const std::int64_t least = static_cast<std::int64_t>(theirs_us_) + since -
                                   std::max(since, -since) / time_per_drift;
        return static_cast<std::uint64_t>(std::max<std::int64_t>(least, 1));
    }
    /// Returns by how much at() may be too early.
    [[nodiscard]] Duration error(Instant now) const {
        return error_ + (now - received_) / time_per_drift;
    }

  private:
    /// NTP changes the speed of each of the two clocks by at most 500 ppm.
    static constexpr std::int64_t time_per_drift = 1000;
    static constexpr std::uint64_t max_reading_us = std::uint64_t{1} << 60;

    std::uint64_t theirs_us_ = 0;
    Instant received_;
    Duration error_{0};
};

}  // namespace dynamo
