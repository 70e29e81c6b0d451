#include "cli/dump/origin.h"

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

}  // namespace dynamo::cli
