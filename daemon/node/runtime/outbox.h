// The messages of a step, held back until what the step wrote is durable.
//
// Requests to peers need not wait for that: other owners then store a write while this node still
// commits, which takes one commit's time instead of two. If the node dies in between, only the
// peers know the write's dot. The next process run uses a new actor, so no other write ever gets
// that dot.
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
            false;  ///< promises durability: turned into an error if the commit fails
    };
    struct ToPeer {
        NodeId node;  ///< none when only the address is known (a seed)
        std::string address;
        wire::PeerMessage message;
    };
    struct LogLine {
        Severity severity = Severity::info;
        std::string text;
        /// If set, lines of one kind are written at most every ten seconds (Log::write_rarely).
        std::string_view kind = {};
    };
    std::vector<ToClient> clients;
    std::vector<ToPeer> peers;
    std::optional<RingState> ring;      ///< to be persisted and synced before anything is sent
    std::optional<wire::Ballots> vote;  ///< to be persisted and synced before anything is sent
    /// Before anything is sent, what was written must be synced to disk, whatever the durability
    /// setting: a power failure must not undo it.
    bool sync = false;
    bool has_own_write = false;   ///< a write was stored that this node coordinates
    bool has_node_notes = false;  ///< notes about the whole node were changed
    std::vector<LogLine> log;
    /// Gets, puts and deletes that are answered in this outbox.
    struct Answered {
        bool reads = false;
        Instant arrived;  ///< when the loop received the request
    };
    std::vector<Answered> answered;
    /// Commits of this process. Several steps may share one; none is stored before it is done.
    std::uint64_t commits = 0;
    /// Call it when the commit is done or undone, and all is sent.
    void clear();
    /// Moves here what the outbox of a further shard holds.
    void take(Outbox& other);

    /// Takes out what may be sent before the commit: requests to peers, which promise nothing.
    /// Takes none while their envelope names a ring or a fence number that is not on disk yet.
    [[nodiscard]] std::vector<ToPeer> take_early();
};

}  // namespace dynamo
