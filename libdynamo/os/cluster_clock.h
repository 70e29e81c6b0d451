// The cluster's time, as this process has heard it in replies. The host's clock may be wrong, so it
// must not decide what is stored, what has expired, or what differs.
//
// A reply was made between its request and its arrival. The estimate moves only as far as that
// demands, so it is the host's clock as long as no reply contradicts that one. A process has one
// estimate: with clients of several clusters, it is that of the last reply.
//
// Threads: thread-safe
#pragma once

#include <chrono>
#include <cstdint>

namespace dynamo {

/// Returns the milliseconds since 1970; by the host's clock until a daemon has told its time.
[[nodiscard]] std::int64_t cluster_now_ms();
/// A reply has just arrived with this time.
void note_cluster_time(std::int64_t time_ms, std::chrono::microseconds round_trip);

}  // namespace dynamo
