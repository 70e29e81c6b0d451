#include "daemon/node/expiry/expired.h"

#include <algorithm>

#include "libdynamo/version/counter.h"

namespace dynamo {
namespace {

constexpr std::uint64_t shortening_birth = 0x5407;

bool can_expire(const Sibling& version) {
    return !version.tombstone && version.ends_ms != 0 && !is_part_of_sum(version);
}

bool has_expired(const Sibling& version, WallMs by) {
    return can_expire(version) && version.ends_ms <= by;
}

/// The clock covers each sibling, so it covers no more if it has as many dots.
bool has_replaced_nothing(const Object& object) {
    std::uint64_t left = object.siblings.size();
    for (const Clock::Entry& entry : object.clock.entries()) {
        if (entry.interval.last - entry.interval.first >= left) return false;
        left -= entry.interval.last - entry.interval.first + 1;
    }
    return true;
}

}  // namespace

WallMs first_value_end(const Object& object) {
    WallMs first = 0;
    for (const Sibling& version : object.siblings)
        if (can_expire(version) && (first == 0 || version.ends_ms < first)) first = version.ends_ms;
    return first;
}

bool drop_values(Object& object, WallMs by) {
    bool has_dropped = false;
    for (Sibling& version : object.siblings) {
        if (!has_expired(version, by)) continue;
        version = {.dot = version.dot,
                   .tombstone = true,
                   .wall_ms = version.wall_ms,
                   .value = {},
                   .call = version.call};
        has_dropped = true;
    }
    return has_dropped;
}

bool leaves_no_trace(const NodeRuntime& runtime, BytesView key, const Object& object, WallMs by) {
    const auto is_over = [by](const Sibling& version) { return has_expired(version, by); };
    return !object.siblings.empty() && std::ranges::all_of(object.siblings, is_over) &&
           has_replaced_nothing(object) && !runtime.last_write_wins(key) &&
           !runtime.is_consistent(key);
}

Dot shortening_mark(const Dot& version) { return {{version.actor.node, shortening_birth}, 1}; }

}  // namespace dynamo
