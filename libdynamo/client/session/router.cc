#include "libdynamo/client/session/router.h"

#include <algorithm>

#include "libdynamo/base/address.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

namespace {

/// More in one group would save little, and keep one node busy while the others have no work.
constexpr std::size_t group_requests = 64;
constexpr std::size_t group_bytes = 256u << 10;

bool holds(const std::vector<EndpointIndex>& list, EndpointIndex index) {
    return std::ranges::find(list, index) != list.end();
}

/// Of two endpoints that are avoided, the connected one that was heard last may only be busy. A
/// write that is sent to a frozen one has an unknown outcome.
bool is_likelier(const Endpoint& one, const Endpoint& other) {
    const auto heard = [](const Endpoint& endpoint) {
        return endpoint.state == Endpoint::State::connected ? endpoint.heard : Instant{};
    };
    if (heard(one) != heard(other)) return heard(one) > heard(other);
    return one.avoid_until < other.avoid_until;
}

/// Returns the key of a request that belongs to a partition; null for all others.
const Bytes* key_of(const wire::ClientRequest& request) {
    return std::visit(
        [](const auto& body) -> const Bytes* {
            if constexpr (requires { body.key; })
                return &body.key;
            else
                return nullptr;
        },
        request);
}

}  // namespace

Router::Router(Routing routing, const std::vector<std::string>& seeds) : routing_(routing) {
    for (const auto& seed : seeds) {
        const auto index = endpoints_.intern(seed);
        if (!holds(seeds_, index)) seeds_.push_back(index);
    }
}

void Router::adopt(const RingState& state) {
    // Nodes that were forced out may have counted further.
    if (std::pair(state.head().forced.size(), state.head().number) <=
        std::pair(routes_.forced().size(), routes_.number()))
        return;
    routes_ = Routes(state, wire::digest_of(state.head()));
    cluster_ = state.cluster;
    members_.clear();
    for (const auto& member : routes_.members()) {
        // A member with an unusable address is reached through other members.
        const auto address = parse_address(member.client_address, default_client_port);
        if (address) members_[member.id] = endpoints_.intern(to_string(*address));
    }
    owners_.assign(routes_.partitions(), {});
    for (std::uint16_t partition = 0; partition < routes_.partitions(); ++partition)
        for (const auto& owner : routes_.owners(partition))
            if (const auto found = members_.find(owner); found != members_.end())
                owners_[partition].push_back(found->second);
    // In one order, so that the rotation goes to another node also when the partition is another.
    for (auto& owners : owners_) std::ranges::sort(owners);
}

std::optional<EndpointIndex> Router::choose(const wire::ClientRequest& request,
                                            const std::vector<EndpointIndex>& tried, Instant now) {
    const auto usable = [&](EndpointIndex index) {
        return endpoints_[index].is_healthy(now) && !holds(tried, index);
    };
    const Bytes* key = key_of(request);
    std::optional<std::uint16_t> partition;
    if (key && has_ring()) partition = routes_.partition_of(position_of(*key));

    if (const auto fastest = fastest_of(request); fastest && usable(*fastest)) return fastest;

    if (partition && routing_ == Routing::coordinator)
        for (const Group& group : groups_)
            if (holds(owners_[*partition], group.endpoint) && usable(group.endpoint))
                return group.endpoint;

    // The usual case: takes the first ones in turn, without building a list.
    const bool in_turn = partition.has_value() || routing_ == Routing::any;
    const auto& first = partition ? owners_[*partition] : seeds_;
    if (!first.empty()) {
        const std::size_t start = in_turn ? turn_++ : 0;
        for (std::size_t i = 0; i < first.size(); ++i)
            if (const auto index = first[(start + i) % first.size()]; usable(index)) return index;
    }
    const auto rest = everyone(partition);
    if (const auto found = std::ranges::find_if(rest, usable); found != rest.end()) return *found;

    // No endpoint is healthy.
    std::optional<EndpointIndex> best;
    for (const auto index : rest)
        if (!holds(tried, index) && (!best || is_likelier(endpoints_[index], endpoints_[*best])))
            best = index;
    return best;
}

void Router::on_queued(EndpointIndex index, std::size_t bytes) {
    auto group = std::ranges::find(groups_, index, &Group::endpoint);
    if (group == groups_.end()) group = groups_.insert(group, {index});
    group->bytes += bytes;
    if (++group->requests == group_requests || group->bytes >= group_bytes) groups_.erase(group);
}

std::optional<EndpointIndex> Router::fastest_of(const wire::ClientRequest& request) const {
    if (!has_ring() || routing_ != Routing::coordinator) return std::nullopt;
    return std::visit(
        [this](const auto& body) -> std::optional<EndpointIndex> {
            if constexpr (requires { body.context; }) {
                if (body.context.empty()) return std::nullopt;
                // The daemon refuses invalid tokens and tokens of other keys.
                const auto context =
                    wire::decode_context(body.context, cluster_, position_of(body.key));
                if (!context) return std::nullopt;
                const auto found = members_.find(context->fastest);
                if (found != members_.end()) return found->second;
            }
            return std::nullopt;
        },
        request);
}

std::vector<EndpointIndex> Router::everyone(std::optional<std::uint16_t> partition) const {
    std::vector<EndpointIndex> list;
    const auto add = [&list](EndpointIndex index) {
        if (!holds(list, index)) list.push_back(index);
    };
    if (partition) {
        std::ranges::for_each(owners_[*partition], add);
        for (const auto& node : routes_.fallbacks(*partition))
            if (const auto found = members_.find(node); found != members_.end()) add(found->second);
    }
    std::ranges::for_each(seeds_, add);
    for (const auto& member : members_) add(member.second);
    return list;
}

}  // namespace dynamo
