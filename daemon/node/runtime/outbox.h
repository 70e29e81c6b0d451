// The messages of a step. daemon/node/round.h says when they leave.
//
// Threads: value type
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "libdynamo/base/time.h"
#include "libdynamo/ring/ring.h"
#include "libdynamo/wire/ballots.h"
#include "libdynamo/wire/frames.h"
#include "libdynamo/wire/peer_messages.h"

namespace dynamo {

/// Identifies the client that a reply goes to; the transport assigns it.
using ClientHandle = std::uint64_t;

enum class Severity : std::uint8_t { debug, info, warning, error };

struct Outbox {
    struct ToClient {
        ClientHandle client = 0;
        wire::Reply reply;
        bool after_write =
            false;                ///< promises durability: turned into an error if the commit fails
        bool is_durable = false;  ///< all that it says is on disks already
    };
    struct ToPeer {
        NodeId node;  ///< none when only the address is known (a seed)
        std::string address;
        wire::PeerMessage message;
        bool is_durable = false;  ///< all that it says is on disks already
    };
    struct LogLine {
        Severity severity = Severity::info;
        std::string text;
        /// If set, lines of one kind are written at most every ten seconds (Log::write_rarely).
        std::string_view kind = {};
    };
    std::vector<ToClient> clients;
    std::vector<ToPeer> peers;
    // Each of the next three asks for a save (saves.h).
    std::optional<RingState> ring;
    std::optional<wire::Ballots> vote;
    /// What was written is synced, whatever the durability setting.
    bool sync = false;
    /// With `sync`: the vital notes shall survive the loss of the log.
    bool secures_notes = false;
    /// With `sync`: every envelope names what was written, so no message leaves before the save.
    bool holds_all = false;
    /// The shards are soon sealed, beside the loop (daemon/node/local/shard_set.h).
    bool seals = false;
    /// A register was changed. That is synced whatever the setting is, but the round goes on.
    bool has_ballot = false;
    bool has_own_write = false;   ///< a write was stored that this node coordinates
    bool has_node_notes = false;  ///< notes about the whole node were changed
    std::vector<LogLine> log;
    /// Gets, puts and deletes that are answered in this outbox.
    struct Answered {
        bool reads = false;
        Instant arrived;          ///< when the loop received the request
        bool is_durable = false;  ///< as its reply
    };
    std::vector<Answered> answered;
    /// Commits of this process. Several steps may share one; none is stored before it is done.
    std::uint64_t commits = 0;
    /// Call it when the commit is done or undone, and all is sent.
    void clear();
    /// Moves here what the outbox of a further shard holds.
    void take(Outbox& other);
};

}  // namespace dynamo
