// The options that the loop is started with.
//
// Threads: value type
#pragma once

#include <cstdint>
#include <functional>

#include "daemon/node/runtime/options.h"
#include "daemon/storage/storage.h"

namespace dynamo {

struct LoopOptions {
    Durability durability = Durability::sync;
    wire::Limits limits;
    Duration request_timeout = NodeOptions{}.request_timeout;  ///< if a client names none
    std::uint64_t min_free_bytes = 64U << 20;
    std::size_t shards_set_aside = 0;  ///< shown among the gauges
    Duration slow{0};                  ///< commits that take longer are logged; 0: none
    /// Called once, when clients are served or told why they are not.
    std::function<void()> on_ready;
    /// Called about once a second, while the storage engine works.
    std::function<void(Instant now)> still_runs = [](Instant) {};
    /// Called when the file of --access has changed, while no shard takes a step.
    std::function<void()> on_access = [] {};
};

}  // namespace dynamo
