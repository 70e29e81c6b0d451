#include "daemon/node/coordination/active_preference_list.h"

#include <algorithm>

namespace dynamo {
namespace {

constexpr std::size_t first_fallbacks = 16;

}  // namespace

ActivePreferenceList::ActivePreferenceList(const NodeRuntime& runtime,
                                           const FailureDetector& failure_detector,
                                           std::uint16_t partition, const NodeId& self_stands_for)
    : partition_(partition) {
    const auto owners = runtime.routes.serving(partition);
    places_.reserve(owners.size());
    for (const NodeId& owner : owners) {
        Place place{owner, {}, runtime.now.instant};
        if (owner == self_stands_for)
            place.asked = runtime.self();
        else if (owner == runtime.self() || failure_detector.healthy(owner))
            place.asked = owner;
        places_.push_back(place);
    }
    for (Place& place : places_)
        if (place.by_nobody()) replace(runtime, failure_detector, place, Because::refused);
}

void ActivePreferenceList::follow(const NodeRuntime& runtime,
                                  const FailureDetector& failure_detector) {
    const auto owners = runtime.routes.serving(partition_);
    const auto serves = [&](const NodeId& node) {
        return std::ranges::find(owners, node) != owners.end();
    };
    std::vector<Place> before = std::move(places_);
    places_.clear();
    gave_up_.clear();
    for (const NodeId& owner : owners) {
        const auto known = std::ranges::find(before, owner, &Place::owner);
        const bool stays = known != before.end() && !known->by_nobody() &&
                           (known->asked == owner || !serves(known->asked));
        Place place{owner, {}, runtime.now.instant};
        if (stays)
            place = *known;
        else if (owner == runtime.self() || failure_detector.healthy(owner))
            place.asked = owner;
        places_.push_back(place);
    }
    for (Place& place : places_)
        if (place.by_nobody() && !place.settled)
            replace(runtime, failure_detector, place, Because::refused);
}

std::vector<NodeId> ActivePreferenceList::filled() const {
    std::vector<NodeId> owners;
    for (const Place& place : places_)
        if (!place.by_nobody()) owners.push_back(place.owner);
    return owners;
}

std::vector<NodeId> ActivePreferenceList::filled_with_room(const Windows& windows,
                                                           Traffic traffic) const {
    std::vector<NodeId> owners;
    for (const Place& place : places_)
        if (!place.by_nobody() && !windows.is_overfull(place.asked, traffic))
            owners.push_back(place.owner);
    return owners;
}

ActivePreferenceList::Place* ActivePreferenceList::place_of(const NodeId& node) {
    for (Place& place : places_)
        if (place.asked == node || place.owner == node) return &place;
    const auto gave_up = std::ranges::find(gave_up_, node, &GaveUp::node);
    return gave_up == gave_up_.end() ? nullptr : &places_[gave_up->place];
}

bool ActivePreferenceList::in_use(const NodeId& node) const {
    return std::ranges::find(places_, node, &Place::asked) != places_.end() ||
           std::ranges::find(gave_up_, node, &GaveUp::node) != gave_up_.end();
}

void ActivePreferenceList::replace(const NodeRuntime& runtime,
                                   const FailureDetector& failure_detector, Place& place,
                                   Because because) {
    if (!place.by_nobody())
        gave_up_.push_back({place.asked, static_cast<std::size_t>(&place - places_.data()),
                            because == Because::silent});
    place.asked = {};
    place.asks = 0;
    place.is_starting = false;
    place.settled = true;
    place.asked_at = runtime.now.instant;
    const auto is_usable = [&](const NodeId& node) {
        return (node == runtime.self() || failure_detector.healthy(node)) && !in_use(node);
    };
    // A node that is about to be stopped would have to deliver its hints first, and one in the zone
    // of another copy can be lost together with it. So others are preferred.
    NodeId chosen;
    int least = 4;
    // To list all members takes long in a large cluster, and one of the first few mostly fits.
    for (const std::size_t limit : {first_fallbacks, max_members}) {
        const auto fallbacks = runtime.routes.fallbacks(partition_, limit);
        for (const NodeId& node : fallbacks) {
            if (least == 0 || !is_usable(node)) continue;
            const int drawbacks = (failure_detector.drained(node) ? 2 : 0) +
                                  (shares_zone(runtime.routes, node) ? 1 : 0);
            if (drawbacks >= least) continue;
            least = drawbacks;
            chosen = node;
        }
        if (least == 0 || fallbacks.size() < limit) break;
    }
    place.asked = chosen;
    place.settled = chosen.is_none();
}

bool ActivePreferenceList::shares_zone(const Routes& routes, const NodeId& node) const {
    const Member* const member = routes.find(node);
    if (member == nullptr || member->zone.empty()) return false;
    return std::ranges::any_of(places_, [&](const Place& place) {
        const Member* const other = routes.find(place.asked);
        return other != nullptr && other->zone == member->zone;
    });
}

bool ActivePreferenceList::may_be_answered_late() const {
    return std::ranges::any_of(gave_up_, &GaveUp::only_silent);
}

void ActivePreferenceList::forget_late(const NodeId& node) {
    for (GaveUp& gave_up : gave_up_)
        if (gave_up.node == node) gave_up.only_silent = false;
}

bool ActivePreferenceList::all_settled() const {
    return std::ranges::all_of(places_, &Place::settled);
}

std::optional<Instant> ActivePreferenceList::next_silence(Duration patience) const {
    std::optional<Instant> next;
    for (const Place& place : places_) {
        if (place.settled) continue;
        const Instant at = place.asked_at + patience;
        if (!next || at < *next) next = at;
    }
    return next;
}

}  // namespace dynamo
