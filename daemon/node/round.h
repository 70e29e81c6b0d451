// The second half of a round: what the steps wrote is committed, and their messages leave as soon
// as they are true. Both loops of the daemon, the simulator and the test cluster call it.
//
//     commit ─┬─► begin a sync ─► save ring and vote ─┬─► send ─► clear the outbox
//             │        ▲                              │    ▲
//             └ failed ─► Node::commit_failed()       └─► hold, until a round after that sync
//
// Nothing is acknowledged, promised or shown before it is durable. So a message is held until all
// that was written before it is synced, unless it rests on none of that:
//
//     requests to peers about ordinary keys, and the verdict on a conditional write
//     probes, gossip, and what a node says about itself
//     reads of records without an unsynced change
//     the reply to a write: each copy counts towards W when it is durable, this node's too
//     what the coordinator of a register asks and answers: the same holds for votes
//
// If a node loses power, only its peers may know a dot that it has sent. Its next run uses a new
// actor, so no other write ever gets that dot.
//
// A round waits for the disk only if it changes the ring, a vote on it, or anything else with
// Outbox::sync: every envelope names some of that. It also waits when too much is held.
//
// Threads: the owner of the node, or of the shard
// Errors:  an error means that no reply was sent
#pragma once

#include "daemon/node/node.h"

namespace dynamo {

/// The disk and the network of a shard.
class RoundIo {
  public:
    /// After an error the changes are undone.
    [[nodiscard]] virtual Result<void> commit(Durability durability, bool has_node_notes) = 0;
    /// May take the messages and the log out of the outbox. Returns when they have left.
    [[nodiscard]] virtual Instant send(Outbox& outbox) = 0;

    RoundIo(const RoundIo&) = delete;
    RoundIo& operator=(const RoundIo&) = delete;
    virtual ~RoundIo() = default;

  protected:
    RoundIo() = default;
};

/// Those of a whole node.
class NodeRoundIo : public RoundIo {
  public:
    /// Both return when it is synced.
    [[nodiscard]] virtual Result<void> save_ring(const RingState& ring) = 0;
    [[nodiscard]] virtual Result<void> save_vote(const wire::Ballots& vote) = 0;
};

/// Call it after steps, and when a sync has ended. A failed commit turns the replies into errors,
/// which are sent. If the ring or the vote cannot be saved, it returns the error, and the process
/// has to end.
[[nodiscard]] Result<void> finish_round(Node& node, NodeRoundIo& io, Durability configured);

/// If the commit fails, it returns the error and keeps the outbox. The shard may take no step
/// before Node::commit_failed() and a round of the whole node.
[[nodiscard]] Result<void> finish_round(ShardParts& shard, RoundIo& io, Durability configured);

/// Returns whether a round of the whole node would send messages that an earlier one has held. The
/// node's owner may call it while shards take steps.
[[nodiscard]] bool has_due_messages(Node& node);

}  // namespace dynamo
