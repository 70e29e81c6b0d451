// The second half of a round: what the steps wrote becomes durable, and then their messages leave.
// Both loops of the daemon, the simulator and the test cluster call it.
//
//     requests to peers ─► commit ─┬─► save ring and vote ─► send all ─► clear the outbox
//     (if the commit syncs)        │            ▲
//                                  └ failed ─► Node::commit_failed()
//
// No reply leaves before its write, the ring and the vote are durable. Requests to peers promise
// nothing, so peers can work while this node waits for its disk. If it does not wait, one frame
// after the commit costs less than two.
//
// Threads: the owner of the node, or of the shard
// Errors:  an error means that no reply was sent
#pragma once

#include <vector>

#include "daemon/node/node.h"

namespace dynamo {

/// The disk and the network of a shard.
class RoundIo {
  public:
    [[nodiscard]] virtual bool has_changes() const = 0;
    /// After an error the changes are undone.
    [[nodiscard]] virtual Result<void> commit(Durability durability, bool has_node_notes) = 0;
    virtual void send_early(std::vector<Outbox::ToPeer> requests) = 0;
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

/// Returns whether the commit of this round would wait for the disk.
[[nodiscard]] bool will_sync(const Outbox& outbox, const RoundIo& io, Durability configured);

/// A failed commit turns the replies into errors, which are sent. If the ring or the vote cannot be
/// saved, it returns the error, and the process has to end.
[[nodiscard]] Result<void> finish_round(Node& node, NodeRoundIo& io, Durability configured);

/// If the commit fails, it returns the error and keeps the outbox. The shard may take no step
/// before Node::commit_failed() and a round of the whole node.
[[nodiscard]] Result<void> finish_round(ShardParts& shard, RoundIo& io, Durability configured);

}  // namespace dynamo
