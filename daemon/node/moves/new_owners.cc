#include "daemon/node/moves/new_owners.h"

#include <algorithm>
#include <utility>

#include "libdynamo/ring/partition_set.h"

namespace dynamo {
namespace {

/// A joining owner that is not heard for this long is down; one that only answers late is still
/// copying.
constexpr Duration is_down_after = std::chrono::seconds(10);

}  // namespace

bool was_owner(const Routes& routes, const NodeId& node, std::uint16_t partition) {
    const auto& lists = routes.lists(partition);
    return lists.size() > 1 &&
           std::ranges::find(lists.front().owners, node) != lists.front().owners.end();
}

bool NewOwners::is_down(const NodeId& node) const {
    if (failure_detector_.healthy(node)) return false;
    const std::int64_t silence = failure_detector_.silence_us(node);
    return silence < 0 || Duration(silence) >= is_down_after;
}

std::vector<NodeId> NewOwners::without_note(std::uint16_t partition) const {
    const Routes& routes = runtime_.routes;
    std::vector<NodeId> nodes;
    for (const NodeId& owner : routes.owners(partition))
        if (!was_owner(routes, owner, partition)) nodes.push_back(owner);
    // Then the notes of new owners alone end nothing before the last one.
    const bool is_new = !was_owner(routes, runtime_.self(), partition);
    if (is_new && nodes.size() <= routes.replication().write_quorum) return {};
    std::erase_if(nodes, [&](const NodeId& node) {
        return node == runtime_.self() || routes.is_synced(node, partition) ||
               (is_new && runtime_.lacks(node, wire::Stores::targets));
    });
    return nodes;
}

bool NewOwners::are_awaited(std::uint16_t partition) const {
    return std::ranges::any_of(without_note(partition), [&](const NodeId& node) {
        const auto told = copies_.find(node);
        const bool has_copy = told != copies_.end() && is_in(told->second, partition) &&
                              !was_owner(runtime_.routes, runtime_.self(), partition);
        return !has_copy && !is_down(node);
    });
}

void NewOwners::tell(const std::vector<std::uint16_t>& copied) {
    std::map<NodeId, Bytes> sets;
    for (const std::uint16_t partition : copied) {
        if (was_owner(runtime_.routes, runtime_.self(), partition)) continue;
        for (const NodeId& node : without_note(partition)) {
            sets[node].resize(set_bytes(runtime_.routes.partitions()), '\0');
            put_in(sets[node], partition);
        }
    }
    for (auto& [node, partitions] : sets) {
        // One that was not heard yet may be of an older release.
        if (runtime_.knows(node, wire::Stores::targets))
            runtime_.send(node, wire::CopiesMade{std::move(partitions)});
    }
}

bool NewOwners::on(const NodeId& from, const wire::CopiesMade& message) {
    if (!runtime_.routes.is_member(from) ||
        message.partitions.size() != set_bytes(runtime_.routes.partitions()))
        return false;
    return std::exchange(copies_[from], message.partitions) != message.partitions;
}

}  // namespace dynamo
