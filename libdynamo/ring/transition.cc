#include "libdynamo/ring/transition.h"

#include <algorithm>

#include "libdynamo/ring/partition_set.h"

namespace dynamo {
namespace {

std::size_t write_quorum_of(const OwnerList& list) {
    return std::min<std::size_t>(list.replication.write_quorum, list.owners.size());
}

std::size_t lost_among(const std::vector<NodeId>& nodes, const Epoch& epoch) {
    return static_cast<std::size_t>(std::ranges::count_if(
        nodes, [&](const NodeId& node) { return std::ranges::binary_search(epoch.lost, node); }));
}

OwnerList list_in(const RingState& state, const Epoch& epoch, std::uint16_t partition) {
    return {epoch.version[partition], owners_in(epoch, partition),
            replication_of(state.settings, epoch)};
}

/// Returns whether the lists before this one have ended.
bool has_ended_others(const RingState& state, const OwnerList& list, std::uint16_t partition) {
    const auto complete = std::ranges::count_if(list.owners, [&](const NodeId& owner) {
        return is_synced(state, list.version, owner, partition);
    });
    const std::size_t needed = write_quorum_of(list);
    return static_cast<std::size_t>(complete) >= needed;
}

}  // namespace

std::vector<OwnerList> live_lists(const RingState& state, std::uint16_t partition) {
    std::vector<OwnerList> lists;
    // From the head back, skipping epochs that did not change the list.
    for (auto epoch = state.epochs.rbegin(); epoch != state.epochs.rend(); ++epoch) {
        const std::uint64_t version = epoch->version[partition];
        if (!lists.empty() && lists.back().version == version) continue;
        lists.push_back(list_in(state, *epoch, partition));
        if (has_ended_others(state, lists.back(), partition)) break;
    }
    std::ranges::reverse(lists);
    return lists;
}

std::vector<NodeId> complete_owners(const RingState& state, std::uint16_t partition) {
    const auto lists = live_lists(state, partition);
    std::vector<NodeId> complete = lists.front().owners;
    for (const OwnerList& list : lists)
        for (const NodeId& owner : list.owners)
            if (is_synced(state, list.version, owner, partition) &&
                std::ranges::count(complete, owner) == 0)
                complete.push_back(owner);
    return complete;
}

bool is_moving(const RingState& state) {
    const Epoch& head = state.head();
    const std::uint64_t first = state.epochs.front().number;
    for (std::uint16_t p = 0; p < head.partitions; ++p) {
        if (head.version[p] <= first) continue;
        if (!has_ended_others(state, list_in(state, head, p), p)) return true;
    }
    return false;
}

std::vector<std::uint16_t> short_partitions(const RingState& state, const Epoch& next) {
    const std::size_t quorum = replication_of(state.settings, next).write_quorum;
    std::vector<std::uint16_t> few;
    for (std::uint16_t p = 0; p < next.partitions; ++p) {
        const auto lists = live_lists(state, p);
        const std::size_t had = lists.back().owners.size();
        bool is_short = owners_in(next, p).size() < std::min(quorum, had);
        for (const OwnerList& list : lists) {
            // Losses that an earlier ring declared were accepted then.
            const std::size_t lost = lost_among(list.owners, next);
            is_short = is_short || (lost > lost_among(list.owners, state.head()) &&
                                    list.owners.size() - lost < write_quorum_of(list));
        }
        if (is_short) few.push_back(p);
    }
    return few;
}

Bytes Casualties::as_set(std::uint16_t partitions) const {
    Bytes set;
    for (const auto* some : {&without_copy, &without_writes, &without_hints, &without_majority})
        for (const std::uint16_t partition : *some) {
            set.resize(set_bytes(partitions), '\0');
            put_in(set, partition);
        }
    return set;
}

Casualties casualties(const RingState& state, const Epoch& next) {
    const auto parent = std::ranges::find(state.epochs, next.number - 1, &Epoch::number);
    Casualties found;
    if (parent == state.epochs.end() || parent->lost == next.lost) return found;
    // Nodes that are forced out may be a side of a partition that has taken writes for all keys.
    const std::size_t gone =
        next.forced == parent->forced ? 0 : next.lost.size() - parent->lost.size();
    for (std::uint16_t p = 0; p < next.partitions; ++p) {
        auto lists = live_lists(state, p);
        std::erase_if(lists, [&](const OwnerList& list) { return list.version >= next.number; });
        const auto in_any = [&](const auto& is_enough) {
            return std::ranges::any_of(lists, [&](const OwnerList& list) {
                return is_enough(list, lost_among(list.owners, next));
            });
        };
        if (!in_any([&](const OwnerList& list, std::size_t lost) {
                return gone > 0 || lost > lost_among(list.owners, *parent);
            }))
            continue;
        // The owners of later lists may still be copying.
        if (lost_among(lists.front().owners, next) == lists.front().owners.size())
            found.without_copy.push_back(p);
        else if (in_any([](const OwnerList& list, std::size_t lost) {
                     return lost >= write_quorum_of(list);
                 }))
            found.without_writes.push_back(p);
        else if (in_any([&](const OwnerList& list, std::size_t) {
                     return gone >= write_quorum_of(list);
                 }))
            found.without_hints.push_back(p);
        if (in_any([](const OwnerList& list, std::size_t lost) {
                return lost > list.owners.size() / 2;
            }))
            found.without_majority.push_back(p);
    }
    return found;
}

std::size_t transfer_quorum(const OwnerList& list) {
    return owners_that_meet(std::min(list.replication.read_quorum, list.replication.write_quorum),
                            list.owners.size());
}

bool note_synced(RingState& state, const NodeId& node, std::uint16_t partition) {
    const std::uint64_t version = state.head().version[partition];
    if (is_synced(state, version, node, partition)) return false;
    Bytes& partitions = state.synced[version][node];
    partitions.resize(set_bytes(state.head().partitions), '\0');
    put_in(partitions, partition);
    return true;
}

void forget_rings(RingState& state, std::size_t kept) {
    const std::uint64_t last = state.head().number;
    std::uint64_t first = last > kept ? last - kept + 1 : 1;
    if (first <= state.epochs.front().number) return;
    for (std::uint16_t p = 0; p < state.head().partitions; ++p)
        if (const auto lists = live_lists(state, p); lists.size() > 1)
            first = std::min(first, lists[1].version - 1);
    std::map<NodeId, std::uint64_t> named;
    for (const Epoch& epoch : state.epochs)
        for (const Member& member : epoch.members) named[member.id] = epoch.number;
    for (const auto& [node, number] : named)
        if (number != last && !is_released(state, node) &&
            !std::ranges::binary_search(state.head().lost, node))
            first = std::min(first, number);
    forget_rings_before(state, first);
}

void forget_rings_before(RingState& state, std::uint64_t first) {
    std::erase_if(state.epochs, [&](const Epoch& epoch) { return epoch.number < first; });
    std::erase_if(state.synced,
                  [&](const auto& noted) { return noted.first <= state.epochs.front().number; });
}

bool is_released(const RingState& state, const NodeId& node) {
    const auto noted = state.released.find(node);
    if (noted == state.released.end()) return false;
    return std::ranges::none_of(state.epochs, [&](const Epoch& epoch) {
        return epoch.number > noted->second &&
               std::ranges::binary_search(epoch.members, node, {}, &Member::id);
    });
}

bool is_synced(const RingState& state, std::uint64_t version, const NodeId& node,
               std::uint16_t partition) {
    const auto nodes = state.synced.find(version);
    if (nodes == state.synced.end()) return false;
    const auto partitions = nodes->second.find(node);
    return partitions != nodes->second.end() && is_in(partitions->second, partition);
}

}  // namespace dynamo
