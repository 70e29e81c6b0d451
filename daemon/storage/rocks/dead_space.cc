#include "daemon/storage/rocks/dead_space.h"

#include <algorithm>
#include <set>

#include "daemon/storage/rocks/files/sorted_table.h"
#include "libdynamo/base/check.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/base/random.h"

namespace dynamo::rocks {
namespace {

constexpr std::uint64_t max_samples = 32;
constexpr std::uint64_t min_bytes_per_sample = 32U << 10;

/// Returns the update that has about this byte of the file; none if that is no row.
std::optional<Update> row_at(SortedTable& file, BlockPlace block, std::uint64_t offset) {
    DYN_CHECK(offset >= block.offset);
    std::map<std::uint64_t, Update> by_end;
    std::uint64_t bytes = 0;
    const auto add = [&](const Update& update) {
        bytes += update.key.size() + update.value.size();
        by_end[bytes] = update;
    };
    if (!file.read(block, add)) return std::nullopt;
    const auto found = by_end.upper_bound(bytes * (offset - block.offset) / block.bytes);
    if (found == by_end.end() || found->second.kind != Update::Kind::put) return std::nullopt;
    return std::move(found->second);
}

}  // namespace

void DeadSpace::begin_pass() {
    for (auto& [number, estimate] : estimates_) estimate.is_due = true;
}

bool DeadSpace::look(std::span<const LiveFile> files, std::chrono::milliseconds max_time) {
    const auto deadline = std::chrono::steady_clock::now() + max_time;
    std::set<std::uint64_t> numbers;
    for (const LiveFile& file : files) numbers.insert(file.file_number);
    std::erase_if(estimates_, [&](const auto& entry) { return !numbers.contains(entry.first); });
    // The last level first: it has the most, and its files live longest.
    for (std::size_t left = files.size(); left > 0; --left) {
        const LiveFile& file = files[left - 1];
        if (!estimates_.contains(file.file_number))
            estimates_[file.file_number] = take_samples(file);
        Estimate& estimate = estimates_[file.file_number];
        if (!estimate.is_due) continue;
        estimate.is_due = false;
        const std::size_t died =
            std::erase_if(estimate.live, [this](const Sample& one) { return is_dead(one); });
        estimate.dead_bytes += died * estimate.bytes_per_sample;
        DYN_CHECK(estimate.dead_bytes <= file.size);
        if (std::chrono::steady_clock::now() >= deadline) return left == 1;
    }
    return true;
}

DeadSpace::Estimate DeadSpace::take_samples(const LiveFile& file) {
    const std::uint64_t count = std::min(max_samples, file.size / min_bytes_per_sample);
    if (count == 0) return {};
    StoreDirectory directory(file.directory);
    SortedTable table(directory, file.file_number);
    const auto blocks = table.data_blocks().value_or(std::vector<BlockPlace>{});
    if (blocks.empty()) return {};
    const std::uint64_t stride = (blocks.back().offset + blocks.back().bytes) / count;
    Estimate estimate{.bytes_per_sample = file.size / count};
    // Equal distances could meet a pattern in the rows.
    Random random(file.file_number);
    for (std::uint64_t index = 0; index < count; ++index) {
        const std::uint64_t offset = index * stride + random.below(stride + 1);
        const auto behind = std::ranges::upper_bound(blocks, offset, {}, &BlockPlace::offset);
        if (behind == blocks.begin()) continue;
        const auto row = row_at(table, *std::prev(behind), offset);
        if (!row) continue;
        estimate.live.push_back({row->key, checksum(row->value)});
        max_row_bytes_ = std::max(max_row_bytes_, row->key.size() + row->value.size());
    }
    return estimate;
}

bool DeadSpace::is_dead(const Sample& sample) const {
    rocksdb::ReadOptions how;
    how.fill_cache = false;
    Bytes value;
    const rocksdb::Status status = database_.Get(how, sample.key, &value);
    return status.IsNotFound() || (status.ok() && checksum(value) != sample.value_checksum);
}

std::uint64_t DeadSpace::dead_bytes(const LiveFile& file) const {
    const auto found = estimates_.find(file.file_number);
    return found == estimates_.end() ? 0 : found->second.dead_bytes;
}

void DeadSpace::reset(const LiveFile& file) {
    if (const auto found = estimates_.find(file.file_number); found != estimates_.end())
        found->second.dead_bytes = 0;
}

}  // namespace dynamo::rocks
