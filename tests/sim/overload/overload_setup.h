// What a run with an overload does. A script or a recording has it as one line:
//
//     overload shape=burst limit=link requests=put bytes=4000 capacity=100 times=10 released=yes
//
// Threads: plain values
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "libdynamo/base/random.h"

namespace dynamo::sim {

struct OverloadSetup {
    enum class Shape : std::uint8_t {
        burst,       ///< a load below the capacity, `times` the capacity, and below it again
        slow_owner,  ///< half the capacity; the last node has a quarter of the others' speed
        slow_syncs,  ///< half the capacity; all syncs take `slow_sync_ms`
        hints,       ///< the last node misses writes, and returns with syncs of `slow_sync_ms`
    };
    enum class Limit : std::uint8_t { none, disk, link, processor };
    enum class Requests : std::uint8_t { put, get, consistent };
    static constexpr std::array<std::string_view, 4> shape_names = {"burst", "slow-owner",
                                                                    "slow-syncs", "hints"};
    static constexpr std::array<std::string_view, 4> limit_names = {"none", "disk", "link",
                                                                    "processor"};
    static constexpr std::array<std::string_view, 3> request_names = {"put", "get", "consistent"};

    Shape shape = Shape::burst;
    Limit limit = Limit::disk;
    Requests requests = Requests::put;
    unsigned bytes = 100;     ///< of each value
    unsigned capacity = 100;  ///< requests a second that the busiest disk, link or processor takes
    unsigned times = 3;
    unsigned clients = 3;       ///< that share the load
    bool released = false;      ///< they are those of released_sender.h, not the library
    bool small_client = false;  ///< a further one sends a few small requests, and must not fail
    unsigned slow_sync_ms = 500;
};

/// The shapes take turns by `number`, so that a few runs have them all.
[[nodiscard]] OverloadSetup draw_overload(std::uint64_t number, unsigned nodes, Random& random);

}  // namespace dynamo::sim
