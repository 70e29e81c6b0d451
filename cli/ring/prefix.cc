#include "cli/ring/prefix.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/common/cluster/prefix_search.h"
#include "cli/common/cluster/print.h"
#include "cli/common/cluster/wait.h"
#include "cli/common/kv/key_list.h"

namespace dynamo::cli {
namespace {

using Consistency = PrefixRule::Consistency;

constexpr std::chrono::hours longest_ttl{24 * 366 * 100};

/// Returns the rule of exactly this prefix, as the staged changes leave it.
std::optional<PrefixRule> rule_to_be(const RingView& ring, const std::string& prefix) {
    std::optional<PrefixRule> rule;
    const auto present = std::ranges::find(ring.rules, prefix, &PrefixRule::prefix);
    if (present != ring.rules.end()) {
        rule = *present;
    }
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
    const auto present = std::ranges::find(ring.rules, prefix, &PrefixRule::prefix);
    return present == ring.rules.end() ? Consistency::ordinary : present->consistency;
}

/// Refuses if a commit would also make changes that others have staged.
Result<void> check_alone(const RingView& ring, const std::string& prefix) {
    const auto is_own = [&](const StagedChange& change) {
        return (change.kind == "set-rule" || change.kind == "remove-rule") &&
               change.rule.prefix == prefix;
    };
    if (std::ranges::all_of(ring.staged, is_own)) {
        return {};
    }
    return fail(Code::refused,
                "other changes are staged, which this command would commit as well; commit or "
                "discard them first");
}

}  // namespace

void RingPrefix::build(App& app) {
    App& verb = app.verb(
        "prefix", "print the rules for keys with certain prefixes, or stage a change of one");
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
    verb.option({.letter = "", .name = "--note", .help = "kept with the change", .value = "TEXT"},
                note_);
    verb.modes().define("PREFIX", [this] { return !operands_.empty(); });
    verb.modes().only_with({"PREFIX"}, Elsewhere::warned, {"--note"});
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
    return !changes      ? list(with->ring)
           : consistent_ ? make_consistent(with->admin, with->ring)
           : remove_     ? remove(with->admin, with->ring)
                         : stage(with->admin, with->ring);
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
    return print(plain ? table.tsv() : table.text());
}

int RingPrefix::stage(Admin& admin, const RingView& ring) {
    const Reporter reporter = common_.reporter();
    const auto before = rule_to_be(ring, prefix_);
    PrefixRule rule = before.value_or(PrefixRule{.prefix = prefix_});
    rule.ttl_ms = ttl_ms_.value_or(rule.ttl_ms);
    rule.last_write_wins = rule.last_write_wins || last_write_wins_;
    if (rule == before) {
        return reporter.usage(Error{Code::bad_request, "that is the rule already, or it is staged"},
                              "see dyn-ring prefix and dyn-ring status");
    }
    const auto staged = admin.stage_rule(rule, note_);
    return staged ? say("the rule is staged; next: dyn-ring commit")
                  : reporter.error(staged.error(), quoted());
}

int RingPrefix::remove(Admin& admin, const RingView& ring) {
    const Reporter reporter = common_.reporter();
    const Consistency present = present_consistency(ring, prefix_);
    if (present == Consistency::ordinary) {
        const auto staged = admin.stage_rule_removal(prefix_, note_);
        return staged ? say("the removal is staged; next: dyn-ring commit")
                      : reporter.error(staged.error(), quoted());
    }
    Result<void> done = check_alone(ring, prefix_);
    if (done && present == Consistency::open) {
        done = close_empty(admin);
    }
    if (done) {
        done = commit(admin, Consistency::ordinary);
    }
    return done ? say("the keys are ordinary again") : reporter.error(done.error(), quoted());
}

/// Refuses further writes under a consistent prefix, if it has no keys.
Result<void> RingPrefix::close_empty(Admin& admin) const {
    if (auto empty = check_no_keys(admin, prefix_); !empty) {
        return empty;
    }
    if (auto closed = commit(admin, Consistency::closed); !closed) {
        return closed;
    }
    auto empty = check_no_keys(admin, prefix_);
    if (!empty) {
        if (auto open = commit(admin, Consistency::open); !open) {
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
    Result<void> done = check_alone(ring, prefix_);
    if (done && present == Consistency::ordinary) {
        // Keys that exist already cause no interruption of writes.
        done = check_no_keys(admin, prefix_);
        if (done) {
            done = commit(admin, Consistency::closed);
        }
    }
    if (!done) {
        return reporter.error(done.error(), quoted());
    }
    done = check_no_keys(admin, prefix_);
    if (done) {
        done = commit(admin, Consistency::open);
        return done ? say("the prefix is consistent")
                    : reporter.error(done.error(), quoted(),
                                     "its keys refuse writes; run this command again");
    }
    const auto back = commit(admin, Consistency::ordinary);
    return reporter.error(
        done.error(), quoted(),
        back
            ? ""
            : fmt::format("its keys refuse writes until dyn-ring prefix '{}' --remove succeeds: {}",
                          printable(prefix_), back.error().message));
}

Result<void> RingPrefix::commit(Admin& admin, Consistency consistency) const {
    const auto staged =
        consistency == Consistency::ordinary
            ? admin.stage_rule_removal(prefix_, note_)
            : admin.stage_rule({.prefix = prefix_, .consistency = consistency}, note_);
    return staged ? commit_and_wait(admin, common_.timeout()) : std::unexpected(staged.error());
}

std::string RingPrefix::quoted() const { return "'" + printable(prefix_) + "'"; }

int RingPrefix::say(const std::string& remark) const {
    const Reporter reporter = common_.reporter();
    reporter.remark(remark);
    if (!common_.json()) {
        return exits::done;
    }
    nlohmann::ordered_json object = {{"schema", reporter.schema()}};
    put_bytes(object, "prefix", prefix_);
    return print(dumped(object) + "\n");
}

}  // namespace dynamo::cli
