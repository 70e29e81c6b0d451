#include "cli/common/bulk/losses.h"

#include <algorithm>

#include "cli/common/kv/key_scope.h"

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

int report_unknown_losses(const Reporter& reporter, Error error) {
    error.message = "cannot tell whether data is lost: " + error.message;
    reporter.error(error, {}, "see dyn-repair lost");
    return exits::partial;
}

int check_losses(const CommonOptions& common, int exit, const std::set<unsigned>& partitions) {
    auto admin = common.open_admin();
    const auto losses = admin ? admin->losses() : std::unexpected(admin.error());
    if (!losses) {
        return report_unknown_losses(common.reporter(), losses.error());
    }
    const bool is_lost = std::ranges::any_of(*losses, [&](const PartitionLoss& loss) {
        return KeyScope::is_selected(partitions, loss.partition);
    });
    return is_lost ? report_lost_keys(common.reporter(), exit) : exit;
}

}  // namespace dynamo::cli
