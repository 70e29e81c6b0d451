#include "cli/common/cluster/data_nodes.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace dynamo::cli {
namespace {

bool is_address_taken(const RingView& ring, const NodeInfo& node) {
    return std::ranges::count(ring.leaving, node.id, &NodeInfo::id) > 0 &&
           std::ranges::count(ring.nodes, node.client_address, &NodeInfo::client_address) > 0;
}

}  // namespace

std::vector<NodeInfo> data_nodes(const RingView& ring) {
    constexpr std::size_t id_digits = 8;
    std::vector<NodeInfo> nodes = ring.nodes;
    for (NodeInfo former : ring.leaving) {
        if (std::ranges::count(nodes, former.name, &NodeInfo::name) > 0) {
            former.name += "." + former.id.substr(0, id_digits);
        }
        nodes.push_back(std::move(former));
    }
    return nodes;
}

std::vector<NodeInfo> addressable_data_nodes(const RingView& ring) {
    std::vector<NodeInfo> nodes = data_nodes(ring);
    std::erase_if(nodes, [&ring](const NodeInfo& node) { return is_address_taken(ring, node); });
    return nodes;
}

std::vector<NodeStats> stats_of_nodes(Admin& admin, const RingView& ring,
                                      const std::vector<NodeInfo>& nodes) {
    std::vector<std::string> addresses(nodes.size());
    std::ranges::transform(nodes, addresses.begin(), &NodeInfo::client_address);
    auto answers = admin.all_stats_at(addresses);
    std::vector<NodeStats> all;
    for (std::size_t at = 0; at < nodes.size(); ++at) {
        if (is_address_taken(ring, nodes[at])) {
            answers[at] = fail(Code::unreachable, "a member has taken its address");
        }
        all.push_back({.name = nodes[at].name,
                       .stats = std::move(answers[at]),
                       .at = std::chrono::steady_clock::now()});
    }
    return all;
}

}  // namespace dynamo::cli
