#include "libdynamo/os/cluster_clock.h"

#include <algorithm>

#include "libdynamo/os/clocks.h"

namespace dynamo {

std::int64_t cluster_now_ms() {
    const std::int64_t offset_ms = cluster_offset_ms().load(std::memory_order_relaxed);
    return offset_ms == 0 ? wall_now_ms() : moment_now().count() + offset_ms;
}

void note_cluster_time(std::int64_t time_ms, std::chrono::microseconds round_trip) {
    const std::int64_t latest_ms = time_ms + std::chrono::ceil<Moment>(round_trip).count();
    const std::int64_t now_ms = std::clamp(cluster_now_ms(), time_ms, std::max(time_ms, latest_ms));
    cluster_offset_ms().store(now_ms - moment_now().count(), std::memory_order_relaxed);
}

}  // namespace dynamo
