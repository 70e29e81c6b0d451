#include "cli/common/cluster/rule_commit.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/common/cluster/print.h"
#include "cli/common/cluster/wait.h"

namespace dynamo::cli {

Result<void> check_alone(const RingView& ring, const IsOwnChange& is_own) {
    if (const auto other = std::ranges::find_if_not(ring.staged, is_own);
        other != ring.staged.end()) {
        return fail(Code::refused,
                    fmt::format("other changes are staged ({}), which would be committed as well; "
                                "see dyn-ring plan, and commit or discard them first",
                                staged_text(*other)));
    }
    if (!ring.moving.empty()) {
        return fail(
            Code::refused,
            "data is moving, and no rule can be committed meanwhile; run dyn-ring wait first");
    }
    return {};
}

Result<void> commit_alone(Admin& admin, const IsOwnChange& is_own,
                          std::chrono::milliseconds timeout) {
    const auto plan = admin.plan();
    if (!plan) {
        return std::unexpected(plan.error());
    }
    // After the plan: whatever is staged later makes that stale.
    const auto ring = admin.ring();
    if (auto alone = ring ? check_alone(*ring, is_own) : std::unexpected(ring.error()); !alone) {
        alone.error().message += "; the rule stays staged";
        return alone;
    }
    const auto number = admin.commit(plan->id);
    if (!number) {
        return std::unexpected(number.error());
    }
    // A new ring needs some rounds of gossip.
    const auto known = wait_until_at_rest(admin, *number, timeout + std::chrono::seconds(30));
    return known ? Result<void>{} : std::unexpected(known.error());
}

}  // namespace dynamo::cli
