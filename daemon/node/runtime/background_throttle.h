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
// change ends every request needs more nodes, so ending it soon helps latency most. A trickle of
// requests leaves the node idle most of the time, so the rate is then practically unlimited while
// they stay quick. The steps are short unless there are hardly any requests.
//
// Moves can have a limit of their own, in the bytes of states, once for each of their two kinds.
// For them it replaces the controller, but not a rate that was set by hand.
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
    /// The kinds of background work. A node `moves` what it gains or hands over, and `serves_moves`
    /// of other nodes.
    enum class Kind : std::uint8_t { handback, exchange, trees, scrub, moves, serves_moves };

    /// The lowest that can be set by hand, which the tools call a pause.
    static constexpr std::uint64_t pause_rate = 1024;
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

    /// Says how long a sync takes here.
    void note_sync_time(Duration time) { sync_time_ = time; }
    /// Says whether a ring change moves data here.
    void moving(bool is);
    /// Sets the rate by hand; 0: lets latency decide again.
    void fix(std::uint64_t rate, Instant now);
    /// Returns the rate of all kinds together, in bytes per second.
    [[nodiscard]] std::uint64_t rate() const;
    /// Returns whether this node has coordinated hardly any requests in the last seconds.
    [[nodiscard]] bool is_idle() const { return idle_; }
    /// Returns whether background work may take steps that would delay requests.
    [[nodiscard]] bool is_unlimited() const { return idle_ && rate() >= most_rate; }
    /// Returns whether no rate holds this kind back.
    [[nodiscard]] bool is_free(Kind kind) const {
        return has_few_requests_ && rate() >= most_rate && !has_own_limit(kind);
    }
    [[nodiscard]] bool is_limited_by_hand() const { return by_hand_ > 0 && by_hand_ < most_rate; }
    [[nodiscard]] bool is_paused() const { return by_hand_ == pause_rate; }

    /// Sets the limit of moves; 0: none.
    void limit_moves(std::uint64_t rate, Instant now);
    [[nodiscard]] std::uint64_t move_limit() const { return move_limit_; }
    /// A move has sent or received states.
    void moved(Kind kind, std::size_t bytes, Instant now);
    /// A move has sent or received bytes that count for its limit, but are no progress.
    void charge(Kind kind, std::size_t bytes, Instant now);
    /// Returns the bytes per second that Kind::moves has moved, in the last seconds.
    [[nodiscard]] std::uint64_t move_rate(Instant now);
    /// Returns how many bytes the kind may move before they are paid for.
    [[nodiscard]] std::uint64_t burst_bytes(Kind kind) const {
        return has_own_limit(kind) ? move_limit_ / 4 : UINT64_MAX;
    }

    /// Returns the whole state, for `repair` and `stats`.
    [[nodiscard]] wire::Pace pace(Instant now);

  private:
    static constexpr Duration slice = std::chrono::seconds(1);
    static constexpr std::size_t slices = 5;
    static constexpr std::size_t kinds = 6;

    struct Slice {
        Histogram latencies;
        double spent = 0;
        std::uint64_t moved_bytes = 0;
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
    /// Returns the account at the limit of moves, as of now.
    [[nodiscard]] Account& move_account(Kind kind, Instant now);
    [[nodiscard]] bool has_own_limit(Kind kind) const {
        return (kind == Kind::moves || kind == Kind::serves_moves) && move_limit_ != 0;
    }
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
    std::uint64_t move_limit_ = 0;
    std::array<Account, 2> move_accounts_;  ///< at that limit, of both kinds
    bool idle_ = true;
    bool has_few_requests_ = true;  ///< it is idle, or they are a trickle and quick
    bool moving_ = false;
    Duration sync_time_{0};
    Duration p99_{0};
    Duration undisturbed_{0};  ///< p99 while almost no background work is done; 0: unknown
};

}  // namespace dynamo
