// This class sets how fast a node does its background work: admission control (paper section 6.5).
//
//     latencies of requests ──► p99 of the last seconds ──► rate ──► when each kind may continue
//                                                            ▲
//                                     bytes that were read or moved in the background
//
// Every kind of work pays for what it did before it may do more. Each kind gets an equal share of
// the rate, so that none waits for another to end. A feedback controller sets the rate: it halves
// every second while the p99 of the requests coordinated here is above its target. It grows by a
// quarter per second while the p99 is well below the target and the work could use more.
//
// The rate never falls below a minimum, which takes a few hundredths of a core, so background work
// always comes to an end. The minimum is higher while a ring change moves data here: until the
// change ends every request needs more nodes, so ending it soon helps latency most. With hardly any
// requests there is nothing to disturb, and the rate is practically unlimited.
//
// The target is what an operator set. Otherwise it is one and a half times the p99 that is measured
// while almost no background work is done; this is measured again whenever that is the case.
//
// Shape:   rates in bytes per second; a record counts as its bytes plus 1024
// Threads: event loop only
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "dynamo/histogram.h"
#include "libdynamo/base/time.h"
#include "libdynamo/wire/upkeep_messages.h"

namespace dynamo {

class BackgroundThrottle {
  public:
    /// The kinds of background work.
    enum class Kind : std::uint8_t { handback, exchange, trees, scrub };

    static constexpr std::uint64_t least_rate = 8u << 20;
    static constexpr std::uint64_t least_while_moving = 64u << 20;
    static constexpr std::uint64_t most_rate = 1u << 30;

    /// `target`: the p99 to stay below; 0: measure it.
    BackgroundThrottle(Duration target, Instant start)
        : fixed_target_(target), slice_ends_(start + slice) {}

    /// A request that this node coordinated was answered.
    void answered(Instant now, Duration took);
    /// The same for many; in microseconds.
    void answered(Instant now, const Histogram& took);
    /// Background work of this kind has read or moved this much.
    void spend(Kind kind, std::size_t records, std::size_t bytes, Instant now);
    /// Returns how long the kind has to wait at the present rate until what it has spent is paid
    /// for.
    [[nodiscard]] Duration owed(Kind kind, Instant now);
    /// Returns when the kind may continue or should ask again, because the rate may have changed by
    /// then. Not after `now` if it may continue now.
    [[nodiscard]] Instant ready(Kind kind, Instant now);
    [[nodiscard]] bool may_go_on(Kind kind, Instant now) { return ready(kind, now) <= now; }

    /// Says whether a ring change moves data here.
    void moving(bool is);
    /// Sets the rate by hand; 0: lets latency decide again.
    void fix(std::uint64_t rate, Instant now);
    /// Returns the rate of all kinds together, in bytes per second.
    [[nodiscard]] std::uint64_t rate() const;
    /// Returns whether background work may take steps that would delay requests.
    [[nodiscard]] bool is_unlimited() const { return idle_ && rate() >= most_rate; }
    /// Returns the whole state, for `repair` and `stats`.
    [[nodiscard]] wire::Pace pace(Instant now);

  private:
    static constexpr Duration slice = std::chrono::seconds(1);
    static constexpr std::size_t slices = 5;
    static constexpr std::size_t kinds = 4;

    struct Slice {
        Histogram latencies;
        double spent = 0;
    };
    struct Account {
        double debt = 0;  ///< bytes to be paid before the kind may continue
        Instant as_of;
        Instant last_spent;
        bool used = false;
    };
    void advance(Instant now);
    /// Decides on the rate at the end of a second.
    void decide();
    void settle(Account& account, Instant now) const;
    /// Returns the bytes per second for one kind: an equal part for each kind that has worked
    /// lately.
    [[nodiscard]] double share(Instant now) const;
    [[nodiscard]] Duration target() const;
    [[nodiscard]] std::uint64_t floor() const { return moving_ ? least_while_moving : least_rate; }

    Duration fixed_target_;
    Instant slice_ends_;
    std::array<Slice, slices> window_;
    std::size_t present_ = 0;
    std::array<Account, kinds> accounts_;
    std::uint64_t by_hand_ = 0;
    std::uint64_t controlled_ = least_rate;
    bool idle_ = true;
    bool moving_ = false;
    Duration p99_{0};
    Duration undisturbed_{0};  ///< p99 while almost no background work is done; 0: unknown
};

}  // namespace dynamo
