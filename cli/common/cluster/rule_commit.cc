#include "cli/common/cluster/rule_commit.h"

#include <fmt/format.h>

#include <algorithm>
#include <thread>

#include "cli/common/cluster/print.h"
#include "dynamo/transfers.h"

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

/// A removal of a closed rule brings back the ordinary one from before.
bool is_committed(const RuleCommit& wanted, const std::optional<PrefixRule>& now) {
    using Consistency = PrefixRule::Consistency;
    return now == wanted.rule ||
           (!wanted.rule && wanted.before && wanted.before->consistency != Consistency::ordinary &&
            now->consistency == Consistency::ordinary);
}

/// The member that is asked to commit. It takes one rule at a time, so all commands choose the
/// same: two members would both stage their rule, and the one that lost the vote would stay staged.
struct Proposer {
    std::string address;
    std::uint64_t min_ring = 0;  ///< it is behind until it has this one
};

Result<Proposer> choose_proposer(Admin& admin) {
    const auto seen = admin.health();
    if (!seen) {
        return std::unexpected(seen.error());
    }
    if (!seen->has_majority()) {
        return fail(Code::refused,
                    "no majority of the members is up, so the ring cannot change; see dyn-ring "
                    "check");
    }
    if (!seen->only_seed.empty()) {
        return Proposer{seen->only_seed, seen->newest_ring};
    }
    // Coarse, so that two commands agree although they look at different moments.
    const auto fitness = [&](const MemberReport& member) {
        if (!member.answers()) {
            return 0;
        }
        const auto& peers = member.status->peers;
        if (2 * std::ranges::count_if(peers, &PeerView::suspected) >= std::ssize(seen->members)) {
            return 1;
        }
        // A member takes no rule before it knows the release of each peer.
        return std::ranges::count(peers, -1, &PeerView::silent_ms) > 0 ? 2 : 3;
    };
    const MemberReport& fittest = *std::ranges::max_element(seen->members, {}, fitness);
    const NodeInfo& node = fittest.answers() ? fittest.status->node : fittest.node;
    return Proposer{node.client_address, seen->newest_ring};
}

/// Returns the ring that has the rule; `conflict` if another command has changed it.
Result<std::uint64_t> try_commit(Admin& admin, const Proposer& proposer, const RuleCommit& wanted) {
    const auto ring = admin.ring_at(proposer.address);
    if (!ring) {
        return std::unexpected(ring.error());
    }
    if (ring->number < proposer.min_ring) {
        return fail(Code::busy, proposer.address + " lacks the present ring; see dyn-ring check");
    }
    const auto now = own_rule(*ring, wanted.prefix);
    if (is_committed(wanted, now)) {
        return ring->number;
    }
    if (now != wanted.before) {
        return fail(Code::conflict,
                    "another command has changed the rule meanwhile; see dyn-ring prefix");
    }
    if (const auto alone = check_no_other_rule(*ring, wanted); !alone) {
        // The rule of a rival is staged while the members vote on it.
        const auto status = admin.status_at(proposer.address);
        const bool is_passing = status && (status->vote_open || status->ring != ring->number);
        return fail(is_passing ? Code::busy : alone.error().code, alone.error().message);
    }
    const auto number =
        admin.commit_rule(ring->number, wanted.rule.value_or(PrefixRule{.prefix = wanted.prefix}),
                          !wanted.rule, wanted.note, proposer.address);
    const bool is_older = !number && number.error().code == Code::unknown_op;
    return is_older ? commit_by_staging(admin, *ring, wanted) : number;
}

}  // namespace

std::optional<PrefixRule> own_rule(const RingView& ring, const std::string& prefix) {
    const auto own = std::ranges::find(ring.rules, prefix, &PrefixRule::prefix);
    return own == ring.rules.end() ? std::nullopt : std::optional(*own);
}

Result<void> commit_rule(Admin& admin, const RuleCommit& wanted,
                         std::chrono::milliseconds timeout) {
    auto proposer = choose_proposer(admin);
    const auto end = std::chrono::steady_clock::now() + timeout + rival_time;
    while (proposer) {
        const auto number = try_commit(admin, *proposer, wanted);
        if (number) {
            return wait_until_known(admin, *number, timeout + gossip_time);
        }
        const Code code = number.error().code;
        if (code == Code::conflict) {
            return fail(Code::stale_plan, number.error().message);
        }
        const bool is_silent = code == Code::unreachable || code == Code::timed_out;
        if ((!is_silent && code != Code::stale_plan && code != Code::busy) ||
            std::chrono::steady_clock::now() >= end) {
            return std::unexpected(number.error());
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(50));
        if (is_silent) {
            proposer = choose_proposer(admin);
            // The first one may have proposed it, so this is no refusal.
            if (!proposer) {
                return std::unexpected(number.error());
            }
        }
    }
    return std::unexpected(proposer.error());
}

}  // namespace dynamo::cli
