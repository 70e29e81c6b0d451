// The node core makes all decisions of a node and does no input or output itself.
//
// SANS-IO: no socket, clock, thread, file or library call. The loop (daemon/shell) and the
// simulator (tests/sim) run this identical code the same way:
//
//     drain → step → commit → send
//
//     on_client / on_peer / on_unreachable / on_load / on_saved / tick     any number of times
//     finish_round()                      commits, and sends what is durable (round.h)
//
// A node may divide its partitions among several shards, each with a storage of its own. The steps
// above are then those of the whole node, and commit all shards (local/shard_set.h). Between two
// of them the shards can take steps side by side, for the messages that are about one key:
//
//     shard_for(message) ──► shard(i).on_client / on_peer ──► finish_round() of the shard
//                       └──► none: wait until all shards have sent, then a step of the whole node
//

// Threads: one owner at a time. While shards take steps, each has an owner of its own, and the
//          node's owner may call only shard_for(), self() and is_ready(); they may call envelope().
// Errors:  a bad request gets an error reply; a message between peers that makes no sense is
//          dropped and counted; neither changes anything
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "daemon/node/runtime/held_messages.h"
#include "daemon/node/runtime/options.h"
#include "daemon/node/runtime/outbox.h"
#include "daemon/storage/storage.h"
#include "libdynamo/base/random.h"
#include "libdynamo/base/time.h"
#include "libdynamo/ring/ring.h"

namespace dynamo {

struct ShardParts;

class Node {
  public:
    /// `ring` is what was persisted. Without one, on a first start, a node without seeds creates a
    /// cluster. It may serve only when the save of its first round is done. `random` seeds the run
    /// id and the actors' incarnations, so it must never repeat a stream between two runs.
    Node(NodeOptions options, std::optional<RingState> ring, const std::vector<Storage*>& shards,
         Random random, Now now);
    ~Node();
    /// Restores the promises and votes that were persisted. Call it before anything else.
    void recall(wire::Ballots ballots);
    Node(const Node&) = delete;
    Node& operator=(const Node&) = delete;

    /// The next messages will be about these keys, in about this order. Only a hint.
    void expect(std::span<const BytesView> keys);
    void on_client(ClientHandle client, wire::Request&& request, Now now);
    /// `envelope` must be decoded. A message of another cluster or for another node is dropped
    /// here.
    void on_peer(const wire::PeerEnvelope& envelope, wire::PeerMessage&& message, Now now);
    /// Returns the shard that can handle a message by itself; none if it needs the whole node. That
    /// is also so if the envelope tells something new of its sender.
    [[nodiscard]] std::optional<unsigned> shard_for(const wire::Request& request) const;
    [[nodiscard]] std::optional<unsigned> shard_for(const wire::PeerEnvelope& envelope,
                                                    const wire::PeerMessage& message, Instant now);
    [[nodiscard]] ShardParts& shard(unsigned number);
    [[nodiscard]] std::span<ShardParts* const> shards();

    /// The client has disconnected.
    void on_gone(ClientHandle client);
    /// The client has much to fetch. Its further reads wait until this is called with false.
    void on_slow(ClientHandle client, bool is_slow);
    /// The transport found that the node's address refuses connections.
    void on_unreachable(const NodeId& node, Now now);
    void on_load(const LoadSample& sample);
    /// The save that a round has begun is done (round.h).
    void on_saved(Now now);
    [[nodiscard]] bool is_saving() const;
    /// The process ends after the next round: replies that only wait for peers leave with it.
    void on_stop();
    /// Is told the name of each kind of background work when it has had its turn.
    using AfterWork = std::function<void(std::string_view)>;
    /// Does what is due. Call it at wake_at() or later; an early call does nothing.
    void tick(Now now, const AfterWork& after_work = {});
    [[nodiscard]] Instant wake_at() const;
    /// The same without what the shards' own wake_at() returns.
    [[nodiscard]] Instant own_wake_at() const;

    /// Returns the messages that the present steps want to send.
    [[nodiscard]] Outbox& outbox();
    /// Returns those of earlier steps of the whole node that wait for syncs.
    [[nodiscard]] HeldMessages& held();
    /// Returns the envelope for every frame that is sent now, without `to`.
    [[nodiscard]] wire::PeerEnvelope envelope() const;
    /// All of `outbox` was sent now, which ends the latency of the requests answered in it.
    void on_sent(const Outbox& outbox, Instant now);
    /// Returns whether so many large values were read that the outbox should be sent before other
    /// messages are handled.
    [[nodiscard]] bool has_read_much() const;
    /// The commit after these steps failed and was undone. Rewrites the outbox so that nothing in
    /// it promises what is not stored, and starts a new run.
    void commit_failed(const Error& error);

    [[nodiscard]] const Member& self() const;
    /// False while the node looks for members before it creates a cluster, or saves its first ring.
    [[nodiscard]] bool is_ready() const;
    /// Returns the current ring; none if the node has not joined.
    [[nodiscard]] const RingState* ring() const;
    /// Returns whether the partition's Merkle tree, if it is complete, matches the stored records.
    /// Reads all of them.
    [[nodiscard]] Result<bool> tree_is_right(std::uint16_t partition) const;
    /// Returns whether every member has heard of this run, so that the data here is known not to be
    /// older than it was (daemon/node/gc/fence_keeper.h).
    [[nodiscard]] bool settled() const;
    /// Returns whether a vote on the next ring is open here.
    [[nodiscard]] bool vote_open() const;
    /// Requests in progress. A clean stop does not wait for them; tests may.
    [[nodiscard]] std::size_t in_progress() const;

  private:
    struct Parts;
    std::unique_ptr<Parts> parts_;
};

}  // namespace dynamo
