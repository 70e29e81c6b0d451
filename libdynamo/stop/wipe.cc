#include "libdynamo/stop/wipe.h"

#include <algorithm>

#include "libdynamo/stop/absence.h"
#include "libdynamo/text/phrases.h"
#include "libdynamo/text/utf8.h"

namespace dynamo {
namespace {

/// After a rebuild or lost hints, a write may have fewer than W copies until the owners are equal.
void add_unhealed(Admin& admin, const ClusterHealth& survey, std::vector<std::string>& obstacles) {
    std::vector<std::string> addresses;
    for (const MemberReport& member : survey.members) {
        if (member.answers()) {
            addresses.push_back(member.node.client_address);
        }
    }
    double unhealed = 0;
    for (Result<Admin::Stats>& stats : admin.all_stats_at(addresses)) {
        if (!stats) {
            obstacles.push_back(printable(stats.error().message));
            return;
        }
        unhealed = std::max(unhealed, (*stats)["partitions.unhealed"]);
    }
    if (unhealed > 0) {
        obstacles.push_back(concat(static_cast<std::uint64_t>(unhealed),
                                   " partitions have lost a copy, and are not healed yet"));
    }
}

}  // namespace

std::vector<std::string> wipe_obstacles(Admin& admin, const ClusterHealth& survey,
                                        const std::set<unsigned>& members) {
    std::vector<std::string> obstacles;
    std::size_t voters = 0;
    std::size_t silent = 0;
    for (unsigned at = 0; at < survey.members.size(); ++at) {
        const MemberReport& member = survey.members[at];
        if (!members.contains(at)) {
            voters += member.answers() ? 1 : 0;
        } else if (!member.answers()) {
            ++silent;
        } else if (const std::uint64_t hints = member.status->hints_held; hints > 0) {
            obstacles.push_back(concat(member.node.name, " holds ", hints, " hints"));
        }
    }
    // A hint on a silent node, or what a removed one has not handed over, may be one of W copies.
    const auto at_risk =
        std::ranges::count_if(copies_left(survey, members), [&](const CopiesLeft& left) {
            const std::size_t elsewhere = left.loses_one ? survey.leaving.size() : silent;
            return (left.loses_one || silent > 0) &&
                   left.owners - left.whole + elsewhere >=
                       std::min<std::size_t>(survey.ring.write_quorum, left.owners);
        });
    if (at_risk > 0) {
        obstacles.push_back(concat(
            at_risk, " partitions may have writes that no other node that is up has, with W=",
            survey.ring.write_quorum));
    }
    if (voters <= survey.members.size() / 2) {
        obstacles.emplace_back("no majority would be left to change the ring");
    }
    if (survey.lost > 0) {
        obstacles.push_back(lost_text(survey.lost) + "; see dyn-repair lost");
    }
    add_unhealed(admin, survey, obstacles);
    return obstacles;
}

std::string former_wipe_obstacle(const std::string& name, const StagedChange& removal) {
    if (!removal.without_majority) {
        return {};
    }
    return name +
           " was removed without a majority, and may hold writes that no member has; see "
           "dyn-repair salvage";
}

}  // namespace dynamo
