#include "cli/load/settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/common/cluster/prefix_search.h"
#include "cli/common/cluster/print.h"
#include "cli/common/cluster/rule_commit.h"
#include "cli/common/dumps/folder.h"
#include "libdynamo/archive/load_step.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo::cli {
namespace {

using Consistency = PrefixRule::Consistency;

/// Returns the rules for keys of the dump that the ring does not have.
std::vector<PrefixRule> lacking_rules(const RingView& ring, const DumpHead& head) {
    std::vector<PrefixRule> rules = head.settings->rules;
    std::erase_if(rules, [&](const PrefixRule& rule) {
        return rule.consistency == Consistency::closed ||
               std::ranges::count(ring.rules, rule) > 0 ||
               !(rule.prefix.starts_with(head.prefix) || head.prefix.starts_with(rule.prefix));
    });
    return rules;
}

/// Returns whether somebody has given one of the prefixes another rule. A closed one is left from a
/// load that was interrupted.
bool has_own_rule(const RingView& ring, const std::vector<PrefixRule>& rules) {
    return std::ranges::any_of(ring.rules, [&](const PrefixRule& own) {
        return own.consistency != Consistency::closed &&
               std::ranges::count(rules, own.prefix, &PrefixRule::prefix) > 0;
    });
}

/// A consistent prefix is closed first, and opened when it is known to have no keys.
Result<void> commit_rules(CommonOptions::Operator& with, const std::vector<PrefixRule>& rules,
                          Consistency step, std::chrono::milliseconds timeout) {
    for (const PrefixRule& wanted : rules) {
        PrefixRule rule = wanted;
        rule.consistency = wanted.consistency == Consistency::open ? step : wanted.consistency;
        if (std::ranges::count(with.ring.rules, rule) > 0) {
            continue;
        }
        const auto is_own = [&](const StagedChange& change) {
            return change.kind == "set-rule" && (change.rule == rule || change.rule == wanted);
        };
        const RuleCommit commit{rule.prefix, own_rule(with.ring, rule.prefix), rule, "from a dump",
                                is_own};
        if (auto committed = commit_rule(with.admin, commit, timeout); !committed) {
            return committed;
        }
    }
    auto ring = with.admin.ring();
    if (!ring) {
        return std::unexpected(ring.error());
    }
    with.ring = std::move(*ring);
    return {};
}

Result<void> set_rules(CommonOptions::Operator& with, const std::vector<PrefixRule>& rules,
                       std::chrono::milliseconds timeout) {
    for (const Consistency step : {Consistency::closed, Consistency::open}) {
        for (const PrefixRule& rule : rules) {
            if (rule.consistency != Consistency::open) {
                continue;
            }
            if (const auto empty = check_no_keys(with.admin, rule.prefix); !empty) {
                return fail(empty.error().code, rule_text(rule) + ": " + empty.error().message);
            }
        }
        if (auto committed = commit_rules(with, rules, step, timeout); !committed) {
            return committed;
        }
    }
    return {};
}

std::string rules_text(const std::vector<PrefixRule>& rules) {
    std::vector<std::string> texts(rules.size());
    std::ranges::transform(rules, texts.begin(), rule_text);
    return fmt::format("{}", fmt::join(texts, "; "));
}

void tell_differences(const Reporter& reporter, const RingView& ring, const DumpSettings& dumped) {
    const Quorums& quorums = dumped.quorums;
    if (quorums != ring.quorums()) {
        reporter.remark(
            fmt::format("the dumped cluster had {}, this one has {}; to change that: dyn-ring "
                        "replication --copies {} --read-quorum {} --write-quorum {}",
                        quorums_text(quorums), quorums_text(ring.quorums()), quorums.copies,
                        quorums.read_quorum, quorums.write_quorum));
    }
    if (dumped.last_write_wins && !ring.shows_latest_only("")) {
        reporter.remark(
            "in the dumped cluster the last write won, here readers get siblings; to change "
            "that: " +
            last_write_wins_command(""));
    }
}

}  // namespace

Result<std::vector<PrefixRule>> adopt_settings(const CommonOptions& common,
                                               CommonOptions::Operator& with, const DumpHead& head,
                                               RuleChoice choice) {
    if (!head.settings) {
        return std::vector<PrefixRule>();
    }
    const Reporter reporter = common.reporter();
    auto rules = lacking_rules(with.ring, head);
    // In its own cluster, somebody has changed the settings on purpose.
    const bool is_foreign = head.cluster_id != with.ring.cluster_id;
    if (is_foreign && !head.is_incremental()) {
        tell_differences(reporter, with.ring, *head.settings);
    }
    if (rules.empty() || choice == RuleChoice::skip) {
        return rules;
    }
    if (choice == RuleChoice::apply ||
        (is_foreign && !has_own_rule(with.ring, rules) && check_no_keys(with.admin, ""))) {
        const auto set = set_rules(with, rules, common.timeout());
        if (set) {
            reporter.remark("the rules of the dump are set: " + rules_text(rules));
            return std::vector<PrefixRule>();
        }
        // A key pair may be allowed to write keys, and not to change the ring.
        if (choice == RuleChoice::apply || set.error().code != Code::not_permitted) {
            return std::unexpected(set.error());
        }
    }
    return rules;
}

DumpHead moved_head(DumpHead head, const Selection& selection) {
    const std::string& from = selection.prefix();
    head.prefix = selection.target_of(head.prefix);
    if (!head.settings) {
        return head;
    }
    // They are sorted, so the longest of those that cover all selected keys comes last.
    std::map<std::string, PrefixRule> moved;
    for (PrefixRule rule : head.settings->rules) {
        if (rule.prefix.starts_with(from) || from.starts_with(rule.prefix)) {
            rule.prefix = selection.target_of(std::max(rule.prefix, from));
            moved.insert_or_assign(rule.prefix, rule);
        }
    }
    head.settings->rules.clear();
    for (auto& [prefix, rule] : moved) {
        head.settings->rules.push_back(std::move(rule));
    }
    return head;
}

void warn_of_rules(const Reporter& reporter, const std::vector<PrefixRule>& missing) {
    // The JSON summary has them.
    if (!missing.empty() && !reporter.json()) {
        reporter.warn("this cluster lacks rules of the dump: " + rules_text(missing) +
                      "; --rules apply sets them, --rules skip does without");
    }
}

void ConsistentKeys::add(const DumpHead& head, const DumpRecord& record) {
    constexpr std::size_t max_examples = 1000;
    if (!head.settings) {
        if (without_rule_.size() < max_examples && !record.key.starts_with(".lock/") &&
            is_register_state(record.state)) {
            without_rule_.push_back(record.key);
        }
        return;
    }
    for (const PrefixRule& rule : head.settings->rules) {
        if (rule.consistency == Consistency::open && record.key.starts_with(rule.prefix)) {
            by_rule_.try_emplace(rule.prefix, record.key);
        }
    }
}

void ConsistentKeys::add_rules(const DumpHead& head, const std::string& prefix) {
    const std::string& selected = std::max(head.prefix, prefix);
    for (const PrefixRule& rule : head.settings.value_or(DumpSettings{}).rules) {
        if (const std::string& key = std::max(rule.prefix, selected); key.starts_with(selected)) {
            add(head, {0, key, {}});
        }
    }
}

Result<void> ConsistentKeys::check(const RingView& ring, const Selection& selection) const {
    for (const auto& [prefix, key] : by_rule_) {
        if (!ring.is_consistent(selection.target_of(key))) {
            return fail(Code::refused,
                        "keys that begin with '" + prefix +
                            "' are strongly consistent in the dump, and would become ordinary "
                            "here; --rules apply sets the rule first, --rules skip does without");
        }
    }
    for (const std::string& key : without_rule_) {
        if (!ring.is_consistent(selection.target_of(key))) {
            return fail(Code::refused,
                        "'" + key +
                            "' was strongly consistent, and becomes ordinary here, because the "
                            "dump has no rules; dyn-ring prefix PREFIX --consistent sets one while "
                            "the prefix has no keys, --rules skip does without");
        }
    }
    return {};
}

std::string head_text(const ChainInput& input) {
    const DumpHead& head = input.head();
    std::string text =
        fmt::format("DUMP {}  cluster {} ({})  Q={}", time_text(head.wall_ms),
                    printable(head.cluster), head.cluster_id.substr(0, 8), head.partitions);
    if (head.settings) {
        text += " " + quorums_text(head.settings->quorums) +
                (head.settings->last_write_wins ? "  last write wins" : "");
    }
    const std::string scope = input.scope().text();
    text += scope.empty() ? "\n" : "  " + scope + "\n";
    if (head.since) {
        text += fmt::format("SINCE {}  root {}  {}\n", time_text(head.since->wall_ms),
                            head.since->root.substr(0, 16),
                            head.since->is_full ? "full" : "incremental");
    }
    text +=
        input.is_of_limited_client() ? "PARTIAL a limited client has dumped only its keys\n" : "";
    text += input.origin().is_salvage ? "SALVAGE of one node\n" : "";
    if (!head.settings) {
        text += input.origin().is_salvage ? "RULES unknown: the node's ring was lost\n"
                                          : "RULES unknown: an older release wrote the dump\n";
    }
    for (const PrefixRule& rule : head.settings.value_or(DumpSettings{}).rules) {
        text += fmt::format("RULE {}\n", rule_text(rule));
    }
    if (const DumpEnd& end = input.end(); end.wall_ms != 0) {
        text += "END " + time_text(end.wall_ms) +
                (end.live_keys ? "  " + count_text(*end.live_keys, "key") + "\n" : "\n");
    }
    return text;
}

void put_head(nlohmann::ordered_json& object, const ChainInput& input) {
    const DumpHead& head = input.head();
    object["wall_ms"] = head.wall_ms;
    put_end(object, input.end());
    object["cluster"] = as_utf8(head.cluster);
    object["cluster_id"] = head.cluster_id;
    object["incremental"] = head.is_incremental();
    object["salvage"] = input.origin().is_salvage;
    object["limited"] = input.is_of_limited_client();
    if (head.since) {
        object["since"] = {{"wall_ms", head.since->wall_ms}, {"root", head.since->root}};
    }
    if (head.settings) {
        object.update(quorums_json(head.settings->quorums));
        object["last_write_wins"] = head.settings->last_write_wins;
        object["rules"] = rules_json(head.settings->rules);
    }
}

}  // namespace dynamo::cli
