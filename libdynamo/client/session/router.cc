#include "libdynamo/client/session/router.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "libdynamo/base/address.h"
#include "libdynamo/ring/rules.h"
#include "libdynamo/text/reserved_keys.h"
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

}  // namespace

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

Router::Router(Routing routing, const std::vector<std::string>& seeds, std::string zone)
    : routing_(routing), zone_(std::move(zone)) {
    for (const auto& seed : seeds) {
        const auto index = endpoints_.intern(seed);
        if (!holds(seeds_, index)) seeds_.push_back(index);
    }
}

bool Router::is_consistent(BytesView key) const {
    const PrefixRule* const rule = rules_.empty() ? nullptr : rule_for(rules_, key);
    return key.starts_with(lock_prefix) ||
           (rule != nullptr && rule->consistency == PrefixRule::Consistency::open);
}

void Router::adopt(const RingState& state) {
    // Nodes that were forced out may have counted further.
    if (std::pair(state.head().forced.size(), state.head().number) <=
        std::pair(routes_.forced().size(), routes_.number()))
        return;
    routes_ = Routes(state, wire::digest_of(state.head()));
    cluster_ = state.cluster;
    rules_ = state.head().rules;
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
    mark_remote();
}

void Router::mark_remote() {
    std::string zone = zone_;
    for (const EndpointIndex seed : seeds_)
        for (const auto& [id, index] : members_)
            if (zone.empty() && index == seed) zone = routes_.find(id)->zone;
    for (const auto& [id, index] : members_)
        endpoints_[index].is_remote = !zone.empty() && routes_.find(id)->zone != zone;
}

void Router::rank(std::uint16_t partition, Instant now) {
    const auto distance_of = [this](EndpointIndex index) {
        constexpr Duration far = std::chrono::hours(1);
        const Endpoint& endpoint = endpoints_[index];
        return endpoint.distance.value().value_or(endpoint.is_remote ? far : Duration{0});
    };
    const auto& owners = owners_[partition];
    const std::size_t start = turn_++;
    ranked_.clear();
    Duration nearest = Duration::max();
    for (std::size_t i = 0; i < owners.size(); ++i) {
        const EndpointIndex index = owners[(start + i) % owners.size()];
        Endpoint& endpoint = endpoints_[index];
        if (!endpoint.is_healthy(now)) continue;
        ranked_.push_back(index);
        nearest = std::min(nearest, distance_of(index));
        if (distance_of(index) > Distance::noise && !endpoint.probing &&
            endpoint.distance.take_turn(now))
            unmeasured_.push_back(index);
    }
    if (ranked_.empty()) return;
    const Duration near = nearest + nearest / 4 + Distance::noise;
    const auto rank_of = [&](EndpointIndex index) {
        const auto group = std::ranges::find(groups_, index, &Group::endpoint);
        return std::tuple(std::max(distance_of(index), near), !endpoints_[index].has_capacity(now),
                          group - groups_.begin());
    };
    // Stable, and without the memory that std::stable_sort takes.
    for (auto next = ranked_.begin(); next != ranked_.end(); ++next)
        std::rotate(std::ranges::upper_bound(ranked_.begin(), next, rank_of(*next), {}, rank_of),
                    next, next + 1);
}

std::span<const EndpointIndex> Router::readers(const wire::GetRequest& get, Instant now) {
    if (!has_ring() || routing_ != Routing::coordinator) return {};
    const std::uint16_t partition = routes_.partition_of(position_of(get.key));
    const std::size_t r = get.r != 0 ? get.r : routes_.replication().read_quorum;
    if (!routes_.stable(partition)) return {};
    rank(partition, now);
    const auto is_connected = [this](EndpointIndex index) {
        return endpoints_[index].state == Endpoint::State::connected;
    };
    if (r <= ranked_.size() && std::ranges::all_of(std::span(ranked_).first(r), is_connected))
        return std::span(ranked_).first(r);
    --turn_;  // choose() takes this turn
    return {};
}

std::optional<EndpointIndex> Router::take_unmeasured() {
    if (unmeasured_.empty()) return std::nullopt;
    const EndpointIndex index = unmeasured_.back();
    unmeasured_.pop_back();
    return index;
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

    // The usual cases: without building a list of all endpoints.
    if (partition) {
        rank(*partition, now);
        if (const auto found = std::ranges::find_if(ranked_, usable); found != ranked_.end())
            return *found;
    } else {
        const std::size_t start = routing_ == Routing::any ? turn_++ : 0;
        for (std::size_t i = 0; i < seeds_.size(); ++i)
            if (const auto index = seeds_[(start + i) % seeds_.size()]; usable(index)) return index;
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
