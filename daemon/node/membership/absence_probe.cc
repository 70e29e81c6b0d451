#include "daemon/node/membership/absence_probe.h"

#include <algorithm>

namespace dynamo {

std::optional<NodeId> AbsenceProbe::look(const std::vector<NodeId>& nodes) {
    const Instant now = runtime_.now.instant;
    const Duration wait = runtime_.options.asks_again_after();
    if (nodes != nodes_ || now - last_look_ > 2 * wait) first_look_ = now;
    nodes_ = nodes;
    last_look_ = now;
    for (const NodeId& node : nodes) runtime_.send(node, wire::Ping{runtime_.next_id()});
    const auto heard = std::ranges::find_if(nodes, [&](const NodeId& node) {
        const Duration silence(detector_.silence_us(node));
        return node == runtime_.self() || (silence >= Duration(0) && silence < now - first_look_);
    });
    if (heard != nodes.end()) {
        nodes_.clear();
        return *heard;
    }
    return now - first_look_ >= wait ? std::optional(NodeId{}) : std::nullopt;
}

}  // namespace dynamo
