#include "libdynamo/plan/stuck.h"

#include <algorithm>
#include <set>

namespace dynamo {
namespace {

using Ids = std::set<std::string>;

Ids owner_ids(const RingView& view, unsigned partition) {
    Ids ids;
    for (const unsigned owner : view.owners[partition]) {
        ids.insert(view.nodes[owner].id);
    }
    return ids;
}

/// The nodes that are not lost, after the commit.
struct Holders {
    Ids up;
    Ids away;
};

Holders holders_in(const ClusterHealth& before) {
    Holders holders;
    for (const auto* reports : {&before.members, &before.leaving}) {
        for (const MemberReport& report : *reports) {
            (report.lives() ? holders.up : holders.away).insert(report.node.id);
        }
    }
    for (const StagedChange& change : before.ring.staged) {
        if (change.kind == "lost") {
            holders.up.erase(change.node.id);
            holders.away.erase(change.node.id);
        }
    }
    return holders;
}

std::size_t count_among(const auto& ids, const Ids& among) {
    return static_cast<std::size_t>(
        std::ranges::count_if(ids, [&](const std::string& id) { return among.contains(id); }));
}

/// Consistent keys and locks move only with a majority of each list, whatever R and W are.
bool has_majority(const std::vector<std::string>& owners, const Holders& holders) {
    const std::size_t away = count_among(owners, holders.away);
    return away == 0 || count_among(owners, holders.up) > owners.size() / 2;
}

/// Returns whether enough owners of a list are up to copy from.
bool can_be_copied(const QuorumList& list, const Holders& holders) {
    const std::size_t quorum = std::min(list.quorums.read_quorum, list.quorums.write_quorum);
    return count_among(list.owners, holders.away) == 0 ||
           count_among(list.owners, holders.up) + std::min(quorum, list.owners.size()) >
               list.owners.size();
}

}  // namespace

void find_stuck(const ClusterHealth& before, const Plan& plan, PlanEstimate& costs) {
    const RingView& ring = before.ring;
    const Holders holders = holders_in(before);
    // A simulated plan may be for a cluster with another number of partitions.
    if (holders.away.empty() || plan.after.owners.size() != ring.partitions) {
        return;
    }
    std::set<std::string> names;
    for (unsigned p = 0; p < ring.partitions; ++p) {
        Ids nodes = owner_ids(plan.after, p);
        if (nodes == owner_ids(ring, p) && ring.quorums() == plan.after.quorums()) {
            continue;
        }
        const std::vector<QuorumList> lists = before.lists_of(p);
        const std::size_t needed =
            std::clamp<std::size_t>(plan.after.write_quorum, nodes.size() / 2 + 1, nodes.size());
        const bool has_new_owners = nodes.size() - count_among(nodes, holders.away) >= needed;
        if (has_new_owners && std::ranges::all_of(lists, [&](const QuorumList& list) {
                return can_be_copied(list, holders) && has_majority(list.owners, holders);
            })) {
            continue;
        }
        ++costs.stuck;
        for (const QuorumList& list : lists) {
            nodes.insert(list.owners.begin(), list.owners.end());
        }
        for (const std::string& id : nodes) {
            if (holders.away.contains(id)) {
                names.insert(ring.name_by_id(id));
            }
        }
    }
    costs.away.assign(names.begin(), names.end());
}

}  // namespace dynamo
