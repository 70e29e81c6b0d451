// Finds a node that tells which partitions are lost.
#include "dynamo/admin.h"

namespace dynamo {
namespace {

Result<std::vector<PartitionLoss>> lost_partitions_at(Admin& admin, const std::string& address) {
    auto report = admin.losses_at(address);
    if (report) return std::move(report->partitions);
    // An older daemon keeps no table of losses.
    if (report.error().code == Code::unknown_op) return {};
    // A client that is limited to some keys may only count the losses.
    if (report.error().code == Code::not_permitted)
        if (auto stats = admin.stats_at(address); stats && (*stats)["partitions.lost"] == 0)
            return {};
    return std::unexpected(report.error());
}

}  // namespace

Result<std::vector<PartitionLoss>> Admin::losses() {
    const auto seed = hello();
    if (!seed) return std::unexpected(seed.error());
    auto found = lost_partitions_at(*this, seed->node.client_address);
    // That daemon may be no member yet, or be reached only through a forwarded port.
    for (const std::string& address : options().seeds)
        if (!found && address != seed->node.client_address)
            if (auto other = lost_partitions_at(*this, address)) return other;
    return found;
}

}  // namespace dynamo
