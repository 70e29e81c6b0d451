#include "libdynamo/plan/move_sizes.h"

#include <algorithm>
#include <map>

namespace dynamo {

MoveSizes ask_move_sizes(Admin& admin, const RingView& before, const Plan& plan,
                         const std::vector<std::string>& silent) {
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
            const std::string& id = plan.after.nodes[owner].id;
            const auto is_same = [&](unsigned old) { return before.nodes[old].id == id; };
            if (std::ranges::none_of(before.owners[partition], is_same)) {
                gained[id] +=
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
