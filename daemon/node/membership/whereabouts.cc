#include "daemon/node/membership/whereabouts.h"

#include <algorithm>
#include <utility>

#include "libdynamo/text/rule_commands.h"

namespace dynamo {
namespace {

/// How long the address in use has to answer. A refused connection is noticed at once.
constexpr Duration answer_time = std::chrono::seconds(2);
/// A copy that was not heard for this long has been stopped.
constexpr Duration copy_memory = std::chrono::seconds(30);
constexpr Duration between_notices = std::chrono::seconds(1);
/// How often the ring's address of a member is tried that is suspected at the one that it names.
constexpr Duration between_doubts = std::chrono::seconds(10);

wire::Warning copy_warning(const std::string& name, const std::string& address,
                           const std::string& copy_address) {
    return {"two daemons have the identity of " + name + ": the member at " + address +
                ", and one at " + copy_address + " on a copy of its data directory",
            "stop the one at " + copy_address +
                " and start it with an empty --data-dir (keep the old one)"};
}

}  // namespace

wire::Warning moved_warning(const Member& named, const std::string& client_address,
                            const std::string& peer_address) {
    return {named.name + " is at " + client_address + " (peers: " + peer_address +
                "), and the ring names " + named.client_address + " (peers: " + named.peer_address +
                ")",
            "dyn-ring set " + named.name + " --client-address " + shell_quoted(client_address) +
                " --peer-address " + shell_quoted(peer_address) + ", then dyn-ring commit"};
}

bool Whereabouts::is_from_member(const wire::PeerEnvelope& from) {
    const NodeId node = NodeId::from(from.from);
    const Member* const member = runtime_.routes.find(node);
    if (!member || from.peer_address == runtime_.address_of(*member)) return true;
    if (from.peer_address == member->peer_address) {
        runtime_.common_->moved.erase(node);
        return true;
    }
    Claim& claim = claims_[node];
    if (claim.address != from.peer_address || claim.run != from.run) {
        claim = {.address = from.peer_address, .run = from.run};
        ask(node, claim);
    }
    claim.heard = runtime_.now.instant;
    if (claim.fate == Fate::copy) tell_copy(*member, claim);
    return claim.fate == Fate::same;
}

void Whereabouts::ask(const NodeId& node, Claim& claim) {
    claim.fate = Fate::asked;
    claim.question = runtime_.next_id();
    claim.asked = runtime_.now.instant;
    runtime_.send(node, wire::Ping{claim.question});
}

void Whereabouts::heard_again(const wire::PeerEnvelope& from) {
    const NodeId node = NodeId::from(from.from);
    const Member* const member = runtime_.routes.find(node);
    const auto moved = runtime_.common_->moved.find(node);
    if (!member || moved == runtime_.common_->moved.end() ||
        moved->second.since + between_doubts > runtime_.now.instant)
        return;
    moved->second.since = runtime_.now.instant;
    const std::uint64_t question = doubts_[node] = runtime_.next_id();
    runtime_.send_to_address(member->peer_address, wire::Ping{question});
}

bool Whereabouts::on(const wire::PeerEnvelope& from, const wire::Pong& pong) {
    const NodeId node = NodeId::from(from.from);
    if (const auto doubt = doubts_.find(node); doubt != doubts_.end() && doubt->second == pong.id) {
        runtime_.common_->moved.erase(node);
        doubts_.erase(doubt);
        return true;
    }
    const auto found = claims_.find(node);
    const Member* const member = runtime_.routes.find(node);
    if (found == claims_.end() || !member || found->second.question != pong.id) return false;
    Claim& claim = found->second;
    if (from.run == claim.run) {
        claim.fate = Fate::same;
        return true;
    }
    if (std::exchange(claim.fate, Fate::copy) != Fate::copy) {
        const auto [what, next] =
            copy_warning(member->name, runtime_.address_of(*member), claim.address);
        runtime_.log(Severity::error, what + "; " + next);
    }
    tell_copy(*member, claim);
    return true;
}

void Whereabouts::tell_copy(const Member& member, Claim& claim) {
    if (runtime_.now.instant < claim.told + between_notices) return;
    claim.told = runtime_.now.instant;
    runtime_.send_to_address(
        claim.address,
        wire::IdentityNotice{wire::IdentityNotice::Kind::copy, runtime_.settings.name,
                             runtime_.routes.members().size(), member.name,
                             runtime_.address_of(member)});
}

void Whereabouts::accept(const NodeId& node) {
    const auto found = claims_.find(node);
    const Member* const member = runtime_.routes.find(node);
    if (found == claims_.end() || !member) return;
    const std::string address = std::move(found->second.address);
    claims_.erase(found);
    runtime_.common_->moved[node] = {address, {}, runtime_.now.instant};
    runtime_.log(Severity::warning, member->name + " is at " + address +
                                        " now, and the ring names " + member->peer_address +
                                        "; dyn-ring check names the command "
                                        "that records it");
}

void Whereabouts::greet(const wire::PeerEnvelope& from) {
    using Kind = wire::IdentityNotice::Kind;
    const auto& members = runtime_.routes.members();
    const auto expected = std::ranges::find(members, from.peer_address, &Member::peer_address);
    if (expected == members.end() && from.cluster.empty()) return;
    std::erase_if(greeted_, [&](const auto& entry) {
        return entry.second + between_notices <= runtime_.now.instant;
    });
    if (!greeted_.emplace(from.peer_address, runtime_.now.instant).second) return;
    runtime_.send_to_address(
        from.peer_address,
        wire::IdentityNotice{expected == members.end() ? Kind::other_cluster : Kind::expected,
                             runtime_.settings.name, members.size(),
                             expected == members.end() ? std::string{} : expected->name,
                             runtime_.options.self.client_address});
}

void Whereabouts::unreachable(const NodeId& node) {
    const auto claim = claims_.find(node);
    if (claim != claims_.end() && claim->second.fate == Fate::asked) accept(node);
}

void Whereabouts::on(const wire::Places& message) {
    for (const wire::Place& place : message.places) {
        const NodeId node = NodeId::from(place.node);
        const Member* const member = runtime_.routes.find(node);
        if (!member || node == runtime_.self()) continue;
        if (runtime_.address_of(*member) == place.peer_address) {
            if (const auto moved = runtime_.common_->moved.find(node);
                moved != runtime_.common_->moved.end() && !place.client_address.empty())
                moved->second.client_address = place.client_address;
            continue;
        }
        // Ask the node at that address; its answer is checked like any other claim.
        Instant& looked = looked_[node];
        if (runtime_.now.instant < looked + between_notices) continue;
        looked = runtime_.now.instant;
        runtime_.send_to_address(place.peer_address, wire::Ping{runtime_.next_id()});
    }
}

wire::Places Whereabouts::places() const {
    wire::Places out;
    for (const auto& [node, found] : runtime_.common_->moved)
        out.places.push_back({Bytes(node.bytes()), found.peer_address, found.client_address});
    const Member& self = runtime_.options.self;
    const Member* const named = runtime_.routes.find(self.id);
    if (named &&
        (named->peer_address != self.peer_address || named->client_address != self.client_address))
        out.places.push_back({Bytes(self.id.bytes()), self.peer_address, self.client_address});
    return out;
}

void Whereabouts::on_ring() {
    const auto is_gone = [&](const auto& entry) { return !runtime_.routes.find(entry.first); };
    std::erase_if(claims_, is_gone);
    std::erase_if(looked_, is_gone);
    std::erase_if(doubts_, is_gone);
}

void Whereabouts::tick() {
    std::vector<NodeId> moved;
    for (const auto& [node, claim] : claims_)
        if (claim.fate == Fate::asked && claim.asked + answer_time <= runtime_.now.instant)
            moved.push_back(node);
    for (const NodeId& node : moved) accept(node);
    std::erase_if(claims_, [&](const auto& entry) {
        return entry.second.heard + copy_memory <= runtime_.now.instant;
    });
}

Instant Whereabouts::wake_at() const {
    Instant wake = Instant::max();
    for (const auto& [node, claim] : claims_)
        wake = std::min(wake, claim.fate == Fate::asked ? claim.asked + answer_time
                                                        : claim.heard + copy_memory);
    return wake;
}

std::vector<wire::Warning> Whereabouts::warnings() const {
    std::vector<wire::Warning> out;
    for (const auto& [node, found] : runtime_.common_->moved) {
        const Member* const member = runtime_.routes.find(node);
        // The node sends its client address with its next gossip.
        if (member && !found.client_address.empty())
            out.push_back(moved_warning(*member, found.client_address, found.peer_address));
    }
    for (const auto& [node, claim] : claims_) {
        const Member* const member = runtime_.routes.find(node);
        if (claim.fate != Fate::copy || !member) continue;
        out.push_back(copy_warning(member->name, runtime_.address_of(*member), claim.address));
    }
    return out;
}

}  // namespace dynamo
