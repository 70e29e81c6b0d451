// Ids of calls that follow one another: a lane.
//
// A client uses the next id of a lane only when the last call has returned, and no attempt of it
// can make a value any more. So a register has to remember one call of each lane, however many
// changes pass (daemon/node/registers/recent_calls.h). A random id is alone in its lane.
//
//     id = (lane * 256 + step) * stride  mod 2^53
//
// The stride scatters the ids: ordinary keys keep only their low bits, and a client that simply
// counts its calls must not make a lane by accident.
//
// Threads: thread-safe
#pragma once

#include <cstdint>
#include <optional>

#include "libdynamo/wire/codec.h"

namespace dynamo::wire {

inline constexpr std::uint64_t calls_per_lane = 256;
inline constexpr std::uint64_t lane_stride = 0x13c6ef372fe94f;
inline constexpr std::uint64_t lane_stride_inverse = 0x10ebaa33918daf;
static_assert(lane_stride * lane_stride_inverse % max_client_number == 1);

[[nodiscard]] constexpr std::uint64_t lane_of(std::uint64_t call) {
    return call * lane_stride_inverse % max_client_number / calls_per_lane;
}

/// Returns none if the lane is used up.
[[nodiscard]] constexpr std::optional<std::uint64_t> next_in_lane(std::uint64_t call) {
    const std::uint64_t next = (call + lane_stride) % max_client_number;
    if (lane_of(next) != lane_of(call)) return std::nullopt;
    return next;
}

}  // namespace dynamo::wire
