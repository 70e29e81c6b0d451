// The parts of a node that each shard has for itself: its records, and all requests about their
// keys. A shard may take steps while other shards do (node.h).
//
// In such a step it changes nothing outside itself. What the node has to know waits as *news*, and
// wake_at() asks for a step of the whole node. So does every timer: a timer may make the node
// suspect a peer.
//
// Threads: one owner at a time
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <vector>

#include "daemon/node/coordination/coordinator.h"
#include "daemon/node/coordination/replica.h"
#include "daemon/node/gc/expiry_sweeper.h"
#include "daemon/node/hints/hinted_handoff.h"
#include "daemon/node/moves/register_copies.h"
#include "daemon/node/recovery/record_repair.h"
#include "daemon/node/runtime/held_messages.h"

namespace dynamo {

/// What a shard needs of an envelope.
struct Sender {
    explicit Sender(const wire::PeerEnvelope& envelope)
        : node(NodeId::from(envelope.from)), run(envelope.run), ring(envelope.ring) {}
    NodeId node;
    std::uint64_t run;
    std::uint64_t ring;
};

struct ShardParts {
    ShardParts(NodeRuntime& its_runtime, FailureDetector& failure_detector, unsigned shards);

    // A step of this shard alone. The functions are those of Node, for messages that
    // Node::shard_for() has assigned to it.
    void expect(std::span<const BytesView> keys);
    void on_client(ClientHandle client, wire::Request&& request, Now now);
    void on_peer(const Sender& from, const wire::PeerMessage& message, Now now);
    /// Begins a few of the requests that have waited. Returns whether more may be ready.
    bool begin_waiting(Now now);
    void on_sent(const Outbox& outbox, Instant now);
    [[nodiscard]] Instant wake_at() const;

    /// Its messages have left, with those of the whole node or alone.
    void on_sent(Instant now);
    [[nodiscard]] bool has_news() const {
        return runtime.doubts_run() || !outdated_peers.empty() || store.has_key_changes() ||
               !runtime.storage.salvaged().empty() ||
               register_turns.wanted_lead_ms() > runtime.token_lead_ms;
    }

    NodeRuntime& runtime;
    LocalStore store;
    Windows windows;
    HintedHandoff handoff;
    RecordRepair record_repair;
    ExpirySweeper sweeper;
    RegisterVoter registers;
    RegisterTurns register_turns;
    ReadTurns read_turns;
    Removals removals;
    RegisterCopies register_copies;
    OperationServices services;
    Coordinator coordinator;
    Replica replica;
    std::vector<BackgroundPart*> background;  ///< its share of the list in node_parts.h
    std::set<NodeId> outdated_peers;          ///< they need this node's ring
    Instant news_taken;
    HeldMessages held;  ///< of its own steps

  private:
    void store_run(const Origin& origin, const wire::MergeRunRequest& request);
};

}  // namespace dynamo
