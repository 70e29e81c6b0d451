#include "daemon/node/membership/rule_change.h"

#include <algorithm>

#include "daemon/node/runtime/runtime.h"
#include "libdynamo/base/quote.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo {
namespace {

using Consistency = PrefixRule::Consistency;

/// A removal reads only the prefix.
PrefixRule rule_in(const wire::StageRequest& request) {
    PrefixRule rule;
    rule.prefix = request.prefix;
    if (MemberOp::Kind{request.kind} == MemberOp::Kind::remove_rule) return rule;
    rule.ttl_ms = request.ttl_ms;
    rule.last_write_wins = request.last_write_wins;
    rule.consistency = Consistency{request.consistency};
    return rule;
}

/// Returns what the rules say of exactly this prefix.
std::optional<Consistency> consistency_of(const std::vector<PrefixRule>& rules,
                                          const Bytes& prefix) {
    const auto rule = std::ranges::find(rules, prefix, &PrefixRule::prefix);
    return rule == rules.end() ? std::nullopt : std::optional(rule->consistency);
}

std::unexpected<Error> still_consistent(const Bytes& prefix) {
    return fail(Code::refused, quote(prefix) + " is consistent; " + remove_rule_command(prefix) +
                                   " makes it ordinary again, once it has no keys");
}

}  // namespace

bool is_rule_staged(const RingState& ring, const wire::StageRequest& request) {
    const PrefixRule rule = rule_in(request);
    const auto operations = staged(ring);
    const auto last =
        std::find_if(operations.rbegin(), operations.rend(), [&](const MemberOp& operation) {
            return is_about_rule(operation.kind) && operation.rule.prefix == rule.prefix;
        });
    return last != operations.rend() && last->kind == MemberOp::Kind{request.kind} &&
           last->rule == rule;
}

Result<PrefixRule> check_rule_change(const RingState& ring, const wire::StageRequest& request) {
    PrefixRule rule = rule_in(request);
    if (auto valid = validate(rule); !valid) return std::unexpected(valid.error());
    if (rule.prefix.starts_with(lock_prefix))
        return fail(Code::refused, "keys that begin with " + quote(lock_prefix) +
                                       " are locks, which are always consistent");
    std::vector<PrefixRule> rules = rules_to_be(ring);
    const auto before = consistency_of(rules, rule.prefix);
    // Only a closed prefix can have been searched for keys.
    const bool was_closed = consistency_of(ring.head().rules, rule.prefix) == Consistency::closed;
    if (MemberOp::Kind{request.kind} == MemberOp::Kind::remove_rule) {
        if (!before)
            return fail(Code::refused,
                        quote(rule.prefix) + " has no rule of its own; see dyn-ring prefix");
        if (before != Consistency::ordinary && !was_closed) return still_consistent(rule.prefix);
        return rule;
    }
    if (rule.consistency == Consistency::ordinary &&
        before.value_or(Consistency::ordinary) != Consistency::ordinary)
        return still_consistent(rule.prefix);
    if (rule.consistency == Consistency::open && !was_closed)
        return fail(Code::refused, quote(rule.prefix) +
                                       " must refuse writes before it can become consistent: " +
                                       consistent_command(rule.prefix) + " does both");
    std::erase_if(rules, [&](const PrefixRule& other) { return other.prefix == rule.prefix; });
    rules.insert(std::ranges::upper_bound(rules, rule.prefix, {}, &PrefixRule::prefix), rule);
    if (auto valid = validate(rules); !valid) return std::unexpected(valid.error());
    if (auto allowed = check_nesting(rules); !allowed) return std::unexpected(allowed.error());
    return rule;
}

}  // namespace dynamo
