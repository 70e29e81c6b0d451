#include "daemon/node/coordination/read_round.h"

#include <algorithm>

#include "daemon/node/local/shown.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

/// Smaller states are sent sooner than compared.
constexpr std::size_t large_state = 1024;

/// Different states have different marks: no state is as short as a digest.
Bytes mark_of(BytesView state) {
    return state.size() < large_state ? Bytes(state) : digest_bytes(state);
}

}  // namespace

ReadRound::ReadRound(OperationServices& service, Trace& trace, Question question)
    : services_(service),
      trace_(trace),
      id_(question.id),
      key_(std::move(question.key)),
      slot_(RecordLocation::of(service.runtime.routes, question.position, key_)),
      version_(service.runtime.routes.version(slot_.partition)),
      base_(service.runtime.routes.base(slot_.partition)),
      or_fewer_(question.or_fewer),
      needs_all_calls_(question.needs_all_calls),
      quorum_(std::move(question.quorum)),
      preference_list_(service.runtime, service.failure_detector, slot_.partition),
      stamp_(service.runtime.fence.number()) {}

Result<void> ReadRound::start() {
    if (!or_fewer_ && !preference_list_.could_meet(quorum_))
        return fail(Code::too_few_nodes,
                    "only " + std::to_string(preference_list_.filled().size()) + " of the " +
                        std::to_string(quorum_.needed()) +
                        " nodes that must answer are healthy; see dyn-ring status");
    auto& places = preference_list_.places();
    answers_.reserve(places.size());
    // This node's state comes first, so that others need not send a large one that is the same.
    const auto own =
        std::ranges::find(places, services_.runtime.self(), &ActivePreferenceList::Place::asked);
    if (own != places.end()) ask(*own);
    for (ActivePreferenceList::Place& place : places)
        if (place.asks == 0 && !is_spared(place)) ask(place);
    return {};
}

/// It is asked after all if the others are silent.
bool ReadRound::is_spared(const ActivePreferenceList::Place& place) const {
    const Windows& windows = services_.windows;
    return windows.is_overfull(place.asked, Traffic::reads) &&
           quorum_.could_be_met_by(preference_list_.filled_with_room(windows, Traffic::reads));
}

void ReadRound::ask(ActivePreferenceList::Place& place) {
    if (place.settled || place.by_nobody()) return;
    place.asked_at = services_.runtime.now.instant;
    ++place.asks;
    trace_.add(place.asked, place.by_stand_in() ? "read asked as stand-in" : "read asked");
    if (place.asked != services_.runtime.self()) {
        const Bytes hint_for = place.by_stand_in() ? Bytes(place.owner.bytes()) : Bytes{};
        services_.windows.sent(place.asked, Traffic::reads, id_, key_.size());
        services_.runtime.send(place.asked, wire::ReadRequest{id_, key_, hint_for, {}, known_});
        return;
    }
    if (!services_.objects.may(CopyUse::answer, slot_.partition)) return leave_vacant(place);
    const auto stored = services_.objects.state_of(slot_);
    if (!stored && stored.error().code == Code::corrupt) return leave_vacant(place);
    if (!stored) return replace(place, ActivePreferenceList::Because::refused);
    const BytesView state = stored->view();
    const bool is_large = state.size() >= large_state;
    known_ = is_large ? digest_bytes(services_.objects.digest_of(slot_, state)) : Bytes{};
    own_ = is_large ? known_ : Bytes(state);
    if (needs_all_calls_) known_.clear();
    take(services_.runtime.self(), {state, stored->calls()}, *own_,
         services_.runtime.fence.number());
}

/// The owner is up, but its copy is incomplete or outdated. A fallback has no hints for it, and its
/// empty answer would count towards R. So the place stays empty.
void ReadRound::leave_vacant(ActivePreferenceList::Place& place) {
    trace_.add(place.asked, "cannot answer");
    place.settled = true;
    ++incomplete_;
}

void ReadRound::replace(ActivePreferenceList::Place& place, ActivePreferenceList::Because because) {
    trace_.add(place.asked,
               because == ActivePreferenceList::Because::silent ? "silent" : "cannot answer");
    preference_list_.replace(services_.runtime, services_.failure_detector, place, because);
    ask(place);
}

/// A new owner that has not copied the partition yet knows as little as a fallback.
bool ReadRound::has_copy(const NodeId& owner) const {
    const Routes& routes = services_.runtime.routes;
    const auto& lists = routes.lists(slot_.partition);
    return lists.empty() || std::ranges::count(lists.front().owners, owner) > 0 ||
           routes.is_synced(owner, slot_.partition);
}

void ReadRound::take(const NodeId& from, Encoded state, Bytes mark, std::uint64_t stamp) {
    ActivePreferenceList::Place* place = preference_list_.place_of(from);
    if (!place) return;
    const bool empty = mark.empty();
    const bool is_owner = from == place->owner;
    if (from != services_.runtime.self() && mark == own_) is_own_confirmed_ = true;
    if (!empty) {
        // Equal bytes are equal states, because the encoding is canonical: most answers need no
        // merge.
        if (needs_all_calls_ || std::ranges::find(merged_marks_, mark) == merged_marks_.end()) {
            auto object = wire::decode_object(state.object, state.calls);
            if (!object) {
                services_.runtime.counters.add("peers.malformed");
                return;
            }
            if (merged_.empty())
                merged_ = std::move(*object);
            else
                merge(merged_, *object);
            merged_marks_.push_back(mark);
            largest_answer_ = std::max(largest_answer_, state.object.size());
        }
        stamp_ = std::min(stamp_, stamp);
    }
    trace_.add(from, empty ? "read answered: nothing" : "read answered");
    place->settled = true;
    owner_answered_ = owner_answered_ || !empty || (is_owner && has_copy(from));
    quorum_.count(place->owner);
    if (is_owner) answers_.emplace_back(from, std::move(mark));
}

void ReadRound::on(const NodeId& from, const wire::ReadReply& reply) {
    lost_ms_ = std::max(lost_ms_, reply.lost_ms);
    // A node that was restored from a backup may return values whose tombstones were removed since.
    const bool is_old = services_.runtime.fence.is_too_old(reply.fence);
    if (reply.status == wire::PeerStatusCode::ok && !is_old) {
        if (reply.same && own_)
            take(from, {}, *own_, reply.fence);
        else
            take(from, {reply.object, reply.calls}, mark_of(reply.object), reply.fence);
        return;
    }
    ActivePreferenceList::Place* place = preference_list_.place_of(from);
    if (!place || place->asked != from || place->settled) return;
    // One of the two rings is outdated: the node is asked again when the next ring is there.
    if (reply.status == wire::PeerStatusCode::not_owner) {
        refused_ = true;
        return;
    }
    if (reply.status == wire::PeerStatusCode::behind) {
        if (place->asks < most_asks) ask(*place);
        return;
    }
    // The fence number may have risen while the answer was on its way.
    if (is_old && place->asks < most_asks) return ask(*place);
    // A commit that fails, as on a full disk, takes the answers of its step along, and no others.
    if (reply.status == wire::PeerStatusCode::storage && !met() && place->asks < most_asks)
        return ask(*place);
    const bool lacks = is_old || reply.status == wire::PeerStatusCode::not_ready;
    if (lacks && !place->by_stand_in())
        leave_vacant(*place);
    else
        replace(*place, ActivePreferenceList::Because::refused);
}

void ReadRound::on_unreachable(const NodeId& node) {
    preference_list_.forget_late(node);
    for (ActivePreferenceList::Place& place : preference_list_.places())
        if (place.asked == node && !place.settled)
            replace(place, ActivePreferenceList::Because::refused);
}

void ReadRound::on_silence(bool give_up) {
    const NodeRuntime& runtime = services_.runtime;
    for (ActivePreferenceList::Place& place : preference_list_.places()) {
        if (place.settled || runtime.now.instant < place.asked_at + runtime.options.replica_timeout)
            continue;
        // One message may be lost; two in a row mean that the node does not answer.
        if (place.asks >= 2)
            (void)services_.failure_detector.silent_since(place.asked, place.asked_at);
        if (give_up)
            place.settled = true;
        else if (place.asks >= 2 || !services_.failure_detector.healthy(place.asked))
            replace(place, ActivePreferenceList::Because::silent);
        else
            ask(place);
    }
}

bool ReadRound::is_outdated() const {
    const Routes& routes = services_.runtime.routes;
    return version_ != routes.version(slot_.partition) ||
           (refused_ && base_ != routes.base(slot_.partition));
}

bool ReadRound::own_answer_stands() const {
    if (!own_) return true;
    const auto state = services_.objects.state_of(slot_);
    return state && mark_of(state->view()) == *own_;
}

bool ReadRound::is_unknown() const {
    return services_.runtime.losses.is_lost(slot_.partition, lost_ms_) &&
           values_shown(services_.runtime, key_, merged_) == 0;
}

bool ReadRound::has_all_owners() const {
    return std::ranges::all_of(
        services_.runtime.routes.serving(slot_.partition), [&](const NodeId& owner) {
            return std::ranges::any_of(answers_,
                                       [&](const auto& answer) { return answer.first == owner; });
        });
}

bool ReadRound::met() const { return quorum_.met() && owner_answered_; }

bool ReadRound::hopeless() const {
    return !met() && preference_list_.all_settled() && !preference_list_.may_be_answered_late();
}

std::optional<Instant> ReadRound::next_silence() const {
    return preference_list_.next_silence(services_.runtime.options.replica_timeout);
}

void ReadRound::repair() {
    if (merged_.empty()) return;
    const auto is_whole = [&](const auto& answer) {
        return answer.second == merged_marks_.front();
    };
    if (merged_marks_.size() == 1 && std::ranges::all_of(answers_, is_whole)) return;
    const Bytes joined = wire::encode(merged_);
    const Bytes joined_mark = mark_of(joined);
    const NodeRuntime& runtime = services_.runtime;
    for (const auto& [node, mark] : answers_) {
        if (mark == joined_mark) continue;
        // The node's list may have ended since it answered: then it stores nothing for the key.
        if (!runtime.routes.serves(node, slot_.partition)) continue;
        // Its move brings the key, within the limits that an operator has set.
        if (runtime.routes.is_being_filled(node, slot_.partition)) continue;
        services_.runtime.counters.add("repairs.by_read");
        if (node == runtime.self())
            (void)services_.objects.merge_in(slot_, merged_, joined, stamp_);
        else if (runtime.accepts(node, joined.size()) && !services_.windows.is_far_behind(node))
            services_.runtime.send(
                node,
                wire::WriteRequest{0, {}, key_, joined, stamp_, true, wire::encode_calls(merged_)});
    }
}

}  // namespace dynamo
