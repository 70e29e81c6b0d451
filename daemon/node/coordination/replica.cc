#include "daemon/node/coordination/replica.h"

#include <algorithm>
#include <utility>

#include "libdynamo/version/context.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

using wire::PeerStatusCode;

/// Each replica switches from one list of owners to the next by itself: as soon as it knows the
/// newer one, it serves only nodes that know it too (libdynamo/ring/transition.h).
PeerStatusCode Replica::may_serve(std::uint64_t ring, std::uint16_t partition,
                                  const NodeId& hint_for) const {
    const NodeRuntime& runtime = services_.runtime;
    switch (runtime.routes.standing(ring, partition)) {
        case Routes::RingComparison::behind:
            return PeerStatusCode::behind;
        case Routes::RingComparison::newer:
            return PeerStatusCode::not_owner;
        case Routes::RingComparison::same:
            break;
    }
    // A fallback that has become an owner counts only as an owner, and has to be asked as one. A
    // node that was removed may already have delivered its last hint.
    const bool serves = runtime.routes.serves(runtime.self(), partition);
    if (hint_for.is_none()) return serves ? PeerStatusCode::ok : PeerStatusCode::not_owner;
    if (serves || !runtime.routes.serves(hint_for, partition) ||
        !runtime.routes.is_member(runtime.self()))
        return PeerStatusCode::not_owner;
    return PeerStatusCode::ok;
}

bool Replica::on(const NodeId& from, std::uint64_t ring, const wire::ReadRequest& request) {
    NodeRuntime& runtime = services_.runtime;
    if (!request.claims.empty()) {
        runtime.send(from, wire::ReadReply{request.id, heed(request)});
        return true;
    }
    wire::ReadReply reply{.id = request.id, .fence = runtime.fence.number()};
    const RecordLocation slot =
        RecordLocation::of(runtime.routes, runtime.keys.position_of(request.key), request.key);
    const PeerStatusCode status = reply.status = read(request, slot, ring, reply);
    if (!runtime.accepts(from, reply.object.size() + reply.calls.size()))
        reply = {.id = reply.id, .status = PeerStatusCode::storage, .fence = reply.fence};
    runtime.send(from, std::move(reply), services_.objects.is_durable(slot));
    return status != PeerStatusCode::not_owner;
}

PeerStatusCode Replica::heed(const wire::ReadRequest& request) {
    const NodeRuntime& runtime = services_.runtime;
    const RecordLocation own = RecordLocation::of(runtime.routes, request.key);
    const auto claims =
        wire::decode_context(request.claims, runtime.cluster, position_of(request.key));
    if (!claims) return PeerStatusCode::storage;
    auto heard = services_.objects.heed(own, claims->seen);
    for (const NodeId& owner : runtime.routes.serving(own.partition))
        if (heard && services_.objects.hints_held_for(owner) > 0)
            heard = services_.objects.heed({own.partition, owner, own.row}, claims->seen);
    return heard ? PeerStatusCode::ok : PeerStatusCode::storage;
}

PeerStatusCode Replica::read(const wire::ReadRequest& request, const RecordLocation& slot,
                             std::uint64_t ring, wire::ReadReply& reply) {
    const NodeRuntime& runtime = services_.runtime;
    const auto may = may_serve(ring, slot.partition, NodeId::from(request.hint_for));
    if (may != PeerStatusCode::ok) return may;
    reply.lost_ms = runtime.losses.since(slot.partition);
    if (!services_.objects.may(CopyUse::answer, slot.partition)) return PeerStatusCode::not_ready;
    reply.same = services_.objects.holds_state(slot, request.known);
    if (reply.same) return PeerStatusCode::ok;
    auto held = services_.objects.state_of(slot);
    if (!held)
        return held.error().code == Code::corrupt ? PeerStatusCode::not_ready
                                                  : PeerStatusCode::storage;
    reply.same = !request.known.empty() &&
                 digest_bytes(services_.objects.digest_of(slot, held->view())) == request.known;
    if (reply.same) return PeerStatusCode::ok;
    reply.calls = held->calls();
    reply.object = std::move(*held).take();
    return PeerStatusCode::ok;
}

bool Replica::on(const NodeId& from, std::uint64_t ring, const wire::WriteRequest& request) {
    const PeerStatusCode status = store(request, ring, false);
    if (request.id != 0) services_.runtime.send(from, wire::WriteReply{request.id, status});
    return status != PeerStatusCode::not_owner;
}

bool Replica::on(const NodeId& from, std::uint64_t its_run, std::uint64_t ring,
                 const wire::ConditionalWrite& request) {
    using Verdict = wire::ConditionalReply::Verdict;
    NodeRuntime& runtime = services_.runtime;
    std::uint64_t& last = last_conditional_[{from, its_run, request.id % most_shards}];
    if (request.run != runtime.run || request.id <= last) {
        runtime.send(from, wire::ConditionalReply{request.id, Verdict::unknown});
        return true;
    }
    last = request.id;
    const PeerStatusCode status = store(request, ring, true);
    const bool is_stored = status == PeerStatusCode::ok;
    const bool may_be_stored = status == PeerStatusCode::storage;
    runtime.send(from, wire::ConditionalReply{request.id, is_stored       ? Verdict::accepted
                                                          : may_be_stored ? Verdict::unknown
                                                                          : Verdict::declined});
    if (is_stored) runtime.send(from, wire::WriteReply{request.id, status});
    return status != PeerStatusCode::not_owner;
}

bool Replica::holds_no_more(const RecordLocation& slot, const Clock& seen) {
    const auto held = services_.objects.read(slot);
    return held && !(*held)->partial && seen.covers((*held)->object.clock) &&
           services_.objects.may(CopyUse::answer, slot.partition);
}

bool Replica::on(const NodeId& from, std::uint64_t ring, const wire::RegisterAsk& ask) {
    NodeRuntime& runtime = services_.runtime;
    const std::uint16_t partition = runtime.routes.partition_of(runtime.keys.position_of(ask.key));
    const std::uint64_t base = runtime.routes.base(partition);
    auto may = may_serve(ring, partition, {});
    if (may == PeerStatusCode::ok && ask.base != base)
        may = ask.base < base ? PeerStatusCode::not_owner : PeerStatusCode::behind;
    wire::RegisterReply reply;
    if (may == PeerStatusCode::ok) {
        services_.turns.heard(std::max({ask.ballot.round, ask.next.round, ask.value.made.round}));
        reply = services_.registers.answer(ask);
    } else {
        reply.id = ask.id;
        reply.status = may;
        reply.kind = ask.kind;
        reply.ballot = ask.ballot;
    }
    runtime.send(from, std::move(reply));
    return may != PeerStatusCode::not_owner;
}

bool Replica::on(const NodeId& from, std::uint64_t ring, const wire::RegisterRowsAsk& ask) {
    NodeRuntime& runtime = services_.runtime;
    auto may = PeerStatusCode::not_owner;
    if (ask.partition < runtime.routes.partitions()) may = may_serve(ring, ask.partition, {});
    auto reply = may == PeerStatusCode::ok ? services_.registers.rows(ask)
                                           : wire::RegisterRowsReply{ask.id, may};
    services_.registers.move_limits().answering(ask, reply);
    runtime.send(from, std::move(reply));
    return may != PeerStatusCode::not_owner;
}

PeerStatusCode Replica::store(const wire::WriteRequest& request, std::uint64_t ring,
                              bool is_conditional) {
    NodeRuntime& runtime = services_.runtime;
    const NodeId hint_for = NodeId::from(request.hint_for);
    const bool own = hint_for.is_none() || hint_for == runtime.self();
    const RecordLocation slot =
        RecordLocation::of(runtime.routes, runtime.keys.position_of(request.key), request.key,
                           own ? NodeId{} : hint_for);
    const auto may = may_serve(ring, slot.partition, own ? NodeId{} : hint_for);
    if (may != PeerStatusCode::ok) return may;

    const auto object = wire::decode_object(request.object, request.calls);
    if (!object) {
        runtime.counters.add("peers.malformed");
        return PeerStatusCode::storage;
    }
    if (runtime.lacks_room_for(*object)) return PeerStatusCode::full;
    // A client's write by a coordinator that does not know yet that the key has one winner.
    if (!request.late && runtime.is_consistent(request.key) &&
        std::ranges::any_of(object->siblings, [](const Sibling& sibling) {
            return sibling.dot.actor != register_actor;
        }))
        return PeerStatusCode::not_owner;
    if (is_conditional && !holds_no_more(slot, object->clock)) return PeerStatusCode::not_ready;
    const auto merged = services_.objects.merge_in(slot, *object, request.object, request.fence);
    // Also if it had come by a repair already, which was not noted: this node counts towards W.
    if (merged && !request.late) services_.objects.note_change(request.key);
    if (merged) services_.registers.unpublished().stored(request.key, *object);
    if (merged) return PeerStatusCode::ok;
    if (merged.error().code == Code::busy)
        return runtime.fence.unsure() ? PeerStatusCode::not_ready : PeerStatusCode::too_old;
    return merged.error().code == Code::storage_full ? PeerStatusCode::full
                                                     : PeerStatusCode::storage;
}

}  // namespace dynamo
