#include "cli/ring/ok_to_stop.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <set>

#include "cli/common/cluster/pairs.h"
#include "cli/common/tool/connected.h"
#include "cli/ring/absence.h"

namespace dynamo::cli {
namespace {

/// Returns the last committed removal of a node with this name; null if there was none.
const StagedChange* removal_of(const RingView& ring, const std::string& name) {
    const StagedChange* last = nullptr;
    std::set<std::string> ids;  // old removals have no name
    for (const RingEpoch& epoch : ring.history) {
        for (const StagedChange& change : epoch.changes) {
            if (change.node.name == name) {
                ids.insert(change.node.id);
            }
            if (ids.contains(change.node.id) && (change.kind == "leave" || change.kind == "lost")) {
                last = &change;
            }
        }
    }
    return last;
}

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
        obstacles.push_back(
            fmt::format("{} partitions have lost a copy, and are not healed yet", unhealed));
    }
}

}  // namespace

void RingOkToStop::build(App& app) {
    App& verb = app.verb("ok-to-stop",
                         "exit 0 if these nodes may be stopped now, else print why not and exit 1");
    verb.operands({.name = "NODE...",
                   .help = "all nodes that would be stopped at the same time",
                   .least = 1,
                   .most = 1000,
                   .complete = CommonOptions::live_nodes},
                  names_);
    verb.flag({.letter = "",
               .name = "--wipe",
               .help = "also ask whether their data may be deleted without a loss"},
              wipes_);
    verb.action(connected(common_, this, &RingOkToStop::run, &CommonOptions::open_prompt_admin));
}

Result<std::vector<std::string>> RingOkToStop::obstacles(Admin& admin) const {
    const auto survey = admin.health();
    if (!survey) {
        return std::unexpected(survey.error());
    }
    const RingView& ring = survey->ring;
    std::vector<std::string> found;
    std::set<unsigned> members;
    for (const Operand& name : names_) {
        const auto member = std::ranges::find(ring.nodes, name.text, &NodeInfo::name);
        const StagedChange* const removal = removal_of(ring, name.text);
        if (member != ring.nodes.end()) {
            members.insert(static_cast<unsigned>(member - ring.nodes.begin()));
        } else if (std::ranges::count(ring.leaving, name.text, &NodeInfo::name) > 0) {
            found.push_back(name.text + " has not handed over all its data yet");
        } else if (removal == nullptr) {
            return std::unexpected(find_member(ring, name.text).error());
        } else if (wipes_ && removal->without_majority) {
            found.push_back(name.text +
                            " was removed without a majority, and may hold writes that no member "
                            "has; see dyn-repair salvage");
        }
    }
    if (!members.empty()) {
        std::ranges::move(
            wipes_ ? wipe_obstacles(*survey, members) : stop_obstacles(*survey, members),
            std::back_inserter(found));
    }
    if (!members.empty() && wipes_) {
        add_unhealed(admin, *survey, found);
    }
    return found;
}

int RingOkToStop::run(Admin& admin) {
    const Reporter reporter = common_.reporter();
    const auto found = obstacles(admin);
    if (!found) {
        return reporter.error(found.error());
    }
    std::vector<std::string> names;
    std::ranges::transform(names_, std::back_inserter(names), &Operand::text);
    const nlohmann::ordered_json object = {{"schema", reporter.schema()},
                                           {"nodes", names},
                                           {"wipe", wipes_},
                                           {"ok", found->empty()},
                                           {"reasons", *found}};
    std::string text = fmt::format("{} may {}be {}\n", fmt::join(names, " and "),
                                   found->empty() ? "" : "not ", wipes_ ? "wiped" : "stopped");
    for (const std::string& obstacle : *found) {
        text += obstacle + "\n";
    }
    const int printed = print(common_.json() ? dumped(object) + "\n" : text);
    return printed == exits::done && !found->empty() ? exits::no : printed;
}

}  // namespace dynamo::cli
