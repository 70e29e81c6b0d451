#include "libdynamo/stop/wipe.h"

#include <algorithm>

#include "libdynamo/loss/rule.h"
#include "libdynamo/text/phrases.h"
#include "libdynamo/text/utf8.h"

namespace dynamo {
namespace {

/// The members and the leaving nodes, by whether their data can be counted on after the wipe.
struct DataHolders {
    std::set<std::string> whole;  ///< ids
    std::vector<const MemberReport*> gone;
};

DataHolders holders_after_wipe(const ClusterHealth& survey, const std::set<unsigned>& members) {
    DataHolders holders;
    const auto add = [&holders](const MemberReport& node, bool is_wiped) {
        if (is_wiped || !node.answers() || !node.work.error.empty() || node.work.rebuilding > 0) {
            holders.gone.push_back(&node);
        } else {
            holders.whole.insert(node.node.id);
        }
    };
    for (unsigned at = 0; at < survey.members.size(); ++at) {
        add(survey.members[at], members.contains(at));
    }
    for (const MemberReport& former : survey.leaving) {
        add(former, false);
    }
    return holders;
}

/// An owner in an older list may have been removed as lost, and is then no holder at all.
bool has_enough_owners(const QuorumList& list, const DataHolders& holders) {
    const auto whole = static_cast<std::size_t>(std::ranges::count_if(
        list.owners, [&](const std::string& id) { return holders.whole.contains(id); }));
    return covers_writes(whole, list.owners.size(), list.quorums.write_quorum) &&
           covers_registers(whole, list.owners.size());
}

/// Returns the lowest N and W of any list in force, which the nodes go by.
Quorums min_quorums(const ClusterHealth& survey) {
    Quorums min = survey.ring.quorums();
    for (const auto& [partition, lists] : survey.lists) {
        for (const QuorumList& list : lists) {
            min.copies = std::min(min.copies, list.quorums.copies);
            min.write_quorum = std::min(min.write_quorum, list.quorums.write_quorum);
        }
    }
    return min;
}

/// Notes what each node would note when it starts with an empty disk.
bool would_be_lost(const std::vector<QuorumList>& lists, const DataHolders& holders,
                   const Quorums& min) {
    constexpr WallMs now = 1;
    std::set<std::string> owners;
    for (const QuorumList& list : lists) {
        if (!has_enough_owners(list, holders)) {
            return true;
        }
        owners.insert(list.owners.begin(), list.owners.end());
    }
    wire::Loss loss;
    if (has_fallbacks(holders.whole.size() + holders.gone.size(), min.copies) &&
        !std::ranges::includes(holders.whole, owners)) {
        loss = merged_loss(loss, lost_copy(loss, now));
    }
    std::size_t fallback = 0;
    for (const MemberReport* const node : holders.gone) {
        if (owners.contains(node->node.id)) {
            continue;
        }
        if (hint_may_be_only_copy(min.write_quorum)) {
            return true;
        }
        loss = merged_loss(loss, lost_hints(loss, now, fallback++));
    }
    return loss.lost_ms > 0;
}

std::string gone_text(const ClusterHealth& survey, const std::set<unsigned>& members) {
    std::vector<std::string> names;
    for (const MemberReport* const node : holders_after_wipe(survey, members).gone) {
        const bool is_silent = !node->answers() || !node->work.error.empty();
        const char* const rebuilds = node->work.rebuilding > 0 ? " (it rebuilds)" : "";
        names.push_back(node->node.name + (is_silent ? " (it does not answer)" : rebuilds));
    }
    return names.empty() ? "removed nodes" : join_texts(names, ", ");
}

/// Earlier faults count as long as a write may have fewer than W copies because of them.
void add_earlier_faults(Admin& admin, const ClusterHealth& survey,
                        std::vector<std::string>& obstacles) {
    std::vector<std::string> addresses;
    for (const auto* nodes : {&survey.members, &survey.leaving}) {
        for (const MemberReport& node : *nodes) {
            if (node.answers()) {
                addresses.push_back(node.node.client_address);
            }
        }
    }
    double unhealed = 0;
    double lost = survey.lost;
    double damaged = 0;
    for (Result<Admin::Stats>& stats : admin.all_stats_at(addresses)) {
        if (!stats) {
            obstacles.push_back(printable(stats.error().message));
            continue;
        }
        unhealed = std::max(unhealed, (*stats)["partitions.unhealed"]);
        lost = std::max(lost, (*stats)["partitions.lost"]);
        damaged += (*stats)["repairs.in_progress"];
    }
    if (lost > 0) {
        obstacles.push_back(lost_text(static_cast<std::uint64_t>(lost)) + "; see dyn-repair lost");
    }
    if (unhealed > 0) {
        obstacles.push_back(concat(static_cast<std::uint64_t>(unhealed),
                                   " partitions have lost a copy, and are not healed yet"));
    }
    if (damaged > 0) {
        obstacles.push_back(
            concat(static_cast<std::uint64_t>(damaged), " damaged records are not repaired yet"));
    }
}

}  // namespace

unsigned partitions_lost_by_wipe(const ClusterHealth& survey, const std::set<unsigned>& members) {
    const DataHolders holders = holders_after_wipe(survey, members);
    const Quorums min = min_quorums(survey);
    unsigned lost = 0;
    for (unsigned partition = 0; partition < survey.ring.owners.size(); ++partition) {
        lost += would_be_lost(survey.lists_of(partition), holders, min) ? 1 : 0;
    }
    return lost;
}

std::vector<std::string> wipe_obstacles(Admin& admin, const ClusterHealth& survey,
                                        const std::set<unsigned>& members) {
    std::vector<std::string> obstacles;
    std::size_t voters = 0;
    for (unsigned at = 0; at < survey.members.size(); ++at) {
        const MemberReport& member = survey.members[at];
        if (!member.answers()) {
            continue;
        }
        if (!members.contains(at)) {
            ++voters;
        } else if (const std::uint64_t hints = member.status->hints_held; hints > 0) {
            obstacles.push_back(concat(member.node.name, " holds ", hints, " hints"));
        }
    }
    if (const unsigned lost = partitions_lost_by_wipe(survey, members); lost > 0) {
        obstacles.push_back(concat(count_text(lost, "partition"),
                                   " would count as lost without the data of ",
                                   gone_text(survey, members)));
    }
    if (voters <= survey.members.size() / 2) {
        obstacles.emplace_back("no majority would be left to change the ring");
    }
    add_earlier_faults(admin, survey, obstacles);
    return obstacles;
}

}  // namespace dynamo
