#include "daemon/node/node.h"

#include <algorithm>
#include <set>
#include <utility>

#include "daemon/node/answers/gc.h"
#include "daemon/node/answers/inspect.h"
#include "daemon/node/answers/status.h"
#include "daemon/node/answers/stored_keys.h"
#include "daemon/node/answers/upkeep.h"
#include "daemon/node/node_parts.h"
#include "libdynamo/base/check.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

namespace {

bool is_gossip(const wire::PeerMessage& message) {
    return std::holds_alternative<wire::GossipDigest>(message) ||
           std::holds_alternative<wire::GossipState>(message);
}

}  // namespace

// ------------------------------------------------------------------------------------ from clients

bool Node::Parts::admits(const Origin& origin, const wire::Request& request) {
    const Identity& identity = membership.identity();
    const bool asks_ring = std::holds_alternative<wire::RingRequest>(request.body);
    const bool asks_changes = std::holds_alternative<wire::WatchRequest>(request.body);
    const bool for_any_node = wire::traits_of(request.body).for_any_node;
    if (identity.refusal() && !for_any_node && !(asks_ring && identity.knows_members())) {
        services.answer(origin, Error{Code::not_joined, membership.waits_for()});
        return false;
    }
    // A node that has not joined may already be named in a ring that it has not received yet: the
    // client should ask again later.
    if (!request.cluster.empty() && !runtime.cluster.is_none() &&
        ClusterId::from(request.cluster) != runtime.cluster) {
        services.answer(origin, Error{Code::wrong_cluster,
                                      "this daemon does not belong to that cluster; check --seed"});
        return false;
    }
    // A node that was removed can still name the members, and an operator may be waiting on it. It
    // may also be the only one that can tell of the last changes it stored.
    if (membership.joined() || ((asks_ring || asks_changes) && membership.ring()) || for_any_node)
        return true;
    if (membership.ring()) {
        services.answer(
            origin, Error{Code::not_joined, "this node was removed from its cluster; ask another"});
        return false;
    }
    services.answer(origin, Error{Code::not_joined, membership.waits_for()});
    return false;
}

void Node::expect(std::span<const BytesView> keys) {
    NodeRuntime& runtime = parts_->runtime;
    runtime.keys.expect(keys, runtime.routes, runtime.storage);
}

// NOLINTNEXTLINE(*-rvalue-reference-param-not-moved): its body is moved
void Node::on_client(ClientHandle client, wire::Request&& request, Now now) {
    Parts& parts = *parts_;
    parts.runtime.step(now);
    const Origin origin{client, request.id, {}};
    if (!parts.admits(origin, request)) return;
    const Duration timeout = request.timeout;
    std::visit(
        [&]<typename Request>(Request& body) {
            if constexpr (requires { parts.coordinator.on(origin, std::move(body), timeout); })
                parts.coordinator.on(origin, std::move(body), timeout);
            else if constexpr (std::is_same_v<Request, wire::WatchRequest>)
                parts.watches.on(origin, std::move(body), timeout);
            else if constexpr (std::is_same_v<Request, wire::StageRequest>)
                parts.answer(origin, parts.announcer.stage(body));
            else if constexpr (std::is_same_v<Request, wire::PlanRequest>)
                parts.answer(origin, parts.membership.plan());
            else if constexpr (std::is_same_v<Request, wire::CommitRequest>)
                parts.vote.commit({client, request.id}, body, timeout);
            else if constexpr (std::is_same_v<Request, wire::JobRequest>)
                parts.answer(origin, parts.jobs.on(body), true);
            else
                parts.answer(origin, answer(parts.view(), body));
        },
        request.body);
    parts.follow_ring();
}

// -------------------------------------------------------------------------------------- from peers

/// Two different rings with one version exist only if a ring or a vote was restored from a backup.
/// Their lists of owners may differ, so a quorum of one ring need not overlap with a quorum of the
/// other.
bool Node::Parts::is_split_from(const wire::PeerEnvelope& envelope) {
    if (envelope.ring != runtime.routes.number() ||
        envelope.fingerprint == runtime.routes.fingerprint())
        return false;
    runtime.counters.add("peers.split");
    if (std::exchange(split_told, runtime.routes.number()) != runtime.routes.number())
        runtime.log(Severity::error,
                    "another ring " + std::to_string(envelope.ring) + " is known at " +
                        envelope.peer_address +
                        ": one of the two was restored from a backup; messages from there "
                        "are refused; see dynamod(8)");
    return true;
}

bool Node::Parts::accepts(const wire::PeerEnvelope& envelope, const wire::PeerMessage& message) {
    const NodeId to = NodeId::from(envelope.to);
    const NodeId from = NodeId::from(envelope.from);
    if (from.is_none() || from == runtime.self() || (!to.is_none() && to != runtime.self())) {
        runtime.counters.add("peers.misdirected");
        const auto* question = std::get_if<wire::Ping>(&message);
        if (from == runtime.self() && envelope.run != runtime.run)
            membership.identity().on_namesake(envelope, message);
        else if (from == runtime.self() && question)
            membership.heard_itself(*question);
        else if (!from.is_none())
            membership.identity().misdirected(envelope);
        return false;
    }
    if (const auto* notice = std::get_if<wire::IdentityNotice>(&message)) {
        membership.identity().on(*notice);
        return false;
    }
    const ClusterId cluster = ClusterId::from(envelope.cluster);
    if (std::holds_alternative<wire::GossipDigest>(message) && membership.joined() &&
        cluster != runtime.cluster)
        membership.whereabouts().greet(envelope);
    // Until one side has joined, only messages for any node are accepted, such as the question
    // whether it is there.
    if (cluster.is_none() || runtime.cluster.is_none())
        return wire::traits_of(message).for_any_node;
    if (cluster == runtime.cluster) return is_gossip(message) || !is_split_from(envelope);
    runtime.counters.add("peers.wrong_cluster");
    if (foreign_clusters.size() < 64 && foreign_clusters.insert(envelope.cluster).second)
        runtime.log(Severity::warning, "refused messages of another cluster (" + cluster.brief() +
                                           ") from " + envelope.peer_address +
                                           "; check its --seeds and ours");
    return false;
}

void Node::Parts::dispatch(const wire::PeerEnvelope& envelope, wire::PeerMessage& message) {
    const NodeId from = NodeId::from(envelope.from);
    std::visit(
        [&]<typename Message>(Message& body) {
            if constexpr (std::is_same_v<Message, wire::ReadRequest> ||
                          std::is_same_v<Message, wire::WriteRequest> ||
                          std::is_same_v<Message, wire::RegisterAsk> ||
                          std::is_same_v<Message, wire::RegisterRowsAsk>) {
                if (!replica.on(from, envelope.ring, body)) membership.tell(from);
            } else if constexpr (std::is_same_v<Message, wire::ReadReply>) {
                if (!coordinator.on(from, body)) record_repair.on(from, body);
            } else if constexpr (std::is_same_v<Message, wire::RegisterRowsReply>) {
                register_copies.on(from, body);
            } else if constexpr (std::is_same_v<Message, wire::ForwardReply> ||
                                 std::is_same_v<Message, wire::RegisterReply>) {
                coordinator.on(from, body);
            } else if constexpr (std::is_same_v<Message, wire::WriteReply>) {
                if (!coordinator.on(from, body) && !handoff.on(from, body))
                    anti_entropy.on(from, body);
            } else if constexpr (std::is_same_v<Message, wire::ForwardRequest>) {
                coordinator.on(envelope, body);
            } else if constexpr (std::is_same_v<Message, wire::GossipDigest> ||
                                 std::is_same_v<Message, wire::GossipState>) {
                membership.on(envelope, body);
            } else if constexpr (std::is_same_v<Message, wire::Ping>) {
                membership.answer(envelope, announcer.answer(from, body));
            } else if constexpr (std::is_same_v<Message, wire::ExchangeOffer> ||
                                 std::is_same_v<Message, wire::TreeOffer>) {
                anti_entropy.on(from, envelope.ring, body);
            } else if constexpr (std::is_same_v<Message, wire::ExchangeReply> ||
                                 std::is_same_v<Message, wire::TreeReply>) {
                anti_entropy.on(from, std::move(body));
            } else if constexpr (std::is_same_v<Message, wire::VoteAsk>) {
                vote.on(envelope, body);
            } else if constexpr (std::is_same_v<Message, wire::Places>) {
                membership.whereabouts().on(body);
            } else if constexpr (std::is_same_v<Message, wire::IdentityNotice>) {
                // accepts() has already passed it on, because it is accepted from any cluster.
            } else if constexpr (std::is_same_v<Message, wire::VoteReply>) {
                vote.on(from, body);
            } else if constexpr (std::is_same_v<Message, wire::FenceReply>) {
                tombstones.on(from, body,
                              envelope.ring == runtime.routes.number() &&
                                  envelope.fingerprint == runtime.routes.fingerprint());
            } else if constexpr (std::is_same_v<Message, wire::FenceAsk> ||
                                 std::is_same_v<Message, wire::PurgeOffer> ||
                                 std::is_same_v<Message, wire::PurgeReply> ||
                                 std::is_same_v<Message, wire::PurgeOrder>) {
                tombstones.on(from, body);
            } else {
                static_assert(std::is_same_v<Message, wire::Pong>);
                membership.seeds().on(envelope, body);
                announcer.on(from, body);
                vote.on(from, body);
            }
        },
        message);
}

bool Node::Parts::speaks_for_itself(const wire::PeerEnvelope& envelope,
                                    const wire::PeerMessage& message) {
    Whereabouts& whereabouts = membership.whereabouts();
    const auto* pong = std::get_if<wire::Pong>(&message);
    if (pong && whereabouts.on(envelope, *pong)) return true;
    const bool is_known =
        last_heard.run == envelope.run && last_heard.from == NodeId::from(envelope.from);
    return is_known || whereabouts.is_from_member(envelope);
}

void Node::Parts::hear(const wire::PeerEnvelope& envelope, const Heard& heard) {
    if (heard == last_heard) return;
    last_heard = heard;
    const std::uint64_t run = failure_detector.run_of(heard.from);
    failure_detector.set_run(heard.from, heard.run);
    if (run != heard.run) {
        // One of the two was started, and does not know the other's release.
        runtime.restarted(heard.from);
        membership.greet(heard.from);
    }
    failure_detector.set_drained(heard.from, heard.drained);
    tombstones.on_member(heard.from, heard.fence, run != 0 && run != heard.run);
    if (!failure_detector.heard(heard.from)) return;
    membership.whereabouts().heard_again(envelope);
    handoff.on_heard(heard.from);
}

// NOLINTNEXTLINE(*-rvalue-reference-param-not-moved): dispatch() moves its alternative
void Node::on_peer(const wire::PeerEnvelope& envelope, wire::PeerMessage&& message, Now now) {
    Parts& parts = *parts_;
    parts.runtime.step(now);
    if (!parts.accepts(envelope, message)) return;
    const NodeId from = NodeId::from(envelope.from);
    if (parts.runtime.routes.find(from)) {
        if (!parts.speaks_for_itself(envelope, message)) {
            // It may look for members that have moved, too.
            if (const auto* ping = std::get_if<wire::Ping>(&message))
                parts.runtime.send_to_address(envelope.peer_address,
                                              parts.announcer.answer(from, *ping));
            return;
        }
        parts.hear(envelope, {from, envelope.run, envelope.fence, envelope.drained, now.instant});
        if (!is_gossip(message) && (envelope.ring != parts.runtime.routes.number() ||
                                    envelope.fingerprint != parts.runtime.routes.fingerprint()))
            parts.membership.on_other_ring(envelope);
    }
    const bool waited = parts.runtime.routes.number() == 0;
    parts.dispatch(envelope, message);
    // A removed node can bring the ring too, but its fence number may be outdated.
    if (waited && parts.membership.joined() && parts.runtime.routes.is_member(from))
        parts.tombstones.on_joined(envelope.fence);
    parts.follow_ring();
    parts.follow_tombstones();
}

void Node::Parts::follow_tombstones() {
    if (!tombstones.take_given_up()) return;
    // The dots of this run and the requests that rely on the dropped data are void.
    runtime.begin_run();
    coordinator.on_undone({Code::timed_out, "this node dropped its data, which was out of date",
                           runtime.options.self.name, Applied::maybe});
    record_repair.on_ring();
    // First mark what has to be rebuilt: a copy that was dropped counts for nothing.
    report(anti_entropy.given_up());
    transfer.rolled_back();
    jobs.on_ring();
}

void Node::on_gone(ClientHandle client) {
    parts_->coordinator.on_gone(client);
    parts_->watches.on_gone(client);
}

void Node::on_slow(ClientHandle client, bool is_slow) {
    parts_->coordinator.on_slow(client, is_slow);
}

void Node::on_unreachable(const NodeId& node, Now now) {
    parts_->runtime.step(now);
    if (!parts_->runtime.routes.find(node)) return;
    parts_->last_heard = {};
    parts_->membership.whereabouts().unreachable(node);
    parts_->failure_detector.unreachable(node);
    parts_->announcer.unreachable(node);
    parts_->coordinator.on_unreachable(node);
}

// ------------------------------------------------------------------------------ called by the loop

Node::Node(NodeOptions options, std::optional<RingState> ring, Storage& storage, Random random,
           Now now)
    : parts_(std::make_unique<Parts>(std::move(options), std::move(ring), storage, random, now)) {}

Node::~Node() = default;

void Node::on_sent(const Outbox& outbox, Instant now) {
    parts_->runtime.note_latencies(outbox.answered, now);
    parts_->coordinator.on_sent();
}

bool Node::has_read_much() const { return parts_->read_turns.has_read_much(); }

void Node::on_load(const LoadSample& sample) { parts_->runtime.measured(sample); }

void Node::tick(Now now) {
    Parts& parts = *parts_;
    parts.runtime.step(now);
    parts.coordinator.tick();
    parts.failure_detector.tick();
    parts.membership.tick();
    parts.handoff.tick();
    parts.jobs.tick();
    parts.follow_registers();
    parts.transfer.tick();
    parts.anti_entropy.tick();
    parts.record_repair.tick();
    parts.tombstones.tick();
    parts.store.trees().tick();
    parts.vote.tick();
    parts.announcer.tick();
    parts.watches.tick();
    parts.follow_ring();
    parts.follow_transfer();
}

Instant Node::wake_at() const {
    const Parts& parts = *parts_;
    return std::min({parts.coordinator.wake_at(), parts.failure_detector.wake_at(),
                     parts.membership.wake_at(), parts.handoff.wake_at(), parts.jobs.wake_at(),
                     parts.anti_entropy.wake_at(), parts.record_repair.wake_at(),
                     parts.tombstones.wake_at(), parts.store.trees().wake_at(),
                     parts.register_copies.wake_at(), parts.transfer.wake_at(),
                     parts.vote.wake_at(), parts.announcer.wake_at(), parts.watches.wake_at()});
}

void Node::recall(wire::Ballots ballots) { parts_->vote.recall(std::move(ballots)); }

Outbox& Node::outbox() { return parts_->runtime.outbox; }

const Member& Node::self() const { return parts_->runtime.options.self; }

bool Node::is_ready() const { return !parts_->membership.is_listening(); }

wire::PeerEnvelope Node::envelope() const {
    const NodeRuntime& runtime = parts_->runtime;
    wire::PeerEnvelope envelope;
    if (!runtime.cluster.is_none()) envelope.cluster = Bytes(runtime.cluster.bytes());
    envelope.from = Bytes(runtime.self().bytes());
    envelope.peer_address = runtime.options.self.peer_address;
    envelope.run = runtime.run;
    envelope.ring = runtime.routes.number();
    envelope.fingerprint = runtime.routes.fingerprint();
    envelope.fence = runtime.fence.number();
    envelope.drained = runtime.leaves_writes();
    return envelope;
}

Result<bool> Node::tree_is_right(std::uint16_t partition) const {
    return parts_->store.trees().is_right(partition);
}

const RingState* Node::ring() const { return parts_->membership.ring(); }

bool Node::settled() const { return parts_->tombstones.settled(); }

bool Node::vote_open() const { return parts_->vote.open(); }

std::size_t Node::in_progress() const { return parts_->coordinator.in_progress(); }

}  // namespace dynamo
