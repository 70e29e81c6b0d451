#include "libdynamo/transfers/transfers.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>

#include "libdynamo/text/phrases.h"
#include "libdynamo/text/words.h"

namespace dynamo {
namespace {

const MemberReport* report_of(const ClusterHealth& survey, const std::string& name) {
    for (const auto* reports : {&survey.members, &survey.leaving}) {
        const auto found = std::ranges::find(*reports, name,
                                             [](const MemberReport& one) { return one.node.name; });
        if (found != reports->end()) {
            return &*found;
        }
    }
    return nullptr;
}

bool answers(const ClusterHealth& survey, const std::string& name) {
    const MemberReport* const report = report_of(survey, name);
    return report != nullptr && survey.is_up(*report);
}

/// Returns why a node cannot receive data; empty if it can.
std::string why_not(const ClusterHealth& survey, const std::string& name) {
    if (!answers(survey, name)) {
        return name + " does not answer";
    }
    const auto& status = report_of(survey, name)->status;
    return status && status->writes_refused ? "the disk of " + name + " is full" : "";
}

/// Returns that a node's moves are paused; empty if they are not. They then go on very slowly.
std::string pause_of(const ClusterHealth& survey, const std::string& name) {
    constexpr std::uint64_t paused = 1024;
    const MemberReport* const report = report_of(survey, name);
    if (report != nullptr && report->work.move_limit == paused) {
        return "the moves of " + name + " are paused";
    }
    return report != nullptr && report->work.fixed_rate == paused
               ? "the background work of " + name + " is paused"
               : "";
}

/// Returns the names of a list's owners, without those that are lost.
std::vector<std::string> names_in(const ClusterHealth& survey, const QuorumList& list) {
    std::vector<std::string> names;
    for (const std::string& id : list.owners) {
        if (std::string name = survey.ring.name_by_id(id); report_of(survey, name) != nullptr) {
            names.push_back(std::move(name));
        }
    }
    return names;
}

/// Returns the nodes that had the partition before it began to move.
std::vector<std::string> old_owners(const ClusterHealth& survey, const MovingPartition& moving) {
    const auto lists = survey.lists.find(moving.partition);
    return lists == survey.lists.end() ? moving.from : names_in(survey, lists->second.front());
}

/// Returns the silent nodes of an older list that has too few others to copy from.
std::vector<std::string> missing_sources(const ClusterHealth& survey,
                                         const MovingPartition& moving) {
    std::vector<std::vector<std::string>> older;
    if (const auto lists = survey.lists.find(moving.partition); lists != survey.lists.end()) {
        for (const QuorumList& list : lists->second) {
            older.push_back(names_in(survey, list));
        }
        older.pop_back();
    } else {
        older.push_back(moving.from);
    }
    for (std::vector<std::string>& names : older) {
        // Consistent keys and locks need a majority, whatever R and W are.
        const std::size_t needed = std::max<std::size_t>(moving.sources, names.size() / 2 + 1);
        const std::size_t reached =
            std::erase_if(names, [&](const std::string& name) { return answers(survey, name); });
        if (reached < needed && !names.empty()) {
            std::ranges::sort(names, is_named_before);
            return names;
        }
    }
    return {};
}

std::string blocker_of_gain(const ClusterHealth& survey, const std::string& node,
                            const MovingPartition& moving) {
    if (std::string own = why_not(survey, node); !own.empty()) {
        return own;
    }
    const std::vector<std::string> silent = missing_sources(survey, moving);
    return silent.empty() ? "" : concat("waits for ", join_texts(silent, ", "));
}

/// Returns what holds up a node that can copy the partition: a pause at either end, or another new
/// owner without which the partition's move cannot end.
std::string delay_of_gain(const ClusterHealth& survey, const std::string& node,
                          const MovingPartition& moving, const std::vector<std::string>& takers) {
    std::string delay = pause_of(survey, node);
    for (const std::string& source : old_owners(survey, moving)) {
        delay = delay.empty() ? pause_of(survey, source) : delay;
    }
    if (!delay.empty() || takers.size() <= survey.ring.write_quorum) {
        return delay;
    }
    for (const std::string& other : takers) {
        if (const std::string why = why_not(survey, other);
            !why.empty() || !pause_of(survey, other).empty()) {
            return concat("waits for ", other, ": ", why.empty() ? pause_of(survey, other) : why);
        }
    }
    return {};
}

std::string blocker_of_leave(const ClusterHealth& survey, const MemberReport& former) {
    if (!survey.is_up(former)) {
        return former.node.name + " does not answer";
    }
    // Every new owner of its partitions has to confirm, and any member can be one.
    for (const MemberReport& member : survey.members) {
        if (std::string other = why_not(survey, member.node.name);
            !other.empty() && !survey.ring.is_out(member.node.id)) {
            return "may wait: " + other;
        }
    }
    return pause_of(survey, former.node.name);
}

NodeTransfer row_of_leave(const ClusterHealth& survey, const MemberReport& former) {
    NodeTransfer row{.node = former.node.name, .gains = false, .work = former.work};
    row.blocker = blocker_of_leave(survey, former);
    if (former.state == "leaving") {
        // It delivers the partitions that it still serves when the new owners have copied them.
        const auto served =
            std::ranges::count_if(survey.ring.moving, [&](const MovingPartition& moving) {
                return std::ranges::find(moving.from, former.node.name) != moving.from.end();
            });
        row.left = former.work.leaving + static_cast<unsigned>(served);
        row.goes_on = former.work.leaving > 0 || former.work.hints > 0;
    }
    return row;
}

bool is_owner(const RingView& ring, unsigned partition, const std::string& id) {
    return std::ranges::any_of(ring.owners.at(partition),
                               [&](unsigned owner) { return ring.nodes[owner].id == id; });
}

/// Returns the nodes that still need a partition. Its old owners become complete with the new ones,
/// and do not wait for one that is down.
std::vector<std::string> takers_of(const ClusterHealth& survey, const MovingPartition& moving) {
    const std::vector<std::string> had = old_owners(survey, moving);
    std::vector<std::string> come;
    std::ranges::copy_if(moving.waiting, std::back_inserter(come), [&](const std::string& node) {
        return std::ranges::count(had, node) == 0 && answers(survey, node);
    });
    return come.empty() ? moving.waiting : come;
}

}  // namespace

std::vector<NodeTransfer> transfers_of(const ClusterHealth& survey) {
    std::map<std::string, NodeTransfer> gains;
    std::map<std::string, std::set<std::string>> partners;
    for (const MovingPartition& moving : survey.ring.moving) {
        const std::vector<std::string> takers = takers_of(survey, moving);
        const std::vector<std::string> sources = old_owners(survey, moving);
        for (const std::string& node : takers) {
            NodeTransfer& row = gains[node];
            row.left = row.left.value_or(0) + 1;
            partners[node].insert(sources.begin(), sources.end());
            std::string blocker = blocker_of_gain(survey, node, moving);
            row.goes_on = row.goes_on || blocker.empty();
            if (row.blocker.empty()) {
                row.blocker = blocker.empty() ? delay_of_gain(survey, node, moving, takers)
                                              : std::move(blocker);
            }
        }
    }
    std::vector<NodeTransfer> rows;
    for (auto& [node, row] : gains) {
        row.node = node;
        partners[node].erase(node);
        row.partners.assign(partners[node].begin(), partners[node].end());
        std::ranges::sort(row.partners, is_named_before);
        if (const MemberReport* const report = report_of(survey, node)) {
            row.work = report->work;
        }
        rows.push_back(std::move(row));
    }
    std::ranges::sort(rows, is_named_before, &NodeTransfer::node);
    for (const MemberReport& former : survey.leaving) {
        rows.push_back(row_of_leave(survey, former));
    }
    return rows;
}

std::vector<NodeTransfer> transfers_of(Admin& admin, const ClusterHealth& survey) {
    std::vector<NodeTransfer> rows = transfers_of(survey);
    if (const RingEpoch* const change = survey.ring.last_change();
        change != nullptr && !survey.ring.moving.empty()) {
        if (const auto before = admin.ring_version(change->number - 1)) {
            count_done(survey.ring, *before, rows);
        }
    }
    for (NodeTransfer& row : rows) {
        const MemberReport* const report = row.goes_on ? report_of(survey, row.node) : nullptr;
        if (report == nullptr || !survey.only_seed.empty()) {
            continue;
        }
        if (const auto upkeep = admin.upkeep_at(report->node.client_address, false)) {
            row.pace = upkeep->pace;
        }
    }
    return rows;
}

void count_done(const RingView& ring, const RingView& before, std::vector<NodeTransfer>& rows) {
    for (NodeTransfer& row : rows) {
        const auto node = std::ranges::find(ring.nodes, row.node, &NodeInfo::name);
        if (!row.gains || node == ring.nodes.end()) {
            continue;
        }
        std::set<unsigned> given;
        for (unsigned partition = 0; partition < ring.partitions; ++partition) {
            if (is_owner(ring, partition, node->id) && !is_owner(before, partition, node->id)) {
                given.insert(partition);
            }
        }
        for (const MovingPartition& moving : ring.moving) {
            if (std::ranges::find(moving.waiting, row.node) != moving.waiting.end()) {
                given.erase(moving.partition);
            }
        }
        row.done = static_cast<unsigned>(given.size());
    }
}

std::vector<std::string> blockers_of(const std::vector<NodeTransfer>& rows) {
    std::vector<std::string> sentences;
    for (const NodeTransfer& row : rows) {
        if (!row.blocker.empty()) {
            sentences.push_back(concat(row.node, " cannot ", row.gains ? "take over" : "hand over",
                                       ": ", row.blocker));
        } else if (row.pace && row.pace->fixed) {
            sentences.push_back(concat(row.node, " ", row.gains ? "receives" : "sends", " data at ",
                                       pace_text(*row.pace)));
        } else if (row.work.move_limit > 0) {
            sentences.push_back(concat("the moves of ", row.node, " are limited to ",
                                       bytes_text(row.work.move_limit), "/s"));
        }
    }
    return sentences;
}

}  // namespace dynamo
