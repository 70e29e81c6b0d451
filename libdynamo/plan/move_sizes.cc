#include "libdynamo/plan/move_sizes.h"

#include <algorithm>
#include <map>

namespace dynamo {

namespace {

/// Returns whether the node has a complete copy.
bool has_copy(const RingView& ring, const QuorumLists& lists, unsigned partition,
              const NodeInfo& node) {
    const auto moving =
        std::ranges::lower_bound(ring.moving, partition, {}, &MovingPartition::partition);
    if (moving != ring.moving.end() && lists.contains(partition)) {
        return std::ranges::count(lists.at(partition).front().owners, node.id) > 0 ||
               std::ranges::count(moving->complete, node.name) > 0;
    }
    return std::ranges::any_of(ring.owners[partition],
                               [&](unsigned owner) { return ring.nodes[owner].id == node.id; });
}

}  // namespace

MoveSizes ask_move_sizes(Admin& admin, const RingView& before, const QuorumLists& lists,
                         const Plan& plan, const std::vector<std::string>& silent) {
    if (plan.moves == 0) {
        return {PartitionSize{}, {}};
    }
    const auto sizes = admin.partition_sizes(before, silent);
    MoveSizes moved{average_size(sizes), {}};
    if (!moved.average) {
        // Nodes of older releases count nothing.
        if (const auto sampled = admin.partition_size(silent)) {
            moved.average = *sampled;
        }
        return moved;
    }
    if (moved.average->bytes == 0 || sizes.size() != plan.after.owners.size()) {
        return moved;
    }
    std::map<std::string, double> gained;  // by the node's id
    for (std::size_t partition = 0; partition < sizes.size(); ++partition) {
        for (const unsigned owner : plan.after.owners[partition]) {
            const NodeInfo& node = plan.after.nodes[owner];
            if (!has_copy(before, lists, static_cast<unsigned>(partition), node)) {
                gained[node.id] +=
                    sizes[partition].value_or(*moved.average).bytes / moved.average->bytes;
            }
        }
    }
    for (const Plan::Row& row : plan.rows) {
        moved.gains.push_back(gained[row.node.id]);
    }
    return moved;
}

}  // namespace dynamo
