#include "daemon/node/backlog/windows.h"

#include <algorithm>
#include <chrono>

#include "libdynamo/base/sync_limits.h"

namespace dynamo {
namespace {

constexpr double far_behind_windows = 4;
constexpr double overfull_windows = 8;
/// A few small messages, or the least window of a peer that is far away.
constexpr std::size_t max_light_cost = 4 * CongestionWindow::least;
constexpr std::size_t max_repeated_cost = 32U << 10;
constexpr std::size_t fallbacks_looked_at = 16;

template <typename Number>
double ratio(Number part, Number whole) {
    return static_cast<double>(part) / static_cast<double>(whole);
}

/// Returns what a large message may take longer than a small one.
Duration time_for(std::size_t cost) {
    constexpr std::size_t part = 64U << 10;
    return std::chrono::milliseconds(100) * static_cast<Duration::rep>(cost / part);
}

}  // namespace

Windows::Windows(NodeRuntime& runtime, FailureDetector& failure_detector, unsigned shards)
    : runtime_(runtime),
      failure_detector_(failure_detector),
      max_light_cost_(max_light_cost / shards),
      new_peer_(CongestionWindow(CongestionWindow::initial, shards)),
      disk_(shards) {}

void Windows::sent(const NodeId& node, Traffic traffic, std::uint64_t id, std::size_t bytes) {
    peers_.try_emplace(node, new_peer_)
        .first->second.of(traffic)
        .sent(id, cost_of(bytes), runtime_.now.instant);
    in_flight_ += cost_of(bytes);
    look_soon(runtime_.now.instant);
}

void Windows::answered(const NodeId& node, Traffic traffic, std::uint64_t id) {
    const auto found = peers_.find(node);
    if (found == peers_.end()) return;
    Peer& peer = found->second;
    CongestionWindow& window = peer.of(traffic);
    const std::size_t before = window.in_flight();
    const auto sample = window.answered(id, runtime_.now.instant);
    if (!sample) return;
    in_flight_ -= before - window.in_flight();
    if (traffic == Traffic::writes) last_write_took_ = sample->took;
    const Pressure pressure = failure_detector_.pressure_of(node);
    const bool may_be_queued = pressure.bottleneck != wire::Bottleneck::none ||
                               sample->in_flight > max_light_cost_ ||
                               peer.in_flight() > max_light_cost_;
    peer.distance.note(sample->took - std::min(sample->took, pressure.sync_time), may_be_queued,
                       runtime_.now.instant);
    window.learn(*sample, allowed(peer, pressure),
                 DiskBacklog::unqueued_for(pressure.sync_time, queueing()),
                 traffic == Traffic::writes ? announced_ : 0);
}

void Windows::refused(const NodeId& node, Traffic traffic, std::uint64_t id) {
    const auto found = peers_.find(node);
    if (found == peers_.end()) return;
    CongestionWindow& window = found->second.of(traffic);
    const std::size_t before = window.in_flight();
    window.refused(id);
    in_flight_ -= before - window.in_flight();
}

void Windows::on_unreachable(const NodeId& node) {
    const auto found = peers_.find(node);
    if (found == peers_.end()) return;
    in_flight_ -= found->second.in_flight();
    peers_.erase(found);
}

bool Windows::follow_disk(Instant now) {
    const bool has_synced = disk_.follow(runtime_.unsynced, queueing(), announced_, now);
    // The tick of the node tells the peers what has become of the disk.
    if (!disk_.window().empty()) look_soon(now);
    return has_synced;
}

void Windows::look_soon(Instant now) {
    if (next_look_ == Instant::max()) next_look_ = now + runtime_.options.replica_timeout / 4;
}

Duration Windows::allowed(const Peer& peer, const Pressure& pressure) const {
    const Duration for_way = std::min(2 * peer.distance.value(), runtime_.options.replica_timeout);
    return DiskBacklog::allowed_for(pressure.sync_time, queueing()) +
           std::max(for_way - queueing() / 2, Duration{0});
}

Windows::Fill Windows::fill_of(const NodeId& node, Traffic traffic, std::size_t planned) const {
    const bool is_own = node == runtime_.self();
    if (is_calm() || (is_own && traffic != Traffic::writes)) return {};
    const Pressure pressure = failure_detector_.pressure_of(node);
    if (traffic == Traffic::writes && (is_own ? runtime_.load.is_saturated : pressure.is_saturated))
        return {overfull_windows, overfull_windows};
    const Peer& peer = peer_of(node);
    const CongestionWindow& window = is_own ? disk_.window() : peer.of(traffic);
    const std::size_t cost = (is_own ? own_backlog() : window.in_flight()) + planned;
    if (cost <= window.min_size()) return {};
    if (window.empty()) return {.by_cost = ratio(cost, window.size())};
    if (window.is_stuck()) return {overfull_windows, overfull_windows};
    const Duration time = (is_own ? disk_.allowed(queueing()) : allowed(peer, pressure)) +
                          time_for(window.oldest_cost());
    const Duration late_by = runtime_.now.instant - window.oldest_sent() - time;
    // One large message fills a window, and no more than that.
    return {ratio(cost, std::max(window.size(), window.oldest_cost())),
            1 + ratio(late_by.count(), queueing().count())};
}

const Windows::Peer& Windows::peer_of(const NodeId& node) const {
    const auto found = peers_.find(node);
    return found == peers_.end() ? new_peer_ : found->second;
}

/// The age counts too, because the size may be from before the receiver became slow.
bool Windows::has_room(const NodeId& node, Traffic traffic) const {
    const Fill fill = fill_of(node, traffic, traffic == Traffic::writes ? announced_ : 0);
    return fill.by_cost < 1 && fill.by_age < 1;
}

/// Not by the cost: for a moment, any window that has just shrunk holds several times its size.
bool Windows::is_far_behind(const NodeId& node) const {
    return fill_of(node, Traffic::writes, 0).by_age >= far_behind_windows;
}

bool Windows::is_overfull(const NodeId& node, Traffic traffic) const {
    const Fill fill = fill_of(node, traffic, 0);
    return std::max(fill.by_cost, fill.by_age) >= overfull_windows;
}

Duration Windows::max_silence(const NodeId& node, const Peer& peer,
                              const CongestionWindow& window) const {
    const Duration usual = std::min<Duration>(2 * window.last_round_trip(), stuck_sync);
    const Duration time = allowed(peer, failure_detector_.pressure_of(node));
    return std::max({runtime_.options.replica_timeout, time, usual}) +
           time_for(window.oldest_cost());
}

bool Windows::is_stalled(const NodeId& node, const Peer& peer) const {
    const CongestionWindow& window = peer.of(Traffic::writes);
    return !window.empty() &&
           runtime_.now.instant - window.silent_since() >= max_silence(node, peer, window);
}

bool Windows::is_bypassed(const NodeId& node, std::uint16_t partition) const {
    const auto found = is_calm() ? peers_.end() : peers_.find(node);
    if (found == peers_.end() || !is_stalled(node, found->second) ||
        found->second.of(Traffic::writes).in_flight() <= CongestionWindow::least)
        return false;
    return std::ranges::any_of(
        runtime_.routes.fallbacks(partition, fallbacks_looked_at),
        [this](const NodeId& fallback) { return failure_detector_.healthy(fallback); });
}

bool Windows::is_queued(const NodeId& node, Instant sent) const {
    const Peer& peer = peer_of(node);
    return peer.of(Traffic::writes).holds(sent) && !is_stalled(node, peer);
}

bool Windows::is_costly_to_repeat(const NodeId& node, Instant sent) const {
    const CongestionWindow& window = peer_of(node).of(Traffic::writes);
    return window.holds(sent) && window.in_flight() > max_repeated_cost;
}

/// Hints would keep up a queue for as long as there are any. The answers to the peer's own requests
/// wait in it too, so the peer would refuse a load that it can serve.
std::size_t Windows::share_of_hints(const NodeId& node) const {
    const Peer& peer = peer_of(node);
    const CongestionWindow& window = peer.of(Traffic::writes);
    const Duration unqueued =
        DiskBacklog::unqueued_for(failure_detector_.pressure_of(node).sync_time, queueing()) +
        2 * peer.distance.value();
    if (window.last_round_trip() > unqueued) return window.size() / 8;
    // With an older release, every loss looks like a stuck disk (forget_lost). One hint for each
    // timeout might never end, so a peer that was quick gets as many as an unknown one.
    if (window.is_stuck() && runtime_.lacks(node, wire::Stores::long_frames))
        return new_peer_.of(Traffic::writes).size() / 2;
    return window.size() / 2;
}

void Windows::tick() {
    if (runtime_.now.instant < next_look_) return;
    next_look_ = Instant::max();
    bool is_waiting = !disk_.window().empty();
    for (auto& [node, peer] : peers_) is_waiting = look_after(node, peer) || is_waiting;
    std::erase_if(peers_, [this](const auto& entry) {
        return runtime_.routes.find(entry.first) == nullptr &&
               std::ranges::all_of(entry.second.windows, &CongestionWindow::empty);
    });
    if (is_waiting) look_soon(runtime_.now.instant);
}

bool Windows::is_congested(const NodeId& node, const Peer& peer) const {
    if (failure_detector_.pressure_of(node).bottleneck != wire::Bottleneck::none) return true;
    // Much is in flight to a node that has stopped, too. But that one was quick, and sends nothing.
    const bool was_slow = std::ranges::any_of(peer.windows, [this](const CongestionWindow& window) {
        return !window.empty() && window.last_round_trip() > queueing();
    });
    const Duration silence(failure_detector_.silence_us(node));
    return peer.in_flight() > max_light_cost_ && (was_slow || silence < queueing());
}

/// A disk that has become slow looks like a queue until its node has said so.
void Windows::follow_sync_time(const NodeId& node, Peer& peer) const {
    const Duration told = failure_detector_.pressure_of(node).sync_time;
    const Duration before = std::exchange(peer.sync_time, told);
    if (told <= 2 * before || told <= queueing()) return;
    for (CongestionWindow& window : peer.windows) window.widen();
}

void Windows::forget_lost(const NodeId& node, Peer& peer) {
    const Pressure pressure = failure_detector_.pressure_of(node);
    // An older release names no bottleneck, however late its disk is.
    if (pressure.bottleneck != wire::Bottleneck::none ||
        runtime_.lacks(node, wire::Stores::long_frames))
        return;
    // The peer needs some time to notice that its disk is late.
    const Duration patience = allowed(peer, pressure) + 2 * queueing();
    // A forward may wait there for its admission.
    for (const Traffic traffic : {Traffic::reads, Traffic::writes}) {
        CongestionWindow& window = peer.of(traffic);
        in_flight_ -= window.in_flight();
        window.forget_before(failure_detector_.reached_at(node) - patience);
        in_flight_ += window.in_flight();
        // A peer that answers other requests gets no probe from the failure detector. What it has
        // lost would then keep out the very messages whose answers could end it.
        const bool is_overdue =
            !window.empty() && runtime_.now.instant - window.silent_since() > patience;
        if (is_overdue && !has_room(node, traffic) && failure_detector_.healthy(node))
            failure_detector_.probe(node);
    }
}

bool Windows::look_after(const NodeId& node, Peer& peer) {
    follow_sync_time(node, peer);
    forget_lost(node, peer);
    // Only its next message tells that it takes writes again.
    bool is_late =
        failure_detector_.pressure_of(node).is_saturated && failure_detector_.healthy(node);
    bool is_waiting = is_late;
    for (CongestionWindow& window : peer.windows) {
        if (window.empty()) continue;
        const Duration silence = runtime_.now.instant - window.silent_since();
        if (silence >= 2 * max_silence(node, peer, window)) {
            in_flight_ -= window.in_flight();
            window.give_up();
            continue;
        }
        is_waiting = true;
        is_late = is_late || silence >= runtime_.options.replica_timeout / 4;
    }
    if (is_late) failure_detector_.check(node, is_congested(node, peer));
    return is_waiting;
}

}  // namespace dynamo
