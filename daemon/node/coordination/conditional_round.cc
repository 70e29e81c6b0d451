#include "daemon/node/coordination/conditional_round.h"

#include <algorithm>
#include <utility>

namespace dynamo {

bool ConditionalRound::is_possible(const OperationServices& services, std::uint16_t partition) {
    const NodeRuntime& runtime = services.runtime;
    const auto owners = runtime.routes.owners(partition);
    const auto takes_part = [&](const NodeId& owner) {
        return owner == runtime.self() || (services.failure_detector.healthy(owner) &&
                                           !services.failure_detector.drained(owner) &&
                                           !services.windows.is_far_behind(owner) &&
                                           !services.windows.is_overfull(owner, Traffic::writes) &&
                                           runtime.knows(owner, wire::Stores::conditional));
    };
    return runtime.routes.replication().read_quorum == 2 && owners.size() > 1 &&
           runtime.routes.stable(partition) && runtime.routes.is_owner(runtime.self(), partition) &&
           runtime.may(CopyUse::act_alone) && std::ranges::all_of(owners, takes_part);
}

ConditionalRound::ConditionalRound(OperationServices& services, std::uint16_t partition,
                                   wire::ConditionalWrite write) {
    const auto owners = services.runtime.routes.owners(partition);
    asked_.reserve(owners.size());
    for (const NodeId& owner : owners)
        if (owner != services.runtime.self()) asked_.push_back({owner});
    const auto send = [&](const NodeId& owner, wire::ConditionalWrite&& message) {
        message.run = services.failure_detector.run_of(owner);
        services.windows.sent(owner, Traffic::writes, message.id, message.object.size());
        services.runtime.send(owner, std::move(message));
    };
    for (std::size_t at = 0; at + 1 < asked_.size(); ++at)
        send(asked_[at].owner, wire::ConditionalWrite(write));
    send(asked_.back().owner, std::move(write));
}

bool ConditionalRound::on(const NodeId& from, Answer answer) {
    const auto asked = std::ranges::find(asked_, from, &Asked::owner);
    if (asked == asked_.end() || asked->answer != Answer::awaited) return false;
    asked->answer = answer;
    return true;
}

ConditionalRound::Answer ConditionalRound::answer_of(const NodeId& owner) const {
    return std::ranges::find(asked_, owner, &Asked::owner)->answer;
}

bool ConditionalRound::is_awaited() const {
    return std::ranges::any_of(asked_,
                               [](const Asked& one) { return one.answer == Answer::awaited; });
}

bool ConditionalRound::is_declined() const { return doubtful_owner().is_none(); }

NodeId ConditionalRound::doubtful_owner() const {
    const auto found = std::ranges::find_if(
        asked_, [](const Asked& one) { return one.answer != Answer::declined; });
    return found == asked_.end() ? NodeId{} : found->owner;
}

}  // namespace dynamo
