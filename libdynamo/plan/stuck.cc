#include "libdynamo/plan/stuck.h"

#include <algorithm>
#include <set>

namespace dynamo {

void find_stuck(const ClusterHealth& before, const Plan& plan, PlanEstimate& costs) {
    const RingView& ring = before.ring;
    // Lost nodes are not waited for.
    std::set<std::string> lost;
    for (const StagedChange& change : ring.staged) {
        if (change.kind == "lost") {
            lost.insert(change.node.id);
        }
    }
    std::set<std::string> away;
    for (const MemberReport& member : before.members) {
        if (!member.lives() && !lost.contains(member.node.id)) {
            away.insert(member.node.id);
        }
    }
    // A simulated plan may be for a cluster with another number of partitions.
    if (away.empty() || plan.after.owners.size() != ring.partitions) {
        return;
    }
    std::set<std::string> names;
    for (unsigned p = 0; p < ring.partitions; ++p) {
        const auto ids_of = [&](const RingView& view) {
            std::set<std::string> ids;
            for (const unsigned owner : view.owners[p]) {
                ids.insert(view.nodes[owner].id);
            }
            return ids;
        };
        const auto had = ids_of(ring);
        const auto will = ids_of(plan.after);
        if (had == will && ring.quorums() == plan.after.quorums()) {
            continue;
        }
        // A partition can move if enough old owners to copy from and W of its new owners are up.
        const std::size_t sources = ring.sources(p);
        const auto there = [&](const std::set<std::string>& ids) {
            return static_cast<std::size_t>(std::ranges::count_if(
                ids, [&](const auto& id) { return !away.contains(id) && !lost.contains(id); }));
        };
        const auto not_lost = static_cast<std::size_t>(
            std::ranges::count_if(had, [&](const auto& id) { return !lost.contains(id); }));
        if (there(had) >= std::min(sources, not_lost) &&
            there(will) >= std::min<std::size_t>(plan.after.write_quorum, will.size())) {
            continue;
        }
        ++costs.stuck;
        for (const auto* ids : {&had, &will}) {
            for (const std::string& id : *ids) {
                if (away.contains(id)) {
                    names.insert(ring.name_by_id(id));
                }
            }
        }
    }
    costs.away.assign(names.begin(), names.end());
}

}  // namespace dynamo
