#include "daemon/node/hints/hinted_handoff.h"

#include <algorithm>
#include <utility>

#include "libdynamo/base/check.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

constexpr std::size_t max_bytes_in_flight = 4u << 20;
/// Most hints that one look reads, so that a large table does not hold up the node.
constexpr std::size_t max_hints_per_look = 256;
constexpr std::size_t max_unanswered = 2048;
/// Beyond this round trip the owner would mostly wait, so more hints are in flight.
constexpr Duration far_round_trip = std::chrono::milliseconds(10);
constexpr std::size_t far_factor = 8;
/// How many intervals an owner is left alone that is full or whose storage failed.
constexpr int intervals_of_rest = 4;

/// Returns whether all members know that this node has left and has delivered all of its hints.
bool has_gone(const NodeRuntime& runtime) {
    return !runtime.is_in_ring && !runtime.routes.is_lost(runtime.self()) && !runtime.is_shut_out;
}

}  // namespace

HintedHandoff::HintedHandoff(NodeRuntime& runtime, LocalStore& objects,
                             FailureDetector& failure_detector, Windows& windows)
    : runtime_(runtime), store_(objects), failure_detector_(failure_detector), windows_(windows) {}

bool HintedHandoff::on(const NodeId& from, const wire::WriteReply& reply) {
    const auto at = deliveries_.find(reply.id);
    if (at == deliveries_.end()) {
        on_late_answer(from, reply);
        return false;
    }
    if (!at->second.waiting.contains(from)) return true;
    const NodeId owner = at->second.slot.hint_for;
    if (reply.status != wire::PeerStatusCode::ok) {
        // The node is no owner any more: the rings of the two differ, and gossip will resolve that.
        const bool moved = reply.status == wire::PeerStatusCode::not_owner;
        runtime_.counters.add("hints.declined");
        land(at);
        look_again(owner, runtime_.options.handback_interval * (moved ? 1 : intervals_of_rest));
        return true;
    }
    auto& round_trip = looks_[owner].round_trip;
    round_trip = std::min<Duration>(round_trip.value_or(Duration::max()),
                                    runtime_.now.instant - at->second.sent);
    at->second.waiting.erase(from);
    free_room(from, at->second);
    if (!at->second.waiting.empty()) return true;
    erase(at->second);
    land(at);
    return true;
}

void HintedHandoff::on_late_answer(const NodeId& from, const wire::WriteReply& reply) {
    const auto at = unanswered_.find(reply.id);
    if (at == unanswered_.end() || reply.status != wire::PeerStatusCode::ok) return;
    at->second.waiting.erase(from);
    if (!at->second.waiting.empty()) return;
    erase(at->second);
    unanswered_.erase(at);
}

void HintedHandoff::on_heard(const NodeId& node) {
    for (auto& [owner, look] : looks_)
        if (owner == node || !runtime_.routes.find(owner)) look.due = runtime_.now.instant;
}

void HintedHandoff::rolled_back() {
    deliveries_.clear();
    unanswered_.clear();
    in_flight_.clear();
    bytes_in_flight_ = 0;
    costs_in_flight_.clear();
    open_looks();
}

void HintedHandoff::tick() {
    expire();
    if (!store_.hints_counted() && next_count_ <= runtime_.now.instant) count_again();
    std::erase_if(looks_,
                  [&](const auto& entry) { return store_.hints_held_for(entry.first) == 0; });
    paid_for_ = runtime_.throttle.ready(BackgroundThrottle::Kind::handback, runtime_.now.instant);
    // The owner that was served last comes last, so that no owner waits for another one's many
    // hints.
    std::vector<NodeId> owners = store_.hint_owners();
    std::ranges::rotate(owners, std::ranges::upper_bound(owners, last_served_));
    for (const NodeId& owner : owners) {
        if (!worth_a_look(owner)) continue;
        Look& present = looks_[owner];
        if (std::max(present.due, paid_for_) > runtime_.now.instant) continue;
        look(owner, present);
        paid_for_ =
            runtime_.throttle.ready(BackgroundThrottle::Kind::handback, runtime_.now.instant);
    }
}

Instant HintedHandoff::wake_at() const {
    Instant wake = Instant::max();
    for (const auto& [id, delivery] : deliveries_) wake = std::min(wake, deadline_of(delivery));
    if (!store_.hints_counted()) wake = std::min(wake, next_count_);
    if (store_.hints_held() == 0) return wake;
    for (const NodeId& owner : store_.hint_owners()) {
        if (!worth_a_look(owner)) continue;
        const auto known = looks_.find(owner);
        const Instant due = known == looks_.end() ? runtime_.now.instant : known->second.due;
        wake = std::min(wake, std::max(due, paid_for_));
    }
    return wake;
}

void HintedHandoff::flush() {
    for (auto& [owner, look] : looks_) look.due = runtime_.now.instant;
}

/// Counting the hints has failed. Until it succeeds it is not known for which owners there are
/// hints.
void HintedHandoff::count_again() {
    next_count_ = runtime_.now.instant + runtime_.options.handback_interval * intervals_of_rest;
    if (const auto counted = store_.count_hints(); !counted)
        runtime_.log(Severity::error, "hints cannot be counted: " + counted.error().message);
}

std::vector<NodeId> HintedHandoff::targets(const RecordLocation& slot) const {
    if (has_gone(runtime_)) return {};
    if (runtime_.routes.serves(slot.hint_for, slot.partition) &&
        !runtime_.routes.is_lost(slot.hint_for))
        return {slot.hint_for};
    std::vector<NodeId> nodes;
    for (const NodeId& owner : runtime_.routes.owners(slot.partition))
        if (!runtime_.routes.is_lost(owner)) nodes.push_back(owner);
    return nodes;
}

bool HintedHandoff::worth_a_look(const NodeId& owner) const {
    // A node that serves nothing any more need not be up: its hints go to other nodes.
    const bool is_awaited = !has_gone(runtime_) && !runtime_.routes.served_by(owner).empty() &&
                            !runtime_.routes.is_lost(owner);
    if ((is_awaited && !failure_detector_.healthy(owner)) || runtime_.routes.number() == 0)
        return false;
    const auto known = looks_.find(owner);
    return known == looks_.end() || !known->second.waits_for;
}

void HintedHandoff::look(const NodeId& owner, Look& present) {
    auto found = find(owner, present);
    if (!found) {
        runtime_.log(Severity::error, "hints for " + runtime_.name_of(owner) +
                                          " cannot be read: " + found.error().message);
        present.due = runtime_.now.instant + runtime_.options.handback_interval * intervals_of_rest;
        return;
    }
    if (!found->empty()) last_served_ = owner;
    for (Found& hint : *found) deliver(std::move(hint));
    open_looks();  // some of the hints that were found may not have been sent
}

/// Returns the next hints that can be sent now, as far as there is room; moves the look past them.
Result<std::vector<HintedHandoff::Found>> HintedHandoff::find(const NodeId& owner, Look& present) {
    std::vector<Found> found;
    std::size_t looked_at = 0;
    std::size_t octets = 0;
    const std::size_t max_hints = max_in_flight();
    std::size_t hints = deliveries_.size();
    std::size_t bytes = bytes_in_flight_;
    Costs costs = costs_in_flight_;
    const Bytes first = std::exchange(present.next_row, {});
    const auto visit = [&](BytesView row, BytesView record) {
        const BytesView key = row.substr(std::min(row.size(), position_bytes));
        RecordLocation slot = RecordLocation::of(runtime_.routes, key, owner);
        const std::vector<NodeId> receivers = targets(slot);
        // One hint always has room, however large.
        const bool full =
            hints >= max_hints || (hints > 0 && bytes + record.size() > max_bytes_in_flight);
        present.waits_for = full ? owner : first_without_room(receivers, costs);
        if (present.waits_for || looked_at == max_hints_per_look || octets > max_bytes_in_flight) {
            present.next_row = row;
            return false;
        }
        ++looked_at;
        octets += row.size() + record.size();
        if (key.empty() || in_flight_.contains(slot.storage_key()) ||
            !can_deliver(slot, record.size(), receivers))
            return true;
        ++hints;
        bytes += record.size();
        for (const NodeId& receiver : receivers) costs[receiver] += cost_of(record.size());
        found.push_back({std::move(slot), Bytes(record)});
        return true;
    };
    const auto scanned = store_.scan_hints(owner, first, {}, visit);
    runtime_.throttle.spend(BackgroundThrottle::Kind::handback, looked_at, octets,
                            runtime_.now.instant);
    if (!scanned) return std::unexpected(scanned.error());
    const bool ended = present.next_row.empty();
    present.due = runtime_.now.instant + (ended ? runtime_.options.handback_interval : Duration{0});
    return found;
}

/// The same for all owners, or the hints for a far one would leave the others no room.
std::size_t HintedHandoff::max_in_flight() const {
    const bool is_far = std::ranges::any_of(
        looks_, [](const auto& entry) { return entry.second.round_trip >= far_round_trip; });
    return runtime_.share_of(runtime_.options.hints_in_flight * (is_far ? far_factor : 1));
}

/// The hints for a former owner go to other nodes, so its own window says nothing about them.
std::optional<NodeId> HintedHandoff::first_without_room(const std::vector<NodeId>& receivers,
                                                        Costs& costs) const {
    for (const NodeId& receiver : receivers)
        if (receiver != runtime_.self() && costs[receiver] >= windows_.share_of_hints(receiver))
            return receiver;
    return std::nullopt;
}

bool HintedHandoff::can_deliver(const RecordLocation& hint, std::size_t bytes,
                                const std::vector<NodeId>& receivers) {
    return std::ranges::all_of(receivers, [&](const NodeId& node) {
        return failure_detector_.healthy(node) && store_.can_send(node, hint, bytes);
    });
}

void HintedHandoff::deliver(Found found) {
    // A lost log or a restored disk has brought it back, and no member would take it any more.
    if (has_gone(runtime_)) {
        if (const auto erased = store_.erase_hint(found.slot, digest(found.record)); !erased)
            runtime_.log(Severity::error,
                         "an old hint cannot be erased: " + erased.error().message);
        return;
    }
    const auto object = object_bytes(found.slot.row, found.record);
    if ((!object || is_partial(found.record)) && !report_loss(found.slot)) return;
    if (!object) {
        // A damaged hint is of no use, and would keep all tombstones from being removed.
        runtime_.counters.add("hints.damaged");
        if (!std::exchange(damage_told_, true))
            runtime_.log(Severity::error, "a hint for " + runtime_.name_of(found.slot.hint_for) +
                                              " is damaged and was dropped (" +
                                              object.error().message +
                                              "); the write comes from the key's other owners");
        if (const auto erased = store_.erase_hint(found.slot, digest(found.record)); !erased)
            runtime_.log(Severity::error,
                         "a damaged hint cannot be erased: " + erased.error().message);
        return;
    }
    Delivery delivery;
    delivery.digest = digest(found.record);
    delivery.bytes = found.record.size();
    delivery.ring = runtime_.routes.number();
    delivery.sent = delivery.silent_from = runtime_.now.instant;
    for (const NodeId& node : targets(found.slot)) {
        if (node != runtime_.self())
            delivery.waiting.insert(node);
        else if (!take_over(found.slot, found.record))
            return;
    }
    delivery.slot = std::move(found.slot);
    const std::uint64_t id = runtime_.next_id();
    for (const NodeId& node : delivery.waiting) {
        windows_.sent(node, Traffic::writes, id, delivery.bytes);
        costs_in_flight_[node] += cost_of(delivery.bytes);
        runtime_.send(node, wire::WriteRequest{id,
                                               {},
                                               Bytes(delivery.slot.key()),
                                               Bytes(*object),
                                               runtime_.fence.number(),
                                               true,
                                               Bytes(calls_bytes(found.record))});
    }
    runtime_.counters.add("hints.sent");
    if (delivery.waiting.empty()) return erase(delivery);
    in_flight_.insert(delivery.slot.storage_key());
    bytes_in_flight_ += delivery.bytes;
    deliveries_.emplace(id, std::move(delivery));
}

/// The loss must be on the disk before the hint is erased, which is the only trace of it.
bool HintedHandoff::report_loss(const RecordLocation& hint) {
    if (reported_.insert(hint.storage_key()).second) runtime_.note_lost_hints(hint.partition);
    if (!runtime_.has_durable_losses()) return false;
    reported_.erase(hint.storage_key());
    return true;
}

/// Merges a hint into this node's own record, because it has become an owner of the key. If no
/// other owner has to confirm, the same commit erases the hint.
bool HintedHandoff::take_over(const RecordLocation& hint, BytesView record) {
    const BytesView object = known_object_bytes(record);
    const auto decoded = wire::decode_object(object, calls_bytes(record));
    if (!decoded) return false;
    const auto merged = store_.merge_in(RecordLocation::of(runtime_.routes, hint.key()), *decoded,
                                        object, runtime_.fence.number());
    return merged.has_value();
}

Instant HintedHandoff::deadline_of(const Delivery& delivery) const {
    return delivery.silent_from + runtime_.options.timeout_for(delivery.bytes);
}

void HintedHandoff::expire() {
    std::vector<std::uint64_t> silent;
    for (const auto& [id, delivery] : deliveries_)
        if (deadline_of(delivery) <= runtime_.now.instant) silent.push_back(id);
    for (const std::uint64_t id : silent) {
        const auto at = deliveries_.find(id);
        Delivery& delivery = at->second;
        bool is_queued = true;
        for (const NodeId& node : delivery.waiting)
            if (failure_detector_.silent_since(node, delivery.silent_from) ||
                !windows_.is_queued(node, delivery.sent))
                is_queued = false;
        if (is_queued) {
            delivery.silent_from = runtime_.now.instant;
            continue;
        }
        runtime_.counters.add("hints.unanswered");
        look_again(delivery.slot.hint_for, runtime_.options.handback_interval);
        if (unanswered_.size() >= max_unanswered) unanswered_.erase(unanswered_.begin());
        unanswered_.emplace(id, delivery);
        land(at);
    }
}

void HintedHandoff::land(std::map<std::uint64_t, Delivery>::iterator at) {
    DYN_CHECK(bytes_in_flight_ >= at->second.bytes);
    in_flight_.erase(at->second.slot.storage_key());
    bytes_in_flight_ -= at->second.bytes;
    for (const NodeId& receiver : at->second.waiting) free_room(receiver, at->second);
    deliveries_.erase(at);
    open_looks();
}

void HintedHandoff::free_room(const NodeId& receiver, const Delivery& delivery) {
    const auto cost = costs_in_flight_.find(receiver);
    cost->second -= cost_of(delivery.bytes);
    if (cost->second == 0) costs_in_flight_.erase(cost);
}

/// Looks continue when half of the room is free, not after every single hint.
void HintedHandoff::open_looks() {
    if (deliveries_.size() > max_in_flight() / 2 || bytes_in_flight_ > max_bytes_in_flight / 2)
        return;
    for (auto& [owner, present] : looks_)
        if (const auto receiver = present.waits_for;
            receiver && cost_in_flight(*receiver) <= windows_.share_of_hints(*receiver) / 2)
            present.waits_for.reset();
}

std::size_t HintedHandoff::cost_in_flight(const NodeId& receiver) const {
    const auto found = costs_in_flight_.find(receiver);
    return found == costs_in_flight_.end() ? 0 : found->second;
}

void HintedHandoff::erase(const Delivery& delivery) {
    // The hint may be one of the W copies of a write.
    DYN_CHECK(delivery.waiting.empty());
    // Under another ring other nodes may have to confirm; the next look finds them.
    if (delivery.ring != runtime_.routes.number()) return;
    const auto erased = store_.erase_hint(delivery.slot, delivery.digest);
    if (!erased)
        runtime_.log(Severity::error,
                     "a delivered hint cannot be erased: " + erased.error().message);
    else
        runtime_.counters.add(*erased ? "hints.delivered" : "hints.changed");
}

void HintedHandoff::look_again(const NodeId& owner, Duration after) {
    looks_[owner].due = runtime_.now.instant + after;
}

}  // namespace dynamo
