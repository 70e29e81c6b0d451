#include "cli/common/cluster/pairs.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <tuple>
#include <utility>

#include "cli/common/kv/key_scope.h"

namespace dynamo::cli {
namespace {

/// Groups partitions by the two nodes that own them.
class Gathering {
  public:
    explicit Gathering(const RingView& ring) : ring_(ring) {}

    void add(unsigned partition, unsigned first, unsigned second) {
        partitions_[{first, second}].push_back(partition);
    }
    [[nodiscard]] std::vector<Pair> pairs() const {
        std::vector<Pair> pairs;
        for (const auto& [nodes, partitions] : partitions_) {
            pairs.push_back({ring_.nodes[nodes.first], ring_.nodes[nodes.second], partitions});
        }
        return pairs;
    }

  private:
    const RingView& ring_;
    std::map<std::pair<unsigned, unsigned>, std::vector<unsigned>> partitions_;
};

/// Returns the pairs of `node` with the wanted other owners.
std::vector<Pair> pairs_with(const RingView& ring, const NodeInfo& node,
                             const std::set<unsigned>& partitions,
                             const std::function<bool(const NodeInfo&)>& wanted) {
    Gathering gathering(ring);
    for (unsigned at = 0; at < ring.partitions; ++at) {
        if (!KeyScope::is_selected(partitions, at)) {
            continue;
        }
        const auto& owners = ring.owners[at];
        const auto own = std::ranges::find_if(
            owners, [&](unsigned owner) { return ring.nodes[owner].id == node.id; });
        for (const unsigned owner : owners) {
            if (own != owners.end() && owner != *own && wanted(ring.nodes[owner])) {
                gathering.add(at, *own, owner);
            }
        }
    }
    return gathering.pairs();
}

std::optional<unsigned> first_left_out(const std::vector<Pair>& pairs, std::set<unsigned> wanted) {
    for (const Pair& pair : pairs) {
        for (const unsigned partition : pair.partitions) {
            wanted.erase(partition);
        }
    }
    return wanted.empty() ? std::nullopt : std::optional(*wanted.begin());
}

}  // namespace

std::vector<std::string> addresses_of(const RingView& ring) {
    std::vector<std::string> addresses(ring.nodes.size());
    std::ranges::transform(ring.nodes, addresses.begin(), &NodeInfo::client_address);
    return addresses;
}

Result<NodeInfo> member_named(const RingView& ring, const std::string& name) {
    const auto at = std::ranges::find_if(ring.nodes, [&](const NodeInfo& node) {
        return node.name == name || node.client_address == name;
    });
    if (at == ring.nodes.end()) {
        return std::unexpected(
            Error{Code::bad_request, fmt::format("no node of the ring is called '{}'; "
                                                 "dyn-ring members lists them",
                                                 name)});
    }
    return *at;
}

Result<std::vector<Pair>> pairs_of(const RingView& ring, const NodeInfo& first,
                                   const NodeInfo& second, const std::set<unsigned>& partitions) {
    if (const auto checked = check_partitions(partitions, ring.partitions); !checked) {
        return std::unexpected(checked.error());
    }
    if (first.id == second.id) {
        return std::unexpected(
            Error{Code::bad_request, fmt::format("{} cannot differ from itself", first.name)});
    }
    auto pairs = pairs_with(ring, first, partitions,
                            [&](const NodeInfo& other) { return other.id == second.id; });
    if (const auto left_out = first_left_out(pairs, partitions)) {
        return fail(Code::bad_request, fmt::format("{} and {} do not both own partition {}",
                                                   first.name, second.name, *left_out));
    }
    if (pairs.empty()) {
        return fail(Code::bad_request,
                    fmt::format("{} and {} own no partition in common", first.name, second.name));
    }
    return pairs;
}

Result<std::vector<Pair>> pairs_of(const RingView& ring, const NodeInfo& node,
                                   const std::set<unsigned>& partitions) {
    if (const auto checked = check_partitions(partitions, ring.partitions); !checked) {
        return std::unexpected(checked.error());
    }
    auto pairs = pairs_with(ring, node, partitions, [](const NodeInfo&) { return true; });
    if (pairs.empty() || first_left_out(pairs, partitions)) {
        return std::unexpected(
            Error{Code::bad_request,
                  fmt::format("{} shares no such partition with another node", node.name)});
    }
    return pairs;
}

Result<std::vector<Pair>> all_pairs(const RingView& ring, const std::set<unsigned>& partitions,
                                    const std::set<std::string>& silent,
                                    const std::set<std::string>& rebuilding) {
    if (const auto checked = check_partitions(partitions, ring.partitions); !checked) {
        return std::unexpected(checked.error());
    }
    Gathering gathering(ring);
    for (unsigned at = 0; at < ring.partitions; ++at) {
        if (!KeyScope::is_selected(partitions, at)) {
            continue;
        }
        // Sorted, so that there are few pairs.
        std::vector<unsigned> owners = ring.owners[at];
        std::ranges::sort(owners, {}, [&](unsigned owner) {
            const std::string& name = ring.nodes[owner].name;
            return std::tuple(silent.contains(name), rebuilding.contains(name), owner);
        });
        for (std::size_t other = 1; other < owners.size(); ++other) {
            gathering.add(at, owners.front(), owners[other]);
        }
    }
    auto pairs = gathering.pairs();
    if (pairs.empty()) {
        return fail(Code::bad_request,
                    "each partition has one copy, so there is nothing to compare");
    }
    return pairs;
}

}  // namespace dynamo::cli
