// The clocks of the system, and the time of day as text.
//
// Threads: thread-safe
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>

namespace dynamo {

/// A time since the machine has started, including the time it was suspended.
using Moment = std::chrono::milliseconds;
[[nodiscard]] Moment moment_now();
void sleep_for(Moment time);

/// Returns the milliseconds since 1970, by the host's clock. See cluster_clock.h.
[[nodiscard]] std::int64_t wall_now_ms();
/// Returns where cluster_clock.h keeps the cluster's time minus moment_now(); 0: unknown.
[[nodiscard]] std::atomic<std::int64_t>& cluster_offset_ms();
/// Returns "2024-05-01T12:00:00.123Z" for milliseconds since 1970.
[[nodiscard]] std::string time_text(std::int64_t wall_ms);

}  // namespace dynamo
