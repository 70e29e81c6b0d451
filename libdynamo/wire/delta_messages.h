// Messages with which peers exchange only what differs between large ring states
// (daemon/node/membership/ring_delta.h).
//
// Threads: value types
#pragma once

#include <cstdint>
#include <vector>

#include "libdynamo/base/bytes.h"
#include "libdynamo/wire/codec.h"
#include "libdynamo/wire/traits.h"

namespace dynamo::wire {

struct NodeNumber {
    Bytes node;
    std::uint64_t number = 0;
    bool operator==(const NodeNumber&) const = default;
    static constexpr auto fields(auto&& use) {
        return use(bin("node", &NodeNumber::node), field("number", &NodeNumber::number));
    }
};

/// Stands for all that RingState::synced has of one ring version.
struct SyncedChecksum {
    std::uint64_t version = 0;
    std::uint64_t checksum = 0;
    bool operator==(const SyncedChecksum&) const = default;
    static constexpr auto fields(auto&& use) {
        return use(field("version", &SyncedChecksum::version),
                   field("checksum", &SyncedChecksum::checksum));
    }
};

/// What the sender's ring state has. The receiver answers with what it lacks.
struct GossipSummary {
    Bytes root;               ///< 16 bytes: digest of all that follows, and of the history
    std::uint64_t first = 0;  ///< the oldest ring version that is remembered
    std::uint64_t last = 0;
    Bytes head;                       ///< 32 bytes: digest of the last one
    std::vector<NodeNumber> history;  ///< operations by issuer
    std::vector<SyncedChecksum> synced;
    std::uint64_t released = 0;  ///< checksum
    bool answer = false;         ///< the receiver sends its own summary too
    bool operator==(const GossipSummary&) const = default;
    static constexpr Traits traits{.leaves_early = true};
    static constexpr auto fields(auto&& use) {
        return use(
            bin("root", &GossipSummary::root), field("first", &GossipSummary::first),
            field("last", &GossipSummary::last), bin("head", &GossipSummary::head),
            field("history", &GossipSummary::history), field("synced", &GossipSummary::synced),
            field("released", &GossipSummary::released), field("answer", &GossipSummary::answer));
    }
};

struct SyncedPartitions {
    std::uint64_t version = 0;
    Bytes node;
    std::vector<std::uint16_t> partitions;
    static constexpr auto fields(auto&& use) {
        return use(field("version", &SyncedPartitions::version),
                   bin("node", &SyncedPartitions::node),
                   field("partitions", &SyncedPartitions::partitions));
    }
};

/// What the sender's ring state has beyond some summary.
struct GossipDelta {
    std::uint64_t first = 0;  ///< this and the next two: of the sender's own summary
    std::uint64_t last = 0;
    Bytes head;
    /// encode() of each issuer's operations, from the last one that the summary has.
    Bytes history;
    std::vector<Bytes> epochs;  ///< encode(Epoch), up to `last`
    std::vector<SyncedPartitions> synced;
    std::vector<NodeNumber> released;
    static constexpr Traits traits{.leaves_early = true};
    static constexpr auto fields(auto&& use) {
        return use(field("first", &GossipDelta::first), field("last", &GossipDelta::last),
                   bin("head", &GossipDelta::head), bin("history", &GossipDelta::history),
                   bin("epochs", &GossipDelta::epochs), field("synced", &GossipDelta::synced),
                   field("released", &GossipDelta::released));
    }
};

}  // namespace dynamo::wire
