#include "daemon/node/coordination/write_round.h"

#include <algorithm>
#include <utility>

#include "libdynamo/base/check.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

WriteRound::WriteRound(OperationServices& services, Trace& trace, const WriteIntent& intent,
                       Target target)
    : services_(services),
      trace_(trace),
      intent_(intent),
      id_(target.id),
      deadline_(target.deadline),
      partition_(services.runtime.routes.partition_of(intent.position)),
      quorum_(std::move(target.quorum)),
      preference_list_(services.runtime, services.failure_detector, partition_, target.stands_for) {
    follow_lists();
}

Result<void> WriteRound::check_healthy() const {
    if (preference_list_.could_meet(quorum_)) return {};
    return fail(
        Code::too_few_nodes,
        "only " + std::to_string(preference_list_.filled().size()) + " of the " +
            std::to_string(quorum_.needed()) +
            " nodes that must store it are healthy; nothing was written; see dyn-ring status");
}

void WriteRound::start(State state) {
    DYN_CHECK(state_.encoded.empty());
    const NodeRuntime& runtime = services_.runtime;
    state_ = std::move(state);
    calls_ = wire::encode_calls(state_.object);
    for (Place& place : preference_list_.places()) {
        if (place.asked == runtime.self())
            stored_here();
        else
            fill(place);
    }
}

ConditionalRound WriteRound::start_conditionally(State state) {
    DYN_CHECK(state_.encoded.empty() && state.object.siblings.size() == 1);
    const NodeRuntime& runtime = services_.runtime;
    state_ = std::move(state);
    calls_ = wire::encode_calls(state_.object);
    for (Place& place : preference_list_.places()) {
        if (place.asked == runtime.self()) continue;
        place.asks = 1;
        place.sent_at = runtime.now.instant;
        trace_.add(place.asked, "write asked on condition");
    }
    return {services_, partition_,
            wire::ConditionalWrite{
                {id_, {}, intent_.key, state_.encoded, state_.stamp, false, calls_}}};
}

void WriteRound::confirm(const ConditionalRound& verdicts) {
    stored_here();
    if (is_outdated()) return;
    for (Place& place : preference_list_.places()) {
        if (place.settled) continue;
        const ConditionalRound::Answer answer = verdicts.answer_of(place.owner);
        if (answer == ConditionalRound::Answer::unreachable)
            replace(place, ActivePreferenceList::Because::refused);
        else if (answer == ConditionalRound::Answer::declined ||
                 answer == ConditionalRound::Answer::unknown)
            ask(place);
    }
}

void WriteRound::on_declined(const NodeId& from) {
    Place* const place = preference_list_.place_of(from);
    if (place != nullptr && place->asked == from && !place->settled) ask(*place);
}

void WriteRound::on(const NodeId& from, const wire::WriteReply& reply) {
    if (reply.status == wire::PeerStatusCode::ok) {
        stored_by(from);
    } else {
        Place* place = preference_list_.place_of(from);
        if (place && place->asked == from && !place->settled) refused_by(*place, reply.status);
    }
}

void WriteRound::on_unreachable(const NodeId& node) {
    preference_list_.forget_late(node);
    for (Place& place : preference_list_.places())
        if (place.asked == node && !place.settled)
            replace(place, ActivePreferenceList::Because::refused);
}

void WriteRound::on_timer() {
    const NodeRuntime& runtime = services_.runtime;
    for (Place& place : preference_list_.places()) {
        if (place.settled) continue;
        const bool silent = runtime.now.instant >= place.asked_at + runtime.options.replica_timeout;
        if (!silent && !at_deadline()) continue;
        const bool suspected = silent && !place.is_starting &&
                               services_.failure_detector.silent_since(place.asked, place.asked_at);
        if (!suspected && is_queued(place)) {
            if (silent) place.asked_at = runtime.now.instant;
        } else if (at_deadline()) {
            place.settled = true;
            keep_hint(place.owner);
        } else if (suspected || place.asks >= (place.is_starting ? most_asks : 2)) {
            replace(place, ActivePreferenceList::Because::silent);
        } else if (!place.is_starting &&
                   services_.windows.is_costly_to_repeat(place.asked, place.sent_at)) {
            place.asked_at = runtime.now.instant;
            ++place.asks;
        } else {
            ask(place);
        }
    }
}

/// A second copy or a hint would only add to the work that has made it late. But the client must
/// not fail for lack of a node that a fallback could have replaced.
bool WriteRound::is_queued(const Place& place) const {
    const Instant now = services_.runtime.now.instant;
    const bool has_time = quorum_.met() || now - place.sent_at < deadline_ - now;
    return has_time && !place.is_starting &&
           services_.windows.is_queued(place.asked, place.sent_at);
}

bool WriteRound::is_queued_anywhere() const {
    return std::ranges::any_of(preference_list_.places(), [this](const Place& place) {
        return !place.settled && place.asks > 0 && is_queued(place);
    });
}

bool WriteRound::is_spared(const Place& place) const {
    const Windows& windows = services_.windows;
    if (!place.by_stand_in() && windows.is_bypassed(place.asked, partition_)) return true;
    return place.asked != services_.runtime.self() &&
           windows.is_overfull(place.asked, Traffic::writes) &&
           quorum_.could_be_met_by(preference_list_.filled_with_room(windows, Traffic::writes));
}

void WriteRound::fill(Place& place) {
    if (place.by_nobody()) return keep_hint(place.owner);
    if (!is_spared(place)) return ask(place);
    services_.runtime.counters.add("overload.spared");
    replace(place, ActivePreferenceList::Because::refused);
}

void WriteRound::ask(Place& place) {
    NodeRuntime& runtime = services_.runtime;
    if (!runtime.accepts(place.asked, state_.encoded.size() + calls_.size()))
        return replace(place, ActivePreferenceList::Because::refused);
    place.asked_at = place.sent_at = runtime.now.instant;
    ++place.asks;
    services_.windows.sent(place.asked, Traffic::writes, id_, state_.encoded.size());
    if (place.by_stand_in()) runtime.counters.add("put.stand_ins");
    trace_.add(place.asked, place.by_stand_in() ? "write asked as stand-in" : "write asked");
    const Bytes hint_for = place.by_stand_in() ? Bytes(place.owner.bytes()) : Bytes{};
    // If this node knew all of a merged state, the receiver has missed it, and it is no news.
    const bool late = !state_.is_news;
    runtime.send(place.asked, wire::WriteRequest{id_, hint_for, intent_.key, state_.encoded,
                                                 state_.stamp, late, calls_});
}

void WriteRound::replace(Place& place, ActivePreferenceList::Because because) {
    trace_.add(place.asked,
               because == ActivePreferenceList::Because::silent ? "silent" : "cannot store");
    preference_list_.replace(services_.runtime, services_.failure_detector, place, because);
    fill(place);
}

void WriteRound::keep_hint(const NodeId& owner) {
    const auto kept = services_.objects.merge_in(
        RecordLocation::of(services_.runtime.routes, intent_.position, intent_.key, owner),
        state_.object, state_.encoded, state_.stamp);
    services_.runtime.counters.add(kept ? "hints.kept" : "hints.failed");
}

void WriteRound::stored_here() {
    NodeRuntime& runtime = services_.runtime;
    Place* const place = preference_list_.place_of(runtime.self());
    if (!place) return;
    place->settled = awaits_disk_ = true;
    runtime.outbox.has_own_write = true;
    runtime.unsynced.note_copy(id_);
}

void WriteRound::on_durable() {
    if (std::exchange(awaits_disk_, false)) stored_by(services_.runtime.self());
}

void WriteRound::stored_by(const NodeId& node) {
    trace_.add(node, "stored");
    Place* place = preference_list_.place_of(node);
    if (!place) return;
    place->settled = true;
    quorum_.count(place->owner, node);
}

void WriteRound::refused_by(Place& place, wire::PeerStatusCode status) {
    // The node's ring is outdated; it has been sent ours in the meantime.
    if (status == wire::PeerStatusCode::behind && place.asks < most_asks) return ask(place);
    if (status == wire::PeerStatusCode::too_old && place.asks < most_asks && renew_state())
        return ask(place);
    // The node has just started, and is asking for the fence number. It counts as silent.
    place.is_starting = status == wire::PeerStatusCode::not_ready;
    if (place.is_starting && place.asks < most_asks) return;
    // This node's ring is outdated: the next ring asks the place again or removes it.
    if (status == wire::PeerStatusCode::not_owner && !place.by_stand_in()) return;
    replace(place, ActivePreferenceList::Because::refused);
}

/// The fence number has risen twice while the state was on its way. What this node holds now is as
/// good as any state that is read now, and still has the write or a successor of it.
bool WriteRound::renew_state() {
    const NodeRuntime& runtime = services_.runtime;
    const Place* const own = preference_list_.place_of(runtime.self());
    if (own == nullptr || !services_.objects.may(CopyUse::answer, partition_)) return false;
    const auto held = services_.objects.read(own_slot(*own));
    if (!held || (*held)->partial || !(*held)->object.clock.covers(state_.object.clock))
        return false;
    state_.object = (*held)->object;
    state_.encoded = wire::encode(state_.object);
    state_.stamp = runtime.fence.number();
    calls_ = wire::encode_calls(state_.object);
    return true;
}

/// What is stored stays stored, and counts for the lists in force now. All other places are asked
/// under the new id: a node that stored the object as a fallback, and still answers the old id, may
/// have become an owner.
void WriteRound::ask_by_new_lists(std::uint64_t id) {
    id_ = id;
    const NodeRuntime& runtime = services_.runtime;
    follow_lists();
    for (const NodeId& owner : runtime.routes.serving(partition_))
        quorum_.forget_as_stand_in(owner);
    preference_list_.follow(runtime, services_.failure_detector);
    // The disk would answer the old id too.
    const bool awaited_disk = std::exchange(awaits_disk_, false);
    for (Place& place : preference_list_.places()) {
        if (awaited_disk && place.asked == runtime.self()) place.settled = false;
        if (place.settled) continue;
        place.asks = 0;
        if (place.asked != runtime.self()) {
            fill(place);
            continue;
        }
        const auto stored = services_.objects.merge_in(own_slot(place), state_.object,
                                                       state_.encoded, state_.stamp);
        place.settled = true;
        if (stored) stored_here();
    }
}

RecordLocation WriteRound::own_slot(const Place& place) const {
    return RecordLocation::of(services_.runtime.routes, intent_.position, intent_.key,
                              place.by_stand_in() ? place.owner : NodeId{});
}

void WriteRound::follow_lists() {
    const Routes& routes = services_.runtime.routes;
    lists_ = ListVersions::of(routes, partition_);
    quorum_.follow(routes.replication());
    quorum_.follow(routes.lists(partition_), routes.owners(partition_));
}

bool WriteRound::is_undone() {
    const auto lacks_it = [&](const Place& place) {
        if (place.asked != services_.runtime.self()) return false;
        const auto held = services_.objects.read(own_slot(place));
        if (held && !intent_.mints()) {
            Object stored = (*held)->object;
            if (dynamo::merge(stored, state_.object)) return true;
        }
        return !held || !(*held)->object.clock.covers(state_.object.clock);
    };
    return std::ranges::any_of(preference_list_.places(), lacks_it);
}

Instant WriteRound::wake_at() const {
    const auto silence = preference_list_.next_silence(services_.runtime.options.replica_timeout);
    if (silence && at_deadline() && quorum_.met()) return *silence;
    return silence ? std::min(*silence, deadline_) : deadline_;
}

}  // namespace dynamo
