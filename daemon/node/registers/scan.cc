#include "daemon/node/registers/scan.h"

#include <algorithm>
#include <utility>

#include "daemon/node/local/record.h"
#include "daemon/node/registers/voter.h"

namespace dynamo {
namespace {

constexpr std::size_t max_scanned_bytes = 256U << 10;
/// What the scan of an empty partition counts as.
constexpr std::size_t seek_bytes = 4096;

}  // namespace

void RegisterScan::step(const Visit& visit) {
    if (runtime_.fence.unsure() || runtime_.routes.partitions() == 0) return;
    if (std::exchange(are_all_due_, false))
        for (const std::uint16_t partition : runtime_.routes.served_by(runtime_.self()))
            if (runtime_.shard_of(partition) == runtime_.shard) add(partition);
    std::size_t bytes = 0;
    while (bytes < max_scanned_bytes && (row_ || begin_partition())) {
        auto page =
            voter_.read_page(partition_, {row_.value_or(""), {}}, max_scanned_bytes - bytes);
        if (!page) return;
        for (const wire::RegisterRow& row : page->rows)
            visit(row.row.substr(position_bytes), row.value);
        bytes += seek_bytes + page->bytes;
        row_.reset();
        if (!page->next.empty()) row_ = std::move(page->next);
    }
}

/// A new owner gets registers and records separately, so until then they differ.
bool RegisterScan::has_records(std::uint16_t partition) const {
    const auto& lists = runtime_.routes.lists(partition);
    return lists.empty() || std::ranges::count(lists.front().owners, runtime_.self()) > 0;
}

/// In turns, because a busy partition may be added again and again.
bool RegisterScan::begin_partition() {
    const auto is_ready = [&](std::uint16_t partition) { return has_records(partition); };
    auto next = std::find_if(due_.upper_bound(partition_), due_.end(), is_ready);
    if (next == due_.end()) next = std::ranges::find_if(due_, is_ready);
    if (next == due_.end()) return false;
    partition_ = *next;
    due_.erase(next);
    row_.emplace();
    return true;
}

}  // namespace dynamo
