#include "daemon/node/node.h"

#include <algorithm>
#include <set>
#include <utility>

#include "daemon/node/answers/gc.h"
#include "daemon/node/answers/inspect.h"
#include "daemon/node/answers/lost.h"
#include "daemon/node/answers/range.h"
#include "daemon/node/answers/status.h"
#include "daemon/node/answers/stored_keys.h"
#include "daemon/node/answers/upkeep.h"
#include "daemon/node/node_parts.h"
#include "libdynamo/base/check.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

namespace {

template <typename Message>
concept Gossip =
    std::is_same_v<Message, wire::GossipDigest> || std::is_same_v<Message, wire::GossipState> ||
    std::is_same_v<Message, wire::GossipSummary> || std::is_same_v<Message, wire::GossipDelta>;

bool is_gossip(const wire::PeerMessage& message) {
    return std::visit([]<typename Message>(const Message&) { return Gossip<Message>; }, message);
}

/// A leaving node answers these until it has handed over its copies and hints.
bool is_about_held_data(const wire::ClientRequest& request) {
    return std::holds_alternative<wire::PeekRequest>(request) ||
           std::holds_alternative<wire::RootsRequest>(request) ||
           std::holds_alternative<wire::ScrubRequest>(request) ||
           std::holds_alternative<wire::FlushRequest>(request);
}

}  // namespace

// ------------------------------------------------------------------------------------ from clients

bool Node::Parts::admits(const Origin& origin, const wire::Request& request) {
    const Identity& identity = membership.identity();
    const auto* const ring_request = std::get_if<wire::RingRequest>(&request.body);
    const bool asks_ring = ring_request != nullptr && !ring_request->current;
    const bool asks_own_data = std::holds_alternative<wire::WatchRequest>(request.body) ||
                               std::holds_alternative<wire::StoredKeysRequest>(request.body);
    const bool for_any_node = wire::traits_of(request.body).for_any_node;
    // Not even the ring: with it a client of a copy would go on to the original cluster.
    if (identity.refusal() && !for_any_node) {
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
    // may also be the only one that can tell of the last changes and keys it stored.
    if (membership.joined() || ((asks_ring || asks_own_data) && membership.ring()) || for_any_node)
        return true;
    if (runtime.is_in_ring && is_about_held_data(request.body)) return true;
    if (membership.ring()) {
        services.answer(origin, Error{Code::not_joined, membership.removal_text()});
        return false;
    }
    services.answer(origin, Error{Code::not_joined, membership.waits_for()});
    return false;
}

/// Several shards are told by their own steps.
void Node::expect(std::span<const BytesView> keys) {
    if (parts_->shards.size() == 1) parts_->shards[0].expect(keys);
}

std::optional<unsigned> Node::shard_for(const wire::Request& request) const {
    const Parts& parts = *parts_;
    const bool is_ours =
        request.cluster.empty() || ClusterId::from(request.cluster) == parts.runtime.cluster;
    if (!is_ours || !parts.membership.joined() || parts_->membership.identity().refusal())
        return std::nullopt;
    return parts.shards.holder_of(request.body);
}

void Node::on_client(ClientHandle client, wire::Request&& request, Now now) {
    Parts& parts = *parts_;
    parts.step(now);
    if (!parts.waits_for_ring(client, request)) parts.serve(client, std::move(request));
}

void Node::Parts::serve(ClientHandle client, wire::Request&& request) {
    const Origin origin{client, request.id, {}};
    if (!admits(origin, request)) return;
    if (const auto shard = shards.holder_of(request.body)) {
        shards[*shard].on_client(client, std::move(request), runtime.now);
        return follow_shards();
    }
    follow_shards();
    shards.collect_counters();
    const Duration timeout = request.timeout;
    std::visit(
        [&]<typename Request>(Request& body) {
            if constexpr (Coordinated<Request> || std::is_same_v<Request, wire::MergeRunRequest>)
                DYN_CHECK(!"a shard has taken it");
            else if constexpr (std::is_same_v<Request, wire::WatchRequest>)
                watches.on(origin, std::move(body), timeout);
            else if constexpr (std::is_same_v<Request, wire::StageRequest>)
                answer_when_saved(origin, announcer.stage(body));
            else if constexpr (std::is_same_v<Request, wire::PlanRequest>)
                answer(origin, membership.plan());
            else if constexpr (std::is_same_v<Request, wire::CreateRequest>)
                answer_when_saved(origin, membership.create_on_request());
            else if constexpr (std::is_same_v<Request, wire::CommitRequest>)
                vote.commit({client, request.id}, body, timeout);
            else if constexpr (std::is_same_v<Request, wire::CommitRuleRequest>)
                vote.commit({client, request.id, Vote::Commits::rule}, body, timeout);
            else if constexpr (std::is_same_v<Request, wire::CommitOutRequest>)
                vote.commit({client, request.id, Vote::Commits::out}, body, timeout);
            else if constexpr (std::is_same_v<Request, wire::JobRequest>)
                answer(origin, jobs.on(body), true);
            else if constexpr (std::is_same_v<Request, wire::ScrubRequest>)
                answer_scrub(origin, dynamo::answer(view(), body));
            else if constexpr (std::is_same_v<Request, wire::LimitMovesRequest>)
                answer(origin, dynamo::answer(view(), body), true);
            else
                answer(origin, dynamo::answer(view(), body));
        },
        request.body);
    follow_ring();
}

/// A scrub has thousands of steps, one after the other. One that has repaired nothing promises
/// nothing.
void Node::Parts::answer_scrub(const Origin& origin, Result<wire::ScrubReply> reply) {
    if (!reply || reply->damaged > 0) return answer(origin, std::move(reply));
    services.answer(origin, std::move(*reply), {.is_durable = true});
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
        // While it saves its first ring, a new member seems to the others to have lost its data.
        if (membership.ring() || !membership.latest()) membership.identity().on(*notice);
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
    if (cluster == runtime.cluster && !is_gossip(message) && membership.shuts_out(envelope)) {
        runtime.counters.add("peers.shut_out");
        membership.on_other_ring(envelope);
        return false;
    }
    if (cluster == runtime.cluster) return is_gossip(message) || !is_split_from(envelope);
    runtime.counters.add("peers.wrong_cluster");
    if (foreign_clusters.size() < 64 && foreign_clusters.insert(envelope.cluster).second)
        runtime.log(Severity::warning, "refused messages of another cluster (" + cluster.brief() +
                                           ") from " + envelope.peer_address +
                                           "; check its --seeds and ours");
    return false;
}

std::optional<unsigned> Node::Parts::holder_of(const wire::PeerMessage& message) const {
    const auto* stored = std::get_if<wire::WriteReply>(&message);
    return stored && anti_entropy.awaits(stored->id) ? std::nullopt : shards.holder_of(message);
}

void Node::Parts::dispatch(const wire::PeerEnvelope& envelope, wire::PeerMessage& message) {
    if (const auto shard = holder_of(message)) {
        Sender sender(envelope);
        if (is_unaffected(envelope, message)) sender.ring = runtime.routes.number();
        return shards[*shard].on_peer(sender, message, runtime.now);
    }
    const NodeId from = NodeId::from(envelope.from);
    std::visit(
        [&]<typename Message>(Message& body) {
            if constexpr (std::is_same_v<Message, wire::WriteReply>) {
                anti_entropy.on(from, body);
            } else if constexpr (ForShard<Message>) {
                DYN_CHECK(!"a shard has taken it");
            } else if constexpr (Gossip<Message>) {
                membership.on(envelope, body);
                if constexpr (std::is_same_v<Message, wire::GossipDigest>) {
                    loss_keeper.on(from, body);
                    failure_detector.set_stop_announced(from, body.drained);
                }
            } else if constexpr (std::is_same_v<Message, wire::CopiesMade>) {
                if (envelope.ring == runtime.routes.number()) transfer.on(from, body);
            } else if constexpr (std::is_same_v<Message, wire::LossTable> ||
                                 std::is_same_v<Message, wire::LossGroups>) {
                loss_keeper.on(from, body);
            } else if constexpr (std::is_same_v<Message, wire::Ping>) {
                announcer.on(envelope, body);
            } else if constexpr (std::is_same_v<Message, wire::ExchangeOffer> ||
                                 std::is_same_v<Message, wire::TreeOffer>) {
                anti_entropy.on(from, envelope.ring, body);
            } else if constexpr (std::is_same_v<Message, wire::ExchangeReply> ||
                                 std::is_same_v<Message, wire::TreeReply>) {
                runtime.note_answer(from, body.id);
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
                tombstones.on(
                    fence_keeper.on(from, body,
                                    envelope.ring == runtime.routes.number() &&
                                        envelope.fingerprint == runtime.routes.fingerprint()));
            } else if constexpr (std::is_same_v<Message, wire::FenceAsk>) {
                fence_keeper.on(from, body, envelope.fence);
            } else if constexpr (std::is_same_v<Message, wire::PurgeOffer> ||
                                 std::is_same_v<Message, wire::PurgeReply> ||
                                 std::is_same_v<Message, wire::PurgeOrder>) {
                if constexpr (std::is_same_v<Message, wire::PurgeReply>)
                    runtime.note_answer(from, body.id);
                tombstones.on(from, body);
            } else {
                static_assert(std::is_same_v<Message, wire::Pong>);
                membership.seeds().on(envelope, body);
                failure_detector.on(from, body);
                announcer.on(from, body);
                commit_replies.on_pong(from, envelope.ring);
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
    if (run != heard.run) {
        failure_detector.set_run(heard.from, heard.run);
        // One of the two was started, and does not know the other's release.
        runtime.restarted(heard.from);
        membership.greet(heard.from);
    }
    failure_detector.set_drained(heard.from, heard.drained);
    failure_detector.set_pressure(heard.from, Pressure::in(envelope));
    const bool has_restarted = run != 0 && run != heard.run;
    if (has_restarted) tombstones.stop_round();
    fence_keeper.on_member(heard.from, heard.fence, has_restarted);
    // What was known of an earlier run says nothing about this one.
    const bool was_suspected =
        failure_detector.heard(heard.from, heard.is_answer || run != heard.run);
    if (was_suspected || run != heard.run) fence_keeper.on_heard_again(heard.from);
    if (!was_suspected) return;
    membership.whereabouts().heard_again(envelope);
    for (const auto& shard : shards) shard->handoff.on_heard(heard.from);
}

/// The next fence number need not be followed at once: gossip carries it too.
std::optional<unsigned> Node::shard_for(const wire::PeerEnvelope& envelope,
                                        const wire::PeerMessage& message, Instant now) {
    const NodeRuntime& runtime = parts_->runtime;
    const Member* const member = runtime.routes.find(NodeId::from(envelope.from));
    const bool is_as_expected = member && envelope.peer_address == runtime.address_of(*member) &&
                                envelope.to == runtime.self().bytes() &&
                                envelope.cluster == runtime.cluster.bytes() &&
                                envelope.ring == runtime.routes.number() &&
                                envelope.fingerprint == runtime.routes.fingerprint() &&
                                envelope.fence <= runtime.fence.number() + 1;
    if (!is_as_expected || !parts_->failure_detector.heard_as_before(
                               envelope, wire::traits_of(message).is_answer, now))
        return std::nullopt;
    return parts_->holder_of(message);
}

/// A ring is saved even if the commit fails, and a start with a ring takes storage without a note
/// for lost. So the first ring waits for the commit of that note, and so do the messages behind it.
bool Node::Parts::holds_back(const wire::PeerEnvelope& envelope, wire::PeerMessage& message) {
    if (held_back.empty()) {
        if (membership.latest() || formed_in || !std::holds_alternative<wire::GossipState>(message))
            return false;
        // Gossip brings the ring again.
        if (!runtime.node_notes().put(Table::notes(), formed_row, "1")) return true;
        runtime.outbox.sync = true;
        formed_in = runtime.outbox.commits;
    }
    held_back.emplace_back(envelope, std::move(message));
    return true;
}

Node::Parts::Messages Node::Parts::take_held() {
    if (held_back.empty() || formed_in == runtime.outbox.commits) return {};
    return std::exchange(held_back, {});
}

// NOLINTNEXTLINE(*-rvalue-reference-param-not-moved): dispatch() moves its alternative
void Node::on_peer(const wire::PeerEnvelope& envelope, wire::PeerMessage&& message, Now now) {
    Parts& parts = *parts_;
    for (auto& [sender, held] : parts.take_held()) on_peer(sender, std::move(held), now);
    parts.step(now);
    if (parts.holds_back(envelope, message) || !parts.accepts(envelope, message)) return;
    const NodeId from = NodeId::from(envelope.from);
    if (parts.runtime.routes.find(from)) {
        if (!parts.speaks_for_itself(envelope, message)) {
            // It may look for members that have moved, too.
            if (const auto* ping = std::get_if<wire::Ping>(&message))
                parts.runtime.send_to_address(envelope.peer_address,
                                              parts.announcer.answer(from, *ping));
            return;
        }
        parts.hear(envelope, {from, envelope.run, envelope.fence, envelope.drained,
                              wire::traits_of(message).is_answer, now.instant});
        if (!is_gossip(message) && !parts.is_ahead(envelope) &&
            (envelope.ring != parts.runtime.routes.number() ||
             envelope.fingerprint != parts.runtime.routes.fingerprint()))
            parts.membership.on_other_ring(envelope);
    }
    if (!parts.waits_for_ring(envelope, message)) parts.handle(envelope, message);
}

void Node::Parts::handle(const wire::PeerEnvelope& envelope, wire::PeerMessage& message) {
    const bool waited = membership.latest() == nullptr;
    dispatch(envelope, message);
    if (waited && membership.latest())
        first_ring_from = {.from = NodeId::from(envelope.from), .fence = envelope.fence};
    follow_ring();
    follow_fence();
    follow_shards();
}

void Node::Parts::take_news(ShardParts& shard) {
    shard.news_taken = runtime.now.instant;
    // Not each time, because a new run adds an entry to the clock of every key.
    if (shard.runtime.take_doubt() && runtime.now.instant >= next_new_run) {
        next_new_run = runtime.now.instant + std::chrono::hours(1);
        shard.runtime.begin_run();
        runtime.log(
            Severity::warning,
            "a client or a peer claims to have seen writes that this node has never made; this "
            "node continues with a new run id, so that its next writes cannot be mistaken for "
            "them");
    }
    for (const NodeId& peer : std::exchange(shard.outdated_peers, {})) membership.tell(peer);
    watches.on(shard.store.take_changes());
    if (shard.register_turns.wanted_lead_ms() <= runtime.token_lead_ms) return;
    runtime.raise_token_lead(shard.register_turns.wanted_lead_ms());
    // The first lock after a load may be taken at any member, sooner than gossip gets there.
    membership.greet_all();
}

void Node::Parts::follow_fence() {
    if (!fence_keeper.take_given_up()) return;
    // The dots of this run and the requests that rely on the dropped data are void.
    runtime.begin_run();
    for (const auto& shard : shards) {
        shard->coordinator.on_undone({Code::timed_out,
                                      "this node dropped its data, which was out of date",
                                      runtime.options.self.name, Applied::maybe});
        shard->record_repair.on_new_ring();
    }
    // First mark what has to be rebuilt: a copy that was dropped counts for nothing.
    runtime.report(anti_entropy.given_up());
    transfer.rolled_back();
    jobs.on_new_ring();
}

void Node::on_gone(ClientHandle client) {
    for (const auto& shard : parts_->shards) shard->coordinator.on_gone(client);
    parts_->watches.on_gone(client);
}

void Node::on_slow(ClientHandle client, bool is_slow) {
    for (const auto& shard : parts_->shards) shard->coordinator.on_slow(client, is_slow);
}

void Node::on_unreachable(const NodeId& node, Now now) {
    parts_->step(now);
    if (!parts_->runtime.routes.find(node)) return;
    parts_->last_heard = {};
    parts_->membership.whereabouts().unreachable(node);
    parts_->failure_detector.unreachable(node);
    parts_->announcer.unreachable(node);
    parts_->commit_replies.unreachable(node);
    for (const auto& shard : parts_->shards) shard->coordinator.on_unreachable(node);
    parts_->follow_shards();
}

// ------------------------------------------------------------------------------ called by the loop

Node::Node(NodeOptions options, std::optional<RingState> ring, const std::vector<Storage*>& shards,
           Random random, Now now)
    : parts_(std::make_unique<Parts>(std::move(options), std::move(ring), shards, random, now)) {}

Node::~Node() = default;

void Node::on_sent(const Outbox& outbox, Instant now) {
    parts_->runtime.note_latencies(outbox.answered, now);
    for (const auto& shard : parts_->shards) shard->on_sent(now);
}

bool Node::has_read_much() const {
    return std::ranges::any_of(parts_->shards,
                               [](const auto& shard) { return shard->read_turns.has_read_much(); });
}

void Node::on_load(const LoadSample& sample) {
    parts_->runtime.measured(sample);
    parts_->runtime.measured(parts_->shards.pressure());
    parts_->runtime.throttle.note_sync_time(sample.sync_time);
}

void Node::tick(Now now, const AfterWork& after_work) {
    Parts& parts = *parts_;
    for (auto& [sender, held] : parts.take_held()) on_peer(sender, std::move(held), now);
    parts.step(now);
    parts.follow_shards();
    parts.shards.collect_counters();
    parts.shards.share_sync_time();
    parts.runtime.measured(parts.shards.pressure());
    for (std::size_t at = 0; at < parts.background.size(); ++at) {
        parts.background[at]->tick();
        if (after_work) after_work(parts.background_names[at]);
    }
    parts.follow_ring();
    parts.follow_transfer();
}

Instant Node::wake_at() const {
    Instant wake = own_wake_at();
    for (const auto& shard : parts_->shards) wake = std::min(wake, shard->wake_at());
    return wake;
}

Instant Node::own_wake_at() const {
    const Parts& parts = *parts_;
    if (!parts.held_back.empty()) return parts.runtime.now.instant + Duration(1);
    Instant wake = Instant::max();
    for (const BackgroundPart* part : parts.own_background) wake = std::min(wake, part->wake_at());
    return wake;
}

ShardParts& Node::shard(unsigned number) { return parts_->shards[number]; }

std::span<ShardParts* const> Node::shards() { return parts_->shards.all(); }

HeldMessages& Node::held() { return parts_->held; }

void Node::recall(wire::Ballots ballots) { parts_->vote.recall(std::move(ballots)); }

Outbox& Node::outbox() {
    parts_->shards.collect_outboxes();
    return parts_->runtime.outbox;
}

const Member& Node::self() const { return parts_->runtime.options.self; }

bool Node::is_ready() const {
    const Membership& membership = parts_->membership;
    return !membership.is_listening() && (membership.ring() || !membership.unsaved());
}

wire::PeerEnvelope Node::envelope() const {
    const NodeRuntime& runtime = parts_->runtime;
    return {.cluster = runtime.cluster.is_none() ? Bytes() : Bytes(runtime.cluster.bytes()),
            .from = Bytes(runtime.self().bytes()),
            .to = {},
            .peer_address = runtime.options.self.peer_address,
            .run = runtime.run,
            .ring = runtime.routes.number(),
            .fingerprint = runtime.routes.fingerprint(),
            .fence = runtime.fence.number(),
            .drained = runtime.leaves_writes(),
            .sync_ms = static_cast<std::uint32_t>(in_milliseconds(runtime.pressure.sync_time)),
            .bottleneck = std::to_underlying(runtime.pressure.bottleneck),
            .saturated = runtime.load.is_saturated};
}

Result<bool> Node::tree_is_right(std::uint16_t partition) const {
    return parts_->stores.of(partition).trees().is_right(partition);
}

const RingState* Node::ring() const { return parts_->membership.ring(); }

bool Node::settled() const { return parts_->fence_keeper.settled(); }

bool Node::vote_open() const { return parts_->vote.open(); }

std::size_t Node::in_progress() const { return parts_->shards.in_progress(); }

}  // namespace dynamo
