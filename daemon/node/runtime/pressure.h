// What a node tells its peers, in every envelope, about why it may answer late.
//
// Threads: value type
#pragma once

#include <algorithm>
#include <chrono>

#include "libdynamo/base/sync_limits.h"
#include "libdynamo/base/time.h"
#include "libdynamo/wire/peer_messages.h"

namespace dynamo {

struct Pressure {
    Duration sync_time{0};  ///< when little waits for the disk; zero if that is short
    wire::Bottleneck bottleneck = wire::Bottleneck::none;
    bool is_saturated = false;  ///< its storage engine takes no writes until a flush has ended

    [[nodiscard]] static Pressure in(const wire::PeerEnvelope& envelope) {
        const auto told = static_cast<wire::Bottleneck>(envelope.bottleneck);
        return {std::min<Duration>(std::chrono::milliseconds(envelope.sync_ms), stuck_sync),
                told <= wire::Bottleneck::processor ? told : wire::Bottleneck::none,
                envelope.saturated};
    }
    bool operator==(const Pressure&) const = default;
};

}  // namespace dynamo
