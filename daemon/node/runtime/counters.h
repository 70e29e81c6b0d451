// Counters and latencies of a node's own work; `stats` shows them under dotted names.
//
// Threads: event loop only
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "dynamo/histogram.h"
#include "libdynamo/wire/client_messages.h"

namespace dynamo {

/// Collects one kind of time, in microseconds. Recent is what came since the last turn but one.
class RecentTimes {
  public:
    void record(Duration time);
    /// Takes what `other` has recorded since its last turn.
    void take(RecentTimes& other) { present_.add(std::exchange(other.present_, {})); }
    void turn();
    [[nodiscard]] const Histogram& present() const { return present_; }
    [[nodiscard]] Histogram recent() const;
    [[nodiscard]] Histogram all() const;

  private:
    Histogram present_;
    Histogram before_;
    Histogram earlier_;  ///< all but `present_`
};

/// So the recent times are those of the last 30 to 60 seconds.
inline constexpr Duration turn_interval = std::chrono::seconds(30);

class Counters {
  public:
    /// Adds to a counter and creates it at the first use. Names are literals with dots.
    void add(std::string_view name, std::uint64_t by = 1);
    /// Adds all that `other` has counted, which begins again.
    void take(Counters& other);
    [[nodiscard]] std::uint64_t of(std::string_view name) const;

    /// Microseconds from a request's arrival until its reply was sent, after the commit.
    RecentTimes get_latency;
    RecentTimes put_latency;  ///< includes deletes

    /// A get has shown so many differing values (paper section 6.3).
    void saw_values(std::size_t values);
    /// Forgets what is no longer recent.
    void turn(Instant now) {
        if (now >= next_turn_) begin_period(now);
    }

    /// Returns all of them, sorted by name. Percentiles and maxima are recent, buckets are not.
    [[nodiscard]] std::vector<wire::Stat> list() const;

  private:
    struct Outcomes {
        std::uint64_t succeeded = 0;
        std::uint64_t failed = 0;
    };
    [[nodiscard]] Outcomes outcomes() const;
    void begin_period(Instant now);

    std::map<std::string, std::uint64_t, std::less<>> counts_;
    Histogram siblings_;  ///< of gets with several values
    Instant next_turn_;
    Outcomes at_last_turn_;
    Outcomes before_recent_;
};

}  // namespace dynamo
