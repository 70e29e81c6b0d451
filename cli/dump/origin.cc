#include "cli/dump/origin.h"

namespace dynamo::cli {

DumpOrigin origin_of(Client& client, CommonOptions::Operator& with, const std::string& prefix,
                     unsigned r) {
    DumpOrigin origin;
    // A listing hides keys without a word. Only a client that may read all of them gets the first.
    const auto first = client.state(prefix.empty() ? std::string(1, '\0') : prefix, 1);
    origin.is_limited = !first && first.error().code == Code::not_permitted;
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

}  // namespace dynamo::cli
