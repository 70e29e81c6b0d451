// Asks a cluster for all that a report shows.
#include <algorithm>

#include "cli/common/report/report.h"
#include "libdynamo/os/cluster_clock.h"

namespace dynamo::cli {
namespace {

std::vector<unsigned> every_nth(const RingView& ring, unsigned step) {
    std::vector<unsigned> partitions;
    for (unsigned partition = 0; partition < ring.partitions; partition += step) {
        partitions.push_back(partition);
    }
    return partitions;
}

/// Counting reads up to a thousand keys of each copy, which is too much work for a busy cluster
/// with many partitions. Keys are spread evenly, so the rest is estimated from a few partitions.
std::optional<KeyCount> count_keys(Admin& admin, const RingView& ring) {
    constexpr unsigned sample = 16;
    constexpr std::uint64_t few = 20'000;
    const auto some = every_nth(ring, std::max(ring.partitions / sample, 1U));
    auto count = admin.count_keys(some);
    if (count && some.size() < ring.partitions) {
        count->keys = count->keys * ring.partitions / some.size();
        count->exact = false;
        if (count->keys < few) {
            count = admin.count_keys(every_nth(ring, 1));
        }
    }
    return count && count->unheld == 0 ? std::optional(*count) : std::nullopt;
}

}  // namespace

Result<Report> ask_report(Admin& admin) {
    auto health = admin.health();
    if (!health) {
        return std::unexpected(health.error());
    }

    Report report;
    report.wall_ms = cluster_now_ms();
    report.transfers = transfers_of(admin, *health);
    report.keys = count_keys(admin, health->ring);
    report.health = std::move(*health);
    return report;
}

}  // namespace dynamo::cli
