#include "daemon/node/runtime/forgotten_calls.h"

#include <algorithm>
#include <cstdint>

namespace dynamo {
namespace {

/// A client has its time from some node, and those agree within ClusterTime::precision_ms.
constexpr WallMs max_client_ahead_ms = 500;

}  // namespace

WallMs lowered_mark(const NodeRuntime& runtime, WallMs forgotten_ms) {
    if (forgotten_ms <= runtime.now.wall_ms + ClusterTime::tolerance_ms) return forgotten_ms;
    // A node that hears few clocks cannot tell whether its own is slow.
    if (runtime.passed_by_most() == 0) return forgotten_ms;
    const WallMs fastest = runtime.cluster_time.passed_by(1, runtime.now);
    return forgotten_ms > fastest + ClusterTime::tolerance_ms ? fastest : forgotten_ms;
}

void trim_for_write(const NodeRuntime& runtime, RecentCalls& calls, WallMs written_ms) {
    // Where the last write wins, one timestamp from the future is passed on to all later writes.
    calls.trim(std::min(written_ms, runtime.time()));
    calls.lower_forgotten(lowered_mark(runtime, calls.forgotten_ms()));
}

bool may_be_forgotten(const NodeRuntime& runtime, const wire::Attempt& attempt, Instant arrived,
                      WallMs forgotten_ms) {
    const std::uint64_t age_ms = std::min(attempt.age_ms, wire::max_client_number) +
                                 in_milliseconds(runtime.now.instant - arrived);
    const WallMs first_sent_ms = runtime.time() - static_cast<WallMs>(age_ms);
    const bool is_from_future = attempt.began_ms > first_sent_ms + max_client_ahead_ms;
    return attempt.began_ms <= forgotten_ms || (is_from_future && forgotten_ms != 0);
}

}  // namespace dynamo
