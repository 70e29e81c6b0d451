#include "libdynamo/plan/down_receivers.h"

#include <algorithm>

#include "libdynamo/text/phrases.h"

namespace dynamo {
namespace {

std::string members_text(const DownReceivers& down) {
    const std::string copies =
        concat(down.copies, " partition ", down.copies == 1 ? "copy" : "copies");
    const std::string meanwhile =
        "Until then fewer owners serve these partitions, " +
        (down.leaving.empty() ? "and former owners keep their copies"
                              : concat("former owners keep their copies, and ",
                                       join_texts(down.leaving, ", "), " cannot leave"));
    if (down.members.size() == 1) {
        return concat(down.members.front(), " is down and receives ", copies,
                      " only when it is back. ", meanwhile, ". Start ", down.members.front(),
                      ", or, if it does not come back, run dyn-ring remove ", down.members.front(),
                      "\n");
    }
    return concat(join_texts(down.members, ", "), " are down and receive ", copies,
                  " only when they are back. ", meanwhile,
                  ". Start them, or, if they do not come back, run dyn-ring remove ",
                  join_texts(down.members, " "), "\n");
}

std::string joining_text(const DownReceivers& down) {
    const bool one = down.joining.size() == 1;
    return concat(join_texts(down.joining, ", "), " ", one ? "is" : "are", " to join, but ",
                  one ? "does" : "do", " not answer: start ", one ? "it" : "them",
                  ", or run dyn-ring discard\n");
}

}  // namespace

std::vector<std::string> DownReceivers::names() const {
    std::vector<std::string> all = members;
    all.insert(all.end(), joining.begin(), joining.end());
    std::ranges::sort(all);
    return all;
}

std::string DownReceivers::text() const {
    return (members.empty() ? "" : members_text(*this)) +
           (joining.empty() ? "" : joining_text(*this));
}

DownReceivers find_down_receivers(const RingView& before, const Plan& plan,
                                  const std::vector<Result<NodeStatus>>& statuses) {
    // A cancelled change brings back members that the current ring does not have.
    const auto joins = [&](const Plan::Row& row) {
        return std::ranges::any_of(before.staged, [&](const StagedChange& change) {
            return change.kind == "add" && change.node.id == row.node.id;
        });
    };
    const auto stays = [&](const Plan::Row& row) {
        return std::ranges::find(plan.after.nodes, row.node.id, &NodeInfo::id) !=
               plan.after.nodes.end();
    };
    DownReceivers down;
    for (std::size_t at = 0; at < plan.rows.size(); ++at) {
        const Plan::Row& row = plan.rows[at];
        if (statuses[at]) {
            if (!stays(row)) {
                down.leaving.push_back(row.node.name);
            }
        } else if (row.gains > 0 && joins(row)) {
            down.joining.push_back(row.node.name);
        } else if (row.gains > 0) {
            down.members.push_back(row.node.name);
            down.copies += row.gains;
        }
    }
    return down;
}

}  // namespace dynamo
