#include "cli/common/cluster/rule_commit.h"

#include <fmt/format.h>

#include <algorithm>
#include <thread>

#include "cli/common/cluster/print.h"
#include "cli/common/cluster/wait.h"

namespace dynamo::cli {
namespace {

/// A new ring needs some rounds of gossip.
constexpr std::chrono::seconds gossip_time{30};
/// Other commits and a member that lags behind are over sooner.
constexpr std::chrono::seconds rival_time{10};

Result<void> check_no_other_rule(const RingView& ring, const RuleCommit& wanted) {
    for (const StagedChange& change : ring.staged) {
        const bool is_rule = change.kind == "set-rule" || change.kind == "remove-rule";
        if (is_rule && change.rule.prefix == wanted.prefix && !wanted.is_own(change)) {
            return fail(Code::refused,
                        fmt::format("another rule is staged for this prefix ({}); see dyn-ring "
                                    "plan, and commit or discard it first",
                                    staged_text(change)));
        }
    }
    return {};
}

Result<void> check_alone(const RingView& ring, const RuleCommit& wanted) {
    const auto is_own = [&](const StagedChange& change) {
        return change.rule.prefix == wanted.prefix && wanted.is_own(change);
    };
    if (ring.moving.empty() && std::ranges::all_of(ring.staged, is_own)) {
        return {};
    }
    return fail(Code::refused,
                "a member runs a release before 0.16, which commits no rule while other changes "
                "are staged or data moves; see dyn-ring status");
}

/// An older daemon commits all that is staged.
Result<std::uint64_t> commit_by_staging(Admin& admin, const RingView& ring,
                                        const RuleCommit& wanted) {
    if (const auto alone = check_alone(ring, wanted); !alone) {
        return std::unexpected(alone.error());
    }
    const auto staged = wanted.rule ? admin.stage_rule(*wanted.rule, wanted.note)
                                    : admin.stage_rule_removal(wanted.prefix, wanted.note);
    const auto plan = staged ? admin.plan() : std::unexpected(staged.error());
    // After the plan: whatever is staged later makes that stale.
    const auto now = plan ? admin.ring() : std::unexpected(plan.error());
    const auto alone = now ? check_alone(*now, wanted) : std::unexpected(now.error());
    return alone ? admin.commit(plan->id) : std::unexpected(alone.error());
}

Result<std::uint64_t> commit_on(Admin& admin, const RingView& ring, const RuleCommit& wanted) {
    const auto number =
        admin.commit_rule(ring.number, wanted.rule.value_or(PrefixRule{.prefix = wanted.prefix}),
                          !wanted.rule, wanted.note);
    const bool is_older = !number && number.error().code == Code::unknown_op;
    return is_older ? commit_by_staging(admin, ring, wanted) : number;
}

/// A removal of a closed rule brings back the ordinary one from before.
bool is_committed(const RuleCommit& wanted, const std::optional<PrefixRule>& before,
                  const std::optional<PrefixRule>& now) {
    using Consistency = PrefixRule::Consistency;
    return now == wanted.rule ||
           (!wanted.rule && before && before->consistency != Consistency::ordinary &&
            now->consistency == Consistency::ordinary);
}

}  // namespace

std::optional<PrefixRule> own_rule(const RingView& ring, const std::string& prefix) {
    const auto own = std::ranges::find(ring.rules, prefix, &PrefixRule::prefix);
    return own == ring.rules.end() ? std::nullopt : std::optional(*own);
}

Result<void> commit_rule(Admin& admin, const RuleCommit& wanted,
                         std::chrono::milliseconds timeout) {
    const auto seen = admin.health();
    if (!seen) {
        return std::unexpected(seen.error());
    }
    if (!seen->has_majority()) {
        return fail(Code::refused,
                    "no majority of the members is up, so the ring cannot change; see dyn-ring "
                    "check");
    }
    const auto before = own_rule(seen->ring, wanted.prefix);
    const auto end = std::chrono::steady_clock::now() + timeout + rival_time;
    for (Result<RingView> ring = seen->ring; ring; ring = admin.ring()) {
        const auto now = own_rule(*ring, wanted.prefix);
        if (is_committed(wanted, before, now)) {
            return wait_until_known(admin, ring->number, timeout + gossip_time);
        }
        if (now != before) {
            return fail(Code::stale_plan,
                        "another command has changed the rule meanwhile; see dyn-ring prefix");
        }
        if (auto alone = check_no_other_rule(*ring, wanted); !alone) {
            return alone;
        }
        const auto number = commit_on(admin, *ring, wanted);
        if (number) {
            return wait_until_known(admin, *number, timeout + gossip_time);
        }
        const Code code = number.error().code;
        if ((code != Code::stale_plan && code != Code::busy) ||
            std::chrono::steady_clock::now() >= end) {
            return std::unexpected(number.error());
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(50));
    }
    return fail(Code::unreachable, "no member returns the ring any more; run the command again");
}

}  // namespace dynamo::cli
