#include "libdynamo/stop/absence.h"

#include <algorithm>

#include "libdynamo/text/phrases.h"

namespace dynamo {
namespace {

/// Returns why a member's copies cannot be used; empty if they can.
std::string fault_of(const MemberReport& member) {
    const std::string& name = member.node.name;
    if (!member.answers() || !member.work.error.empty()) {
        return name + " does not answer";
    }
    if (member.status->drained) {
        return name + " is drained as well";
    }
    if (member.status->writes_refused) {
        return name + " refuses writes";
    }
    return member.work.rebuilding > 0 ? name + " rebuilds lost copies" : "";
}

std::string group_text(const ClusterHealth& survey, const std::set<unsigned>& members) {
    std::vector<std::string> names;
    names.reserve(members.size());
    for (const unsigned member : members) {
        names.push_back(survey.members[member].node.name);
    }
    return join_texts(names, " and ");
}

}  // namespace

std::vector<CopiesLeft> copies_left(const ClusterHealth& survey,
                                    const std::set<unsigned>& members) {
    std::vector<CopiesLeft> all;
    for (const std::vector<unsigned>& owners : survey.ring.owners) {
        CopiesLeft& left = all.emplace_back(owners.size());
        for (const unsigned owner : owners) {
            const MemberReport& member = survey.members[owner];
            if (members.contains(owner)) {
                left.loses_one = true;
            } else if (member.answers() && member.work.error.empty() &&
                       member.work.rebuilding == 0) {
                ++left.whole;
            }
        }
    }
    return all;
}

Absence absence_of(const ClusterHealth& survey, const std::set<unsigned>& members) {
    const RingView& ring = survey.ring;
    Absence absence{0, ring.copies, {}};
    unsigned few = 0;
    std::set<std::string> faults;
    for (const auto& owners : ring.owners) {
        std::size_t left = owners.size();
        std::set<std::string> away;
        bool loses = false;
        for (const unsigned owner : owners) {
            std::string fault = fault_of(survey.members[owner]);
            if (members.contains(owner)) {
                loses = true;
                --left;
            } else if (!fault.empty()) {
                away.insert(std::move(fault));
                --left;
            }
        }
        if (!loses) {
            continue;
        }
        ++absence.partitions;
        absence.copies = std::min(absence.copies, static_cast<unsigned>(left));
        if (left <
            std::min<std::size_t>(std::max(ring.read_quorum, ring.write_quorum), owners.size())) {
            ++few;
            faults.merge(away);
        }
    }
    const std::string names = group_text(survey, members);
    if (few > 0) {
        absence.felt = concat("without ", names, ", ", few,
                              " partitions have too few reachable copies for R=", ring.read_quorum,
                              " W=", ring.write_quorum, faults.empty() ? "" : ": ",
                              join_texts({faults.begin(), faults.end()}, ", "));
    } else if (survey.moving > 0) {
        absence.felt = concat("a change of the ring is under way and may need ", names);
    }
    return absence;
}

std::vector<std::string> stop_obstacles(const ClusterHealth& survey,
                                        const std::set<unsigned>& members) {
    if (!survey.only_seed.empty()) {
        return {"the state of the other members cannot be seen from here"};
    }
    std::vector<std::string> obstacles;
    if (survey.open_vote > 0 || survey.ring.number < survey.newest_ring) {
        obstacles.emplace_back("a change of the ring is being committed");
    }
    const auto without_majority = std::ranges::count_if(
        copies_left(survey, members),
        [](const CopiesLeft& left) { return left.loses_one && left.whole <= left.owners / 2; });
    if (const Absence absence = absence_of(survey, members); !absence.felt.empty()) {
        obstacles.push_back(absence.felt);
    } else if (without_majority > 0) {
        obstacles.push_back(concat("without ", group_text(survey, members),
                                   ", locks and consistent keys fail in ", without_majority,
                                   " partitions"));
    }
    return obstacles;
}

}  // namespace dynamo
