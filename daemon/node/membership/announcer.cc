#include "daemon/node/membership/announcer.h"

#include <algorithm>
#include <utility>

namespace dynamo {
namespace {

/// A node that is saving its first ring knows none of those that ask.
constexpr std::size_t max_strangers = 16;

}  // namespace

Result<wire::StageReply> Announcer::stage(const wire::StageRequest& request) {
    auto reply = members_.stage(request);
    if (!reply) return reply;
    for (const Member& member : runtime_.routes.members())
        if (member.id != runtime_.self() && !is_down(member.id)) awaited_.insert(member.id);
    is_unsaved_ = members_.is_saving_change();
    if (!is_unsaved_) begin();
    reply->announcing = is_announcing();
    return reply;
}

void Announcer::begin() {
    staged_at_ = runtime_.now.instant;
    ask();
}

void Announcer::on(const wire::PeerEnvelope& from, const wire::Ping& ping) {
    const NodeId node = NodeId::from(from.from);
    members_.answer(from, answer(node, ping));
    const bool is_known = runtime_.routes.find(node) != nullptr;
    if (members_.is_saving_change() && (is_known || answered_early_.size() < max_strangers))
        answered_early_[node] = ping;
}

void Announcer::on_saved() {
    for (const auto& [node, ping] : answered_early_) runtime_.send(node, answer(node, ping));
    if (members_.is_saving_change()) return;
    answered_early_.clear();
    if (std::exchange(is_unsaved_, false)) begin();
}

wire::Pong Announcer::answer(const NodeId& from, const wire::Ping& ping) const {
    return {ping.id, last_change_of(from)};
}

void Announcer::on(const NodeId& from, const wire::Pong& pong) {
    if (is_unsaved_) return;
    if (pong.last_change >= last_change_of(runtime_.self())) awaited_.erase(from);
}

void Announcer::tick() {
    if (runtime_.now.instant < wake_at()) return;
    std::erase_if(awaited_, [this](const NodeId& node) {
        return !runtime_.routes.is_member(node) || is_down(node);
    });
    if (runtime_.now.instant >= staged_at_ + wire::longest_announcement) return give_up();
    for (const NodeId& node : awaited_) members_.tell(node);
    ask();
}

std::uint64_t Announcer::last_change_of(const NodeId& issuer) const {
    const RingState* const ring = members_.ring();
    if (!ring) return 0;
    const auto changes = ring->history.find(issuer);
    return changes == ring->history.end() ? 0 : changes->second.size();
}

/// A suspicion alone is not enough: one slow disk write causes it.
bool Announcer::is_down(const NodeId& node) const {
    const Duration silence(detector_.silence_us(node));
    const Duration silent_for = silence < Duration{0} ? runtime_.now.instant - started_ : silence;
    return !detector_.healthy(node) && silent_for >= wire::longest_announcement;
}

void Announcer::ask() {
    for (const NodeId& node : awaited_) runtime_.send(node, wire::Ping{runtime_.next_id()});
    asks_again_ = std::min(runtime_.now.instant + runtime_.options.replica_timeout,
                           staged_at_ + wire::longest_announcement);
}

void Announcer::give_up() {
    for (const NodeId& node : std::exchange(awaited_, {})) {
        detector_.silent_since(node, staged_at_);
        runtime_.log(Severity::warning, runtime_.name_of(node) +
                                            " has not confirmed a staged change; check with "
                                            "dyn-ring plan that nothing is missing");
    }
}

}  // namespace dynamo
