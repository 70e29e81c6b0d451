#include "cli/common/bulk/losses.h"

#include <utility>

namespace dynamo::cli {

Error lost_keys_error() {
    return {Code::lost,
            "keys may be missing, because data was lost on too many nodes; see dyn-repair lost"};
}

Error few_owners_error() {
    return {Code::too_few_nodes,
            "only some owners answered, so writes and deletes that the others alone had are "
            "missing; repeat this when more nodes are up"};
}

int report_lost_keys(const Reporter& reporter, int exit) {
    reporter.error(lost_keys_error());
    return exit == exits::done || exit == exits::no ? exits::partial : exit;
}

std::vector<PartitionLoss> known_losses(Admin& admin) {
    const auto hello = admin.hello();
    if (!hello) {
        return {};
    }
    auto report = admin.losses_at(hello->node.client_address);
    return report ? std::move(report->partitions) : std::vector<PartitionLoss>();
}

}  // namespace dynamo::cli
