#include "daemon/node/runtime.h"

#include <algorithm>
#include <utility>

#include "libdynamo/wire/state_codec.h"

namespace dynamo {

void NodeRuntime::note_latencies(const std::vector<Outbox::Answered>& answered, Instant left) {
    for (const Outbox::Answered& one : answered) {
        const Duration took = std::max(left - one.arrived, Duration{0});
        (one.reads ? counters.get_latency : counters.put_latency)
            .record(static_cast<std::uint64_t>(took.count()));
        throttle.answered(left, took);
    }
}

void NodeRuntime::follow(const RingState& ring, const Sha256& head) {
    cluster_ = ring.cluster;
    settings_ = ring.settings;
    rules_ = ring.head().rules;
    const Routes before = std::exchange(routes_, Routes(ring, head));
    // A new address in the ring replaces the address that was observed.
    std::erase_if(moved_, [&](const auto& entry) {
        const Member* const was = before.find(entry.first);
        const Member* const is = routes_.find(entry.first);
        return !was || !is || was->peer_address != is->peer_address;
    });
    const auto is_member = [this](const NodeId& node) { return routes_.find(node) != nullptr; };
    cluster_time_.keep(is_member);
    std::erase_if(behind_, [&](const auto& entry) { return !is_member(entry.first); });
    std::erase_if(heard_, [&](const NodeId& node) { return !is_member(node); });
}

Result<void> NodeRuntime::check_room(bool for_delete) const {
    if (for_delete && load_.refuse_deletes)
        return fail(Code::storage_full,
                    "the disk is so full that even deletes are refused until the node has made "
                    "room; try again in a few seconds, free other space, or lower --min-free");
    if (!for_delete && load_.refuse_writes)
        return fail(Code::storage_full,
                    "the disk is nearly full, so writes are refused; delete keys, free other "
                    "space, or lower --min-free");
    return {};
}

void NodeRuntime::heard(const NodeId& from, const wire::GossipDigest& message) {
    if (!routes_.find(from)) return;
    heard_.insert(from);
    if (message.wall_ms != 0) cluster_time_.heard(from, message.wall_ms, now_);
    if (message.objects < static_cast<std::uint32_t>(wire::newest_stored))
        behind_[from] = static_cast<wire::Stores>(message.objects);
    else
        behind_.erase(from);
}

const NodeId* NodeRuntime::who_lacks(wire::Stores what) const {
    const auto found =
        std::ranges::find_if(behind_, [&](const auto& entry) { return entry.second < what; });
    return found == behind_.end() ? nullptr : &found->first;
}

bool NodeRuntime::lacks(const NodeId& member, wire::Stores what) const {
    const auto found = behind_.find(member);
    return found != behind_.end() && found->second < what;
}

std::vector<NodeId> NodeRuntime::unheard() const {
    std::vector<NodeId> unheard;
    for (const Member& peer : routes_.peers())
        if (peer.id != self() && !heard_.contains(peer.id)) unheard.push_back(peer.id);
    return unheard;
}

const std::string& NodeRuntime::address_of(const Member& member) const {
    if (moved.empty()) return member.peer_address;
    const auto at = moved.find(member.id);
    return at == moved.end() ? member.peer_address : at->second.peer_address;
}

void NodeRuntime::send_to_address(const std::string& address, wire::PeerMessage message) {
    outbox.peers.push_back({{}, address, std::move(message)});
}

void NodeRuntime::log(Severity severity, std::string text) {
    outbox.log.push_back({severity, std::move(text)});
}

void NodeRuntime::log_rarely(std::string_view kind, Severity severity, std::string text) {
    outbox.log.push_back({severity, std::move(text), kind});
}

std::string NodeRuntime::name_of(const NodeId& node) const {
    const Member* member = routes.find(node);
    return member ? member->name : node.brief();
}

void Outbox::clear() {
    clients.clear();
    peers.clear();
    ring.reset();
    vote.reset();
    sync = false;
    log.clear();
    answered.clear();
    ++commits;
}

std::vector<Outbox::ToPeer> Outbox::take_early() {
    std::vector<ToPeer> early;
    if (ring || sync) return early;
    std::vector<ToPeer> waiting;
    early.reserve(peers.size());
    waiting.reserve(peers.size());
    for (ToPeer& to : peers)
        (wire::traits_of(to.message).leaves_early ? early : waiting).push_back(std::move(to));
    peers = std::move(waiting);
    return early;
}

}  // namespace dynamo
