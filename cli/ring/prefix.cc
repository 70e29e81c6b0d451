#include "cli/ring/prefix.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/common/cluster/prefix_search.h"
#include "cli/common/cluster/print.h"
#include "cli/common/cluster/rule_commit.h"
#include "cli/common/kv/key_list.h"
#include "cli/ring/rule_effects.h"
#include "dynamo/transfers.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo::cli {
namespace {

using Consistency = PrefixRule::Consistency;

constexpr std::chrono::hours longest_ttl{24 * 366 * 100};

/// Returns the rule of exactly this prefix, as the staged changes leave it.
std::optional<PrefixRule> rule_to_be(const RingView& ring, const std::string& prefix) {
    std::optional<PrefixRule> rule = own_rule(ring, prefix);
    for (const StagedChange& change : ring.staged) {
        if (change.kind == "set-rule" && change.rule.prefix == prefix) {
            rule = change.rule;
        } else if (change.kind == "remove-rule" && change.rule.prefix == prefix) {
            rule.reset();
        }
    }
    return rule;
}

Consistency present_consistency(const RingView& ring, const std::string& prefix) {
    return own_rule(ring, prefix).value_or(PrefixRule{}).consistency;
}

}  // namespace

void RingPrefix::build(App& app) {
    App& verb = app.verb("prefix", "print the rules for keys with certain prefixes, or change one");
    verb.operands(
        {.name = "PREFIX",
         .help = "the rule is for all keys that begin with it; '' is all keys. If several "
                 "rules match a key, the longest prefix decides alone",
         .least = 0,
         .most = 1},
        operands_);
    verb.option({.letter = "",
                 .name = "--ttl",
                 .help = "values count as deleted after this time, for example 30s, 8h or 7d, "
                         "unless the write names another; never: they do not end",
                 .value = "TIME"},
                [this](const std::string& text) -> Result<void> {
                    if (text == "never") {
                        ttl_ms_ = 0;
                        return {};
                    }
                    const auto ttl = duration_from_text(text, longest_ttl);
                    if (!ttl) {
                        return std::unexpected(ttl.error());
                    }
                    ttl_ms_ = static_cast<std::uint64_t>(ttl->count());
                    return {};
                })
        .excludes = {"--consistent", "--remove"};
    verb.flag({.letter = "",
               .name = "--last-write-wins",
               .help = "of several values, readers get only the latest"},
              last_write_wins_)
        .excludes = {"--consistent", "--remove"};
    verb.flag({.letter = "",
               .name = "--consistent",
               .help = "of several writers at once, one succeeds; reads and writes need a majority "
                       "of a key's nodes. This is committed at once, and refused while there are "
                       "keys with the prefix"},
              consistent_)
        .excludes = {"--remove"};
    verb.flag({.letter = "", .name = "--remove", .help = "the prefix has no rule of its own"},
              remove_);
    verb.flag({.letter = "",
               .name = "--commit",
               .help = "commit this rule and nothing else, and wait until all nodes know it; may "
                       "be repeated. Without it, the change is staged"},
              commits_);
    verb.option({.letter = "", .name = "--note", .help = "kept with the change", .value = "TEXT"},
                note_);
    verb.modes().define("PREFIX", [this] { return !operands_.empty(); });
    verb.modes().only_with({"PREFIX"}, Elsewhere::warned, {"--note", "--commit"});
    verb.modes().not_with({"PREFIX"}, Elsewhere::warned, {"--format tsv"});
    verb.action([this] { return run(); });
}

int RingPrefix::run() {
    const Reporter reporter = common_.reporter();
    const bool changes = ttl_ms_ || last_write_wins_ || consistent_ || remove_;
    if (operands_.empty() == changes) {
        return reporter.usage(
            Error{Code::bad_request, changes ? "the PREFIX is missing" : "the rule is missing"},
            changes ? "for all keys, write ''"
                    : "say what holds for these keys: --ttl, --last-write-wins, --consistent or "
                      "--remove");
    }
    if (changes) {
        const auto prefix = prefix_from_text(common_, operands_.front().text, "dyn-ring prefix ");
        if (!prefix) {
            return reporter.usage(prefix.error());
        }
        prefix_ = *prefix;
    }
    auto with = common_.open_with_ring();
    if (!with) {
        return reporter.error(with.error());
    }
    if (!changes) {
        return list(with->ring);
    }
    if (consistent_) {
        return make_consistent(with->admin, with->ring);
    }
    if (remove_ && present_consistency(with->ring, prefix_) != Consistency::ordinary) {
        return make_ordinary(with->admin, with->ring);
    }
    return commits_ ? set_at_once(with->admin, with->ring) : stage(with->admin, with->ring);
}

int RingPrefix::list(const RingView& ring) const {
    if (common_.json()) {
        const nlohmann::ordered_json object = {{"schema", common_.reporter().schema()},
                                               {"ring", ring.number},
                                               {"rules", rules_json(ring.rules)}};
        return print(dumped(object) + "\n");
    }
    const bool plain = common_.format() == Format::tsv;
    Table table({{"PREFIX"}, {"TTL", true}, {"LAST-WRITE-WINS"}, {"CONSISTENCY"}});
    for (const PrefixRule& rule : ring.rules) {
        table.add({rule.prefix.empty() && !plain ? "''" : printable(common_.key_text(rule.prefix)),
                   plain              ? std::to_string(rule.ttl_ms)
                   : rule.ttl_ms == 0 ? "-"
                                      : ttl_text(rule.ttl_ms),
                   rule.last_write_wins ? "yes" : "no", consistency_text(rule)});
    }
    if (ring.rules.empty()) {
        common_.reporter().remark("no prefix has a rule");
        return exits::done;
    }
    if (plain) return print(table.tsv());
    const int exit = print(table.text());
    const auto is_ordinary = [](const PrefixRule& rule) {
        return rule.consistency == Consistency::ordinary;
    };
    if (!std::ranges::all_of(ring.rules, is_ordinary)) {
        common_.reporter().remark(
            "open: the keys are strongly consistent; closed: they refuse writes until their change "
            "of kind is finished");
    }
    return exit;
}

std::optional<PrefixRule> RingPrefix::with_options(PrefixRule rule) const {
    rule.ttl_ms = ttl_ms_.value_or(rule.ttl_ms);
    rule.last_write_wins = rule.last_write_wins || last_write_wins_;
    return remove_ ? std::nullopt : std::optional(rule);
}

int RingPrefix::stage(Admin& admin, const RingView& ring) {
    const Reporter reporter = common_.reporter();
    const auto before = rule_to_be(ring, prefix_);
    const auto rule = with_options(before.value_or(PrefixRule{.prefix = prefix_}));
    if (rule && rule == before) {
        return reporter.usage(Error{Code::bad_request, "that is the rule already, or it is staged"},
                              "see dyn-ring prefix and dyn-ring status");
    }
    const auto staged =
        rule ? admin.stage_rule(*rule, note_) : admin.stage_rule_removal(prefix_, note_);
    if (!staged) {
        return reporter.error(staged.error(), quoted());
    }
    return say(fmt::format("the {} is staged; next: dyn-ring commit", rule ? "rule" : "removal"),
               rule_effects(ring, prefix_, rule), false);
}

int RingPrefix::set_at_once(Admin& admin, const RingView& ring) {
    const auto own = own_rule(ring, prefix_);
    PrefixRule inherited = rule_in_force(ring.rules, prefix_);
    inherited.consistency = present_consistency(ring, prefix_);
    const auto rule = with_options(inherited);
    if (rule == own) {
        if (rule != rule_to_be(ring, prefix_)) {
            common_.reporter().warn("another rule is staged for this prefix; see dyn-ring plan");
        }
        return say(rule ? "that is the rule already" : "the prefix has no rule of its own");
    }
    // An earlier run may have staged it, with or without --commit.
    const auto as_staged = with_options(own.value_or(PrefixRule{.prefix = prefix_}));
    const auto is_own = [&](const StagedChange& change) {
        return rule ? change.kind == "set-rule" && (change.rule == rule || change.rule == as_staged)
                    : change.kind == "remove-rule";
    };
    if (const auto done =
            commit_rule(admin, {prefix_, own, rule, note_, is_own}, common_.timeout());
        !done) {
        return common_.reporter().error(done.error(), quoted());
    }
    return say(rule ? "the rule is committed: " + rule_text(*rule) : "the rule is removed",
               rule_effects(ring, prefix_, rule));
}

int RingPrefix::make_ordinary(Admin& admin, const RingView& ring) {
    Result<void> done;
    if (present_consistency(ring, prefix_) == Consistency::open) {
        done = close_empty(admin);
    }
    if (done) {
        done = commit(admin, rule_of(Consistency::closed), Consistency::ordinary);
    }
    return done ? say("the keys are ordinary again", rule_effects(ring, prefix_, std::nullopt))
                : common_.reporter().error(done.error(), quoted());
}

/// Refuses further writes under a consistent prefix, if it has no keys.
Result<void> RingPrefix::close_empty(Admin& admin) const {
    if (auto empty = check_no_keys(admin, prefix_); !empty) {
        return empty;
    }
    if (auto closed = commit(admin, rule_of(Consistency::open), Consistency::closed); !closed) {
        return closed;
    }
    auto empty = check_no_keys(admin, prefix_);
    if (!empty) {
        if (auto open = commit(admin, rule_of(Consistency::closed), Consistency::open); !open) {
            return open;
        }
    }
    return empty;
}

int RingPrefix::make_consistent(Admin& admin, const RingView& ring) {
    const Reporter reporter = common_.reporter();
    const Consistency present = present_consistency(ring, prefix_);
    if (present == Consistency::open) {
        return say("the prefix is consistent already");
    }
    Result<void> done;
    if (present == Consistency::ordinary) {
        // Keys that exist already cause no interruption of writes.
        done = check_no_keys(admin, prefix_);
        if (done) {
            done = commit(admin, own_rule(ring, prefix_), Consistency::closed);
        }
    }
    // The same command on another host may be ahead, and its program may have written keys.
    const auto is_open_now = [&] {
        const auto now = admin.health();
        return now && present_consistency(now->ring, prefix_) == Consistency::open &&
               wait_until_known(admin, now->ring.number, common_.timeout());
    };
    if (!done) {
        return is_open_now() ? say("the prefix is consistent already")
                             : reporter.error(done.error(), quoted());
    }
    done = check_no_keys(admin, prefix_);
    if (done) {
        done = commit(admin, rule_of(Consistency::closed), Consistency::open);
        const PrefixRule rule = rule_of(Consistency::open);
        return done ? say("the prefix is consistent", rule_effects(ring, prefix_, rule))
                    : reporter.error(done.error(), quoted(),
                                     "its keys refuse writes; run this command again");
    }
    const auto back = commit(admin, rule_of(Consistency::closed), Consistency::ordinary);
    if (!back && is_open_now()) {
        return say("the prefix is consistent already");
    }
    return reporter.error(done.error(), quoted(),
                          back ? ""
                               : fmt::format("its keys refuse writes until {} succeeds: {}",
                                             remove_rule_command(prefix_), back.error().message));
}

PrefixRule RingPrefix::rule_of(Consistency consistency) const {
    return {.prefix = prefix_, .consistency = consistency};
}

Result<void> RingPrefix::commit(Admin& admin, const std::optional<PrefixRule>& before,
                                Consistency consistency) const {
    const PrefixRule rule = rule_of(consistency);
    const auto is_step = [](const StagedChange& change) {
        return change.kind == "remove-rule" ||
               (change.kind == "set-rule" && change.rule.consistency != Consistency::ordinary);
    };
    const auto wanted = consistency == Consistency::ordinary ? std::nullopt : std::optional(rule);
    return commit_rule(admin, {prefix_, before, wanted, note_, is_step}, common_.timeout());
}

std::string RingPrefix::quoted() const { return "'" + printable(prefix_) + "'"; }

int RingPrefix::say(const std::string& remark, const std::vector<std::string>& effects,
                    bool is_committed) const {
    const Reporter reporter = common_.reporter();
    for (const std::string& effect : effects) {
        reporter.remark(effect);
    }
    reporter.remark(remark);
    if (!common_.json()) {
        return exits::done;
    }
    nlohmann::ordered_json object = {{"schema", reporter.schema()}};
    put_bytes(object, "prefix", prefix_);
    object["committed"] = is_committed;
    object["effects"] = effects;
    return print(dumped(object) + "\n");
}

}  // namespace dynamo::cli
