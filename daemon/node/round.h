// The second half of a round: what the steps wrote is committed, and their messages leave as soon
// as they are true. Both loops of the daemon, the simulator and the test cluster call it.
//
//     commit ─┬─► begin a sync ─► begin a save ─┬─► send ─► clear the outbox
//             │        ▲                        │    ▲
//             └ failed ─► Node::commit_failed() └─► hold, until a round after that sync
//
// Nothing is acknowledged, promised or shown before it is durable. So a message is held until all
// that was written before it is synced, unless it rests on none of that:
//
//     requests to peers about ordinary keys, and the verdict on a conditional write
//     probes, gossip, and what a node says about itself
//     reads of records, and comparisons of partitions, without an unsynced change
//     steps of a scrub that have found no damage
//     the reply to a write: each copy counts towards W when it is durable, this node's too
//     what the coordinator of a register asks and answers: the same holds for votes
//
// If a node loses power, only its peers may know a dot that it has sent. Its next run uses a new
// actor, so no other write ever gets that dot.
//
// The ring, votes and fence numbers are saved beside the loop (runtime/saves.h), and count only
// afterwards. A round waits for the disk only if its commit fails, if too much is held, or if it
// has notes that vouch for several shards (local/shard_set.h).
//
// Threads: the owner of the node, or of the shard
// Errors:  an error means that no reply was sent
#pragma once

#include "daemon/node/local/shard_set.h"
#include "daemon/node/node.h"
#include "daemon/node/runtime/saves.h"

namespace dynamo {

/// The disk and the network of a shard.
class RoundIo {
  public:
    /// After an error the changes are undone.
    [[nodiscard]] virtual Result<void> commit(Durability durability, Seal seal) = 0;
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
    /// Has carry_out() called beside the loop, and Node::on_saved() in the loop afterwards. `save`
    /// is valid until then.
    virtual void begin_save(const Save& save) = 0;
};

/// The files of a node. Each call returns when the disk has what it is about.
class SaveIo {
  public:
    [[nodiscard]] virtual Result<void> sync_shards(bool secures_notes) = 0;
    [[nodiscard]] virtual Result<void> save_ring(const RingState& ring) = 0;
    [[nodiscard]] virtual Result<void> save_vote(const wire::Ballots& vote) = 0;

    SaveIo(const SaveIo&) = delete;
    SaveIo& operator=(const SaveIo&) = delete;
    virtual ~SaveIo() = default;

  protected:
    SaveIo() = default;
};

/// Call it after steps, and when a sync has ended. A failed commit turns the replies into errors,
/// which are sent.
void finish_round(Node& node, NodeRoundIo& io, Durability configured);

/// The shards come first, because the ring may say that this node holds a partition, or nothing any
/// more. Any thread may call it. After an error the process has to end.
[[nodiscard]] Result<void> carry_out(const Save& save, SaveIo& io);

/// If the commit fails, it returns the error and keeps the outbox. The shard may take no step
/// before Node::commit_failed() and a round of the whole node.
[[nodiscard]] Result<void> finish_round(ShardParts& shard, RoundIo& io, Durability configured);

/// Returns whether a round of the whole node would send messages that an earlier one has held. The
/// node's owner may call it while shards take steps.
[[nodiscard]] bool has_due_messages(Node& node);

}  // namespace dynamo
