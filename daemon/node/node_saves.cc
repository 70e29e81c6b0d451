// What a node does around a save: the notes that go ahead of a new ring, the messages that wait for
// it, and the step in which it comes into force.
#include <utility>
#include <variant>

#include "daemon/node/node.h"
#include "daemon/node/node_parts.h"
#include "daemon/node/runtime/message_parts.h"

namespace dynamo {
namespace {

bool is_about_record(const wire::PeerMessage& message) {
    return is_any_of<wire::ReadRequest, wire::WriteRequest, wire::ConditionalWrite>(message);
}

/// A sender that hears "behind" asks again at once, and soon gives up.
bool is_refused_by_older_ring(const wire::PeerMessage& message) {
    return is_about_record(message) || is_any_of<wire::RegisterAsk, wire::RegisterRowsAsk,
                                                 wire::TreeOffer, wire::ExchangeOffer>(message);
}

}  // namespace

void Node::Parts::before_ring_save() {
    // A start with a ring takes storage without this note for lost.
    if (!membership.ring() && !formed_in)
        runtime.report(runtime.node_notes().put(Table::notes(), formed_row, "1"));
    if (membership.unsaved()->replaces_line) vote.on_replaced();
    anti_entropy.on_ring_ahead(ring_ahead());
}

RingAhead Node::Parts::ring_ahead() const {
    const Membership::Unsaved* const unsaved = membership.unsaved();
    if (unsaved == nullptr) return RingAhead::nothing;
    if (unsaved->replaces_line) return RingAhead::replaces_line;
    return unsaved->routes || transfer.gaining() > 0 ? RingAhead::ends_lists : RingAhead::nothing;
}

bool Node::Parts::waits_for_ring(ClientHandle client, wire::Request& request) {
    if (!membership.is_saving_change()) return false;
    const bool changes = is_any_of<wire::StageRequest, wire::CreateRequest, wire::CommitRequest,
                                   wire::CommitRuleRequest, wire::CommitOutRequest>(request.body);
    if (!changes &&
        !is_any_of<wire::RingRequest, wire::StatusRequest, wire::PlanRequest>(request.body))
        return false;
    if (ring_waiters.is_full()) {
        if (changes)
            services.answer({client, request.id, {}},
                            Error{Code::busy,
                                  "this node is saving a change of the ring, and its "
                                  "disk is slow; nothing was changed; try again"});
        return changes;
    }
    const std::size_t bytes = weight_of(request.body);
    ring_waiters.add(bytes, [this, client, request = std::move(request)]() mutable {
        serve(client, std::move(request));
    });
    return true;
}

bool Node::Parts::waits_for_ring(const wire::PeerEnvelope& envelope, wire::PeerMessage& message) {
    if (!membership.is_saving_change()) return false;
    const bool may_change =
        is_any_of<wire::GossipState, wire::GossipDelta, wire::VoteAsk, wire::VoteReply>(message);
    const bool needs_ring =
        is_ahead(envelope) && !is_unaffected(envelope, message) &&
        (is_refused_by_older_ring(message) || (is_any_of<wire::ForwardRequest>(message) &&
                                               !runtime.routes.find(NodeId::from(envelope.from))));
    if (!may_change && !needs_ring) return false;
    // Gossip and votes are sent again.
    if (ring_waiters.is_full()) return may_change;
    const std::size_t bytes = weight_of(message);
    ring_waiters.add(bytes, [this, envelope, message = std::move(message)]() mutable {
        if (accepts(envelope, message)) handle(envelope, message);
    });
    return true;
}

bool Node::Parts::is_ahead(const wire::PeerEnvelope& envelope) const {
    const Membership::Unsaved* const unsaved = membership.unsaved();
    return unsaved != nullptr && unsaved->routes && !unsaved->replaces_line && membership.ring() &&
           envelope.ring == unsaved->routes->number() &&
           envelope.fingerprint == unsaved->routes->fingerprint();
}

/// For this partition both rings are the same, so the request needs no promise about the new one.
bool Node::Parts::is_unaffected(const wire::PeerEnvelope& envelope,
                                const wire::PeerMessage& message) const {
    // A member that has just joined cannot be answered before its ring is in force.
    if (!is_ahead(envelope) || !is_about_record(message) ||
        !runtime.routes.find(NodeId::from(envelope.from)))
        return false;
    const Routes& next = *membership.unsaved()->routes;
    return next.version(next.partition_of(position_of(key_in(message)))) <= runtime.routes.number();
}

void Node::on_saved(Now now) {
    Parts& parts = *parts_;
    parts.step(now);
    parts.follow_shards();
    Save save = parts.runtime.saves.end();
    if (save.ring) {
        parts.membership.on_ring_saved(std::move(*save.ring));
        // A removed node can bring the ring too, but its fence number may be outdated.
        if (const auto sender = std::exchange(parts.first_ring_from, std::nullopt);
            sender && parts.membership.joined() && parts.runtime.routes.is_member(sender->from))
            parts.fence_keeper.on_joined(sender->fence);
        parts.follow_ring();
        parts.anti_entropy.on_ring_ahead(parts.ring_ahead());
    }
    parts.ring_waiters.resume();
    parts.tell_all(&BackgroundPart::on_saved);
    parts.follow_transfer();
    parts.follow_fence();
    parts.follow_shards();
}

void Node::on_stop() {
    for (const auto& shard : parts_->shards) shard->coordinator.admission().on_stop();
    parts_->commit_replies.stop_waiting();
    parts_->answer_operators();
}

bool Node::is_saving() const { return parts_->runtime.saves.is_running(); }

}  // namespace dynamo
