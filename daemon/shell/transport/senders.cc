#include "daemon/shell/transport/senders.h"

#include <algorithm>

namespace dynamo {
namespace {

constexpr std::size_t most_remembered = 4096;

/// libzmq numbers the clients that choose no id (router.cpp), so such an id does not come back.
bool is_generated(BytesView routing_id) {
    return routing_id.size() == 5 && routing_id.front() == '\0';
}

}  // namespace

const ClientHandle* Senders::known(const Bytes& routing_id) const {
    const auto found = by_routing_id_.find(routing_id);
    return found != by_routing_id_.end() && is_generated(routing_id) ? &found->second : nullptr;
}

ClientHandle Senders::enter(const Bytes& routing_id, int descriptor) {
    if (const auto found = by_routing_id_.find(routing_id); found != by_routing_id_.end()) {
        const Sender* const before = find(found->second);
        if (before != nullptr && before->descriptor == descriptor) return found->second;
        forget(found->second);
    }
    senders_.emplace(++last_, Sender{routing_id, descriptor});
    by_descriptor_.emplace(descriptor, last_);
    return by_routing_id_[routing_id] = last_;
}

Senders::Sender* Senders::find(ClientHandle handle) {
    const auto found = senders_.find(handle);
    return found == senders_.end() ? nullptr : &found->second;
}

std::uint64_t Senders::sent_at(int descriptor) const {
    std::uint64_t most = 0;
    for (auto at = by_descriptor_.lower_bound({descriptor, 0});
         at != by_descriptor_.end() && at->first == descriptor; ++at)
        most = std::max(most, senders_.at(at->second).sent);
    return most;
}

void Senders::forget(ClientHandle handle) {
    const auto taken = senders_.extract(handle);
    if (taken.empty()) return;
    const Sender& sender = taken.mapped();
    by_descriptor_.erase({sender.descriptor, handle});
    gone_.push_back(handle);
    if (!is_generated(sender.routing_id)) {
        by_routing_id_.erase(sender.routing_id);
        return;
    }
    by_routing_id_[sender.routing_id] = gone_client;
    remembered_.push_back(sender.routing_id);
    if (remembered_.size() <= most_remembered) return;
    by_routing_id_.erase(remembered_.front());
    remembered_.pop_front();
}

void Senders::forget_at(int descriptor) {
    auto at = by_descriptor_.lower_bound({descriptor, 0});
    while (at != by_descriptor_.end() && at->first == descriptor) forget((at++)->second);
}

}  // namespace dynamo
