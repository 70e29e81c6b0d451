// Decides from its estimate whether a plan may be committed, and says why not.
#include <algorithm>

#include "dynamo/plan.h"
#include "libdynamo/text/phrases.h"

namespace dynamo {
namespace {

/// A plan that fills a disk beyond this share fails the check.
constexpr double full_share = 0.95;

/// Returns the nodes without space for what they would receive, with the possible solutions.
std::string full_text(const Plan& plan, const PlanEstimate& costs) {
    std::vector<std::string> full;
    for (std::size_t at = 0; at < plan.rows.size(); ++at) {
        if (costs.nodes[at].lacks_space) {
            full.push_back(concat(plan.rows[at].node.name, " (",
                                  bytes_text(costs.nodes[at].receives), " to receive)"));
        }
    }
    return concat("no room on the disk of ", join_texts(full, ", "),
                  ", so the change would not end: make room there, or dyn-ring discard");
}

}  // namespace

bool PlanEstimate::Node::is_too_full() const { return lacks_space || (peak && *peak > full_share); }

bool PlanEstimate::is_blocked() const {
    return stuck > 0 || std::ranges::any_of(nodes, &Node::lacks_space);
}

std::string PlanEstimate::stuck_text() const {
    if (stuck == 0) {
        return {};
    }
    return concat(stuck, " partition", stuck == 1 ? "" : "s", " cannot move while ",
                  join_texts(away, ", "), " ", away.size() == 1 ? "is" : "are",
                  " down, and writes to ", stuck == 1 ? "it" : "them", " may fail: start ",
                  away.size() == 1 ? "it" : "one",
                  ", or, if the data is gone for good, run dyn-ring remove ", join_texts(away, " "),
                  " --lost");
}

std::string PlanEstimate::returned_text() const {
    return returned.empty()
               ? ""
               : concat(names_text(returned), " ", returned.size() == 1 ? "is" : "are",
                        " staged as lost, but up again: drop that with dyn-ring discard, or stop ",
                        returned.size() == 1 ? "it" : "them");
}

Result<void> check_plan(const Plan& plan, const PlanEstimate& costs, const CheckOptions& options) {
    if (costs.nodes.size() != plan.rows.size()) {
        return fail(Code::bad_request,
                    "the estimate is of another plan; call estimate_plan() again");
    }
    if (!costs.returned.empty()) {
        return fail(Code::refused, costs.returned_text());
    }
    if (costs.is_blocked() && !options.accept_outage) {
        return fail(Code::refused, costs.stuck > 0 ? costs.stuck_text() : full_text(plan, costs));
    }
    return {};
}

bool is_doubtful(const Plan& plan, const PlanEstimate& costs) {
    return !plan.short_partitions.empty() || plan.losses || !costs.returned.empty() ||
           costs.stuck > 0 || std::ranges::any_of(costs.nodes, &PlanEstimate::Node::is_too_full);
}

}  // namespace dynamo
