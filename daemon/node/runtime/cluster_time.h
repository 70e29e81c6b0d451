// Cluster time decides whether a version has ended: the wall clock of this node, unless most
// members disagree with it.
//
//     offset = wall clock - LoopClock, of this node and of each member as last heard
//     the median of all offsets is within `precision` of this node's  ──►  its own clock counts
//                                                          otherwise  ──►  the median counts
//
// So a wrong clock ends no version too early or too late while most members have the right time.
// Offsets are kept, not times, so a clock that is set while the daemon runs is noticed at once.
// They count for ten minutes. A wall clock also jumps when the whole machine has slept. Until the
// members are heard again, it is unknown which time is right: an expiry counts from the later one.
//
// A message may have been delayed, which makes its sender's clock seem slow. So it also says when
// it was sent at the earliest, by the receiver's steady clock. An offset changes only as far as
// these two bounds demand. Older releases do not say; their clocks count as right unless they seem
// ahead, or behind by `tolerance`.
//
// With an even number of clocks, half may stand against half, as when one of three nodes is down.
// Then the half counts that agreed with this node before. If there is none, the time is disputed:
// versions end by the earlier time, and an expiry counts from the later one.
//
// Threads: event loop only
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "libdynamo/base/id.h"
#include "libdynamo/base/remote_clock.h"
#include "libdynamo/base/time.h"

namespace dynamo {

class ClusterTime {
  public:
    /// Members agree on the time if their clocks differ by less than this.
    static constexpr std::int64_t precision_ms = 100;
    /// The times of members differ by less, also with older releases and on a slow network.
    static constexpr std::int64_t tolerance_ms = 5000;
    /// A member's clock counts so long after it was heard.
    static constexpr Duration max_age = std::chrono::minutes(10);

    /// What a member says of its time, as in wire::GossipDigest.
    struct Reading {
        WallMs wall_ms = 0;
        std::uint64_t steady_us = 0;
        std::uint64_t echo_us = 0;
        WallMs passed_ms = 0;
    };
    void heard(const NodeId& from, const Reading& reading, const Now& now);
    /// The member's steady clock may have begun anew.
    void restarted(const NodeId& node);
    /// Returns what the member's steady clock shows at least; 0 if it is unknown.
    [[nodiscard]] std::uint64_t echo_for(const NodeId& node, Instant now) const;
    /// Forgets the clocks of nodes that are no members any more.
    void keep(const std::function<bool(const NodeId&)>& is_member);

    [[nodiscard]] WallMs at(const Now& now) const { return now.wall_ms - error_ms(now); }
    /// Returns the latest time that may be the right one.
    [[nodiscard]] WallMs latest(const Now& now) const;
    /// Returns a time that so many clocks have passed, this node's among those that count; 0 if
    /// fewer were heard lately.
    [[nodiscard]] WallMs passed_by(std::size_t clocks, const Now& now) const;
    /// Returns the latest such time that a member has reported lately; 0 if none has.
    [[nodiscard]] WallMs passed_elsewhere(const Now& now) const;
    /// Returns by how much this node's clock is ahead of most members; 0 within the precision.
    [[nodiscard]] std::int64_t error_ms(const Now& now) const { return errors(now).by_earliest; }
    /// Returns how far apart the two halves are; 0 unless the time is disputed.
    [[nodiscard]] std::int64_t dispute_ms(const Now& now) const;

  private:
    /// By how much this node's clock is ahead of the times that may be right.
    struct Errors {
        std::int64_t by_earliest = 0;
        std::int64_t by_latest = 0;
    };
    [[nodiscard]] Errors errors(const Now& now) const;
    /// The same for these offsets of the members, which are sorted.
    [[nodiscard]] Errors errors(std::int64_t own, const std::vector<std::int64_t>& others) const;
    /// Returns the members' offsets that count, ascending.
    [[nodiscard]] std::vector<std::int64_t> offsets_at(Instant now) const;
    [[nodiscard]] std::int64_t estimate(const NodeId& from, const Reading& reading,
                                        const Now& now) const;
    void sort(Instant now);

    struct Heard {
        std::int64_t offset = 0;
        std::int64_t own_offset = 0;  ///< at that time
        Instant until;
        RemoteClock steady;
        WallMs passed_ms = 0;
    };
    std::map<NodeId, Heard> offsets_;
    /// offsets_at() until that time, so that the cost of a request does not grow with the members.
    std::vector<std::int64_t> sorted_;
    Instant sorted_until_ = Instant::max();
    std::optional<std::int64_t> confirmed_;  ///< the own offset when a member last agreed with it
};

}  // namespace dynamo
