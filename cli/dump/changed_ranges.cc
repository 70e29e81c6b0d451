#include "cli/dump/changed_ranges.h"

#include <algorithm>

namespace dynamo::cli {

std::vector<TreeRange> ranges_at(unsigned level) {
    std::vector<TreeRange> ranges(std::size_t{1} << level, {level, 0});
    for (std::uint32_t node = 0; node < ranges.size(); ++node) {
        ranges[node].node = node;
    }
    return ranges;
}

std::vector<TreeRange> ChangedRanges::all(const PartitionTree& dumped) {
    constexpr unsigned levels_per_part = 6;
    return ranges_at(dumped.depth - std::min(dumped.depth, levels_per_part));
}

std::vector<TreeRange> ChangedRanges::find(const PartitionTree& dumped) {
    if (std::ranges::count(ring_.moving, dumped.partition, &MovingPartition::partition) > 0) {
        return all(dumped);
    }
    const std::vector<unsigned>& owners = ring_.owners[dumped.partition];
    const std::size_t needed =
        owners.size() - std::min<std::size_t>(ring_.write_quorum, owners.size()) + 1;
    std::vector<PartitionTree> told;
    unsigned level = dumped.depth;
    for (std::size_t at = 0; at < owners.size() && told.size() < needed; ++at) {
        const std::string& address = ring_.nodes[owners[at]].client_address;
        if (silent_.contains(address)) {
            continue;
        }
        auto different = TreeReader(admin_, address, ring_.partitions).different(dumped, false);
        if (different) {
            level = different->leaves.empty() ? level : std::min(level, different->depth);
            told.push_back(std::move(*different));
        } else if (different.error().code == Code::timed_out ||
                   different.error().code == Code::unreachable) {
            silent_.insert(address);
        }
    }
    std::set<std::uint32_t> nodes;
    for (const PartitionTree& tree : told) {
        for (const PartitionTree::Leaf& leaf : tree.leaves) {
            nodes.insert(leaf.place >> (tree.depth - level));
        }
    }
    // A listing of one leaf costs about as much as that of four in a row.
    if (told.size() < needed || nodes.size() > (std::size_t{1} << level) / 4) {
        return all(dumped);
    }
    std::vector<TreeRange> ranges;
    ranges.reserve(nodes.size());
    for (const std::uint32_t node : nodes) {
        ranges.push_back({level, node});
    }
    return ranges;
}

}  // namespace dynamo::cli
