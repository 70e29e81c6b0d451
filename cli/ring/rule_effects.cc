#include "cli/ring/rule_effects.h"

#include <fmt/format.h>

#include "cli/common/cluster/print.h"
#include "libdynamo/ring/rules.h"

namespace dynamo::cli {
namespace {

PrefixRule rule_or_none(const std::vector<PrefixRule>& rules, const std::string& prefix) {
    const PrefixRule* const rule = rule_for(rules, prefix);
    return rule != nullptr ? *rule : PrefixRule{.prefix = prefix};
}

std::string ttl_effect(const PrefixRule& before, const PrefixRule& after) {
    const std::string change =
        after.ttl_ms != 0
            ? "new values expire after " + ttl_text(after.ttl_ms)
            : fmt::format("new values no longer expire after {}, unless their write has a TTL",
                          ttl_text(before.ttl_ms));
    return change + "; existing values keep the expiry that they have";
}

}  // namespace

PrefixRule rule_in_force(const std::vector<PrefixRule>& rules, const std::string& prefix) {
    PrefixRule rule = rule_or_none(rules, prefix);
    rule.prefix = prefix;
    return rule;
}

std::vector<std::string> rule_effects(const RingView& ring, const std::string& prefix,
                                      const std::optional<PrefixRule>& rule) {
    std::vector<PrefixRule> others = ring.rules;
    std::erase_if(others, [&](const PrefixRule& one) { return one.prefix == prefix; });
    const PrefixRule before = rule_or_none(ring.rules, prefix);
    const PrefixRule after = rule.value_or(rule_or_none(others, prefix));
    const auto inherited = [&](const std::string& setting) {
        return fmt::format("it keeps {}, as under '{}'", setting, printable(before.prefix));
    };
    const bool was_inherited = before.prefix != prefix;
    std::vector<std::string> effects;
    if (after.ttl_ms != before.ttl_ms) {
        effects.push_back(ttl_effect(before, after));
    } else if (was_inherited && after.ttl_ms != 0) {
        effects.push_back(inherited("the TTL of " + ttl_text(after.ttl_ms)));
    }
    if (after.last_write_wins == before.last_write_wins || ring.last_write_wins) {
        if (was_inherited && after.last_write_wins) {
            effects.push_back(inherited("last-write-wins"));
        }
    } else if (after.last_write_wins) {
        effects.emplace_back(
            "keys with siblings show only the newest value, and counters with this prefix refuse "
            "additions");
    } else if (after.consistency == PrefixRule::Consistency::ordinary) {
        effects.emplace_back("the last write no longer wins: concurrent writes become siblings");
    }
    for (const PrefixRule& other : others) {
        if (other.prefix.starts_with(prefix)) {
            effects.push_back("a longer prefix keeps its own rule: " + rule_text(other));
        }
    }
    return effects;
}

}  // namespace dynamo::cli
