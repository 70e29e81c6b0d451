#include "cli/dump/origin.h"

#include <algorithm>
#include <vector>

namespace dynamo::cli {

DumpOrigin origin_of(Client& client, CommonOptions::Operator& with, const KeyScope& scope,
                     unsigned r) {
    DumpOrigin origin;
    origin.is_limited = is_limited(client, scope);
    const auto losses = with.admin.losses();
    if ((r != 0 && r < with.ring.read_quorum) || !losses || !losses->empty()) {
        return origin;
    }
    for (const NodeInfo& node : with.ring.nodes) {
        origin.writers.insert(node.id);
    }
    for (const RingEpoch& epoch : with.ring.history) {
        for (const StagedChange& change : epoch.changes) {
            if (change.kind == "leave" || change.kind == "lost") {
                origin.writers.insert(change.node.id);
            }
        }
    }
    return origin;
}

std::uint64_t tokens_ahead_ms(CommonOptions::Operator& with) {
    std::vector<std::string> addresses;
    addresses.reserve(with.ring.nodes.size());
    for (const NodeInfo& node : with.ring.nodes) {
        addresses.push_back(node.client_address);
    }
    double ahead_ms = 0;
    for (auto& stats : with.admin.all_stats_at(addresses)) {
        ahead_ms = std::max(ahead_ms, stats ? (*stats)["registers.ahead_ms"] : 0);
    }
    return static_cast<std::uint64_t>(ahead_ms);
}

}  // namespace dynamo::cli
