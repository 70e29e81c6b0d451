#include "daemon/node/runtime/cluster_time.h"

#include <algorithm>
#include <cstdlib>
#include <vector>

namespace dynamo {
namespace {

std::int64_t offset(WallMs wall_ms, Instant instant) {
    return wall_ms -
           std::chrono::duration_cast<std::chrono::milliseconds>(instant.time_since_epoch())
               .count();
}

/// Returns the element at `index` of the sorted offsets with `own` among them.
std::int64_t ranked(std::size_t index, std::int64_t own, const std::vector<std::int64_t>& others) {
    if (index < others.size() && others[index] < own) return others[index];
    return index == 0 ? own : std::max(own, others[index - 1]);
}

}  // namespace

std::int64_t ClusterTime::estimate(const NodeId& from, const Reading& reading,
                                   const Now& now) const {
    const std::int64_t lowest = offset(reading.wall_ms, now.instant);
    const std::int64_t agreed = offset(at(now), now.instant);
    const std::uint64_t now_us = microseconds_of(now.instant);
    const auto known = offsets_.find(from);
    const bool is_known = known != offsets_.end() && now.instant < known->second.until;
    const std::int64_t before = is_known ? known->second.offset : agreed;
    if (reading.echo_us != 0 && reading.echo_us <= now_us) {
        const auto max_delay_ms = static_cast<std::int64_t>((now_us - reading.echo_us) / 1000);
        return std::clamp(before, lowest, lowest + max_delay_ms);
    }
    // Another message of this run will have an echo.
    if (reading.steady_us != 0 && is_known && known->second.steady.is_known())
        return std::max(before, lowest);
    return agreed - lowest < tolerance_ms ? std::max(agreed, lowest) : lowest;
}

void ClusterTime::heard(const NodeId& from, const Reading& reading, const Now& now) {
    Heard heard{estimate(from, reading, now),
                offset(now.wall_ms, now.instant),
                now.instant + max_age,
                {},
                reading.passed_ms};
    if (reading.steady_us != 0) heard.steady.add(reading.steady_us, now.instant, now.instant);
    offsets_[from] = heard;
    sort(now.instant);
    if (std::abs(reading.wall_ms - now.wall_ms) < precision_ms && error_ms(now) == 0)
        confirmed_ = offset(now.wall_ms, now.instant);
}

void ClusterTime::restarted(const NodeId& node) {
    if (const auto known = offsets_.find(node); known != offsets_.end()) known->second.steady = {};
}

std::uint64_t ClusterTime::echo_for(const NodeId& node, Instant now) const {
    const auto known = offsets_.find(node);
    return known != offsets_.end() && known->second.steady.is_known() ? known->second.steady.at(now)
                                                                      : 0;
}

void ClusterTime::keep(const std::function<bool(const NodeId&)>& is_member) {
    std::erase_if(offsets_, [&](const auto& entry) { return !is_member(entry.first); });
    sort(Instant::min());
}

void ClusterTime::sort(Instant now) {
    sorted_ = offsets_at(now);
    sorted_until_ = Instant::max();
    for (const auto& [node, theirs] : offsets_)
        if (now < theirs.until) sorted_until_ = std::min(sorted_until_, theirs.until);
}

WallMs ClusterTime::latest(const Now& now) const {
    const WallMs time = now.wall_ms - errors(now).by_latest;
    if (time >= now.wall_ms) return time;
    const std::int64_t own = offset(now.wall_ms, now.instant);
    // One member that still has the old time after the jump shows that not all have slept.
    const bool is_refuted = std::ranges::any_of(offsets_, [&](const auto& entry) {
        const Heard& heard = entry.second;
        return own - heard.own_offset < precision_ms && own - heard.offset >= precision_ms;
    });
    return is_refuted ? time : now.wall_ms;
}

std::int64_t ClusterTime::dispute_ms(const Now& now) const {
    const Errors found = errors(now);
    return found.by_earliest - found.by_latest;
}

std::vector<std::int64_t> ClusterTime::offsets_at(Instant now) const {
    std::vector<std::int64_t> others;
    for (const auto& [node, theirs] : offsets_)
        if (now < theirs.until) others.push_back(theirs.offset);
    std::ranges::sort(others);
    return others;
}

WallMs ClusterTime::passed_by(std::size_t clocks, const Now& now) const {
    const std::vector<std::int64_t> others = offsets_at(now.instant);
    if (others.size() + 1 < clocks) return 0;
    const std::int64_t own = offset(now.wall_ms, now.instant);
    return now.wall_ms + ranked(others.size() + 1 - clocks, own, others) - own;
}

WallMs ClusterTime::passed_elsewhere(const Now& now) const {
    WallMs passed = 0;
    for (const auto& [node, theirs] : offsets_)
        if (now.instant < theirs.until) passed = std::max(passed, theirs.passed_ms);
    return passed;
}

ClusterTime::Errors ClusterTime::errors(const Now& now) const {
    const std::int64_t own = offset(now.wall_ms, now.instant);
    if (now.instant < sorted_until_) return errors(own, sorted_);
    return errors(own, offsets_at(now.instant));
}

ClusterTime::Errors ClusterTime::errors(std::int64_t own,
                                        const std::vector<std::int64_t>& others) const {
    if (others.empty() || std::max(own - others.front(), others.back() - own) < precision_ms)
        return {};
    const auto error_by = [own](std::int64_t right) {
        return std::abs(own - right) < precision_ms ? 0 : own - right;
    };
    const std::int64_t low = ranked(others.size() / 2, own, others);
    const std::int64_t high = ranked((others.size() + 1) / 2, own, others);
    const bool is_split = high - low >= precision_ms;
    const std::int64_t trusted = is_split ? confirmed_.value_or(own) : own;
    // Of two in the middle, the closer one counts.
    const std::int64_t median = trusted - low < high - trusted ? low : high;
    if (is_split && (!confirmed_ || std::abs(median - trusted) >= precision_ms))
        return {error_by(low), error_by(high)};
    return {error_by(median), error_by(median)};
}

}  // namespace dynamo
