// Sorts the named nodes into members and former members, and collects what speaks against each.
#include <algorithm>
#include <iterator>
#include <set>

#include "dynamo/stop.h"
#include "libdynamo/recipes/find_member.h"
#include "libdynamo/stop/absence.h"
#include "libdynamo/stop/wipe.h"

namespace dynamo {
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

}  // namespace

Result<StopVerdict> ok_to_stop(Admin& admin, const std::vector<std::string>& names,
                               const StopOptions& options) {
    if (names.empty()) {
        return fail(Code::bad_request, "no node is named");
    }
    const auto survey = admin.health();
    if (!survey) {
        return std::unexpected(survey.error());
    }
    const RingView& ring = survey->ring;
    StopVerdict verdict;
    std::set<unsigned> members;
    bool has_lost_node = false;
    for (const std::string& name : names) {
        const auto member = std::ranges::find(ring.nodes, name, &NodeInfo::name);
        const StagedChange* const removal = removal_of(ring, name);
        if (member != ring.nodes.end()) {
            members.insert(static_cast<unsigned>(member - ring.nodes.begin()));
        } else if (std::ranges::count(ring.leaving, name, &NodeInfo::name) > 0) {
            verdict.reasons.push_back(name + " has not handed over all its data yet");
        } else if (removal == nullptr) {
            return std::unexpected(find_member(ring, name).error());
        } else if (options.wipe && removal->without_majority) {
            verdict.reasons.push_back(name +
                                      " was removed without a majority, and may hold writes that "
                                      "no member has; see dyn-repair salvage");
        } else if (removal->kind == "lost") {
            // Unlike a node that has left, it has handed nothing over.
            has_lost_node = true;
        }
    }
    if (!members.empty()) {
        std::ranges::move(stop_obstacles(*survey, members), std::back_inserter(verdict.reasons));
    }
    if (options.wipe && (has_lost_node || !members.empty())) {
        std::ranges::move(wipe_obstacles(admin, *survey, members),
                          std::back_inserter(verdict.reasons));
    }
    return verdict;
}

}  // namespace dynamo
