#include "cli/ring/heal.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <thread>

#include "cli/common/io/output.h"

namespace dynamo::cli {
namespace {

/// A member is heard about once a second.
constexpr std::chrono::seconds min_after{2};
/// When another pass or an operator commits at the same time, this one looks again.
constexpr int max_attempts = 20;
constexpr std::chrono::milliseconds between_attempts{250};

bool has_met_another_commit(const Error& error) {
    return error.code == Code::stale_plan || error.code == Code::busy;
}

std::vector<std::string> names_of_nodes(const std::vector<NodeInfo>& nodes) {
    std::vector<std::string> names(nodes.size());
    std::ranges::transform(nodes, names.begin(), &NodeInfo::name);
    return names;
}

}  // namespace

void RingHeal::build(App& app) {
    App& verb = app.verb(
        "heal",
        "take out a member that is down, and take it back when it is up again; for a timer");
    verb.option(
        {.letter = "",
         .name = "--after",
         .help = "how long a member must have been down, or up again; from 2s to 24h; required",
         .value = "TIME"},
        options_.after);
    verb.count({.letter = "",
                .name = "--max",
                .help = "refuse while more nodes are down whose copies are missing; default: 1",
                .value = "N"},
               options_.max_down);
    verb.flag(
        {.letter = "", .name = "--dry-run", .help = "print what it would do, and change nothing"},
        is_dry_run_);
    verb.action([this] { return run(); });
}

int RingHeal::run() {
    const Reporter reporter = common_.reporter();
    if (options_.after < min_after) {
        return reporter.usage(Error{Code::bad_request, "heal needs --after with at least 2s"},
                              "choose a time that no reboot takes, such as --after 10m");
    }
    auto prompt = common_.open_prompt_admin();
    auto admin = common_.open_admin();
    if (!prompt || !admin) {
        return reporter.error(prompt ? admin.error() : prompt.error());
    }
    for (int attempt = 1;; ++attempt) {
        const auto outcome = try_once(*prompt, *admin);
        if (outcome) {
            return say(*outcome);
        }
        if (!has_met_another_commit(outcome.error()) || attempt == max_attempts) {
            return reporter.error(outcome.error());
        }
        std::this_thread::sleep_for(between_attempts);
    }
}

/// `prompt` does not wait for nodes that are down.
Result<RingHeal::Outcome> RingHeal::try_once(Admin& prompt, Admin& admin) const {
    const auto survey = prompt.health();
    if (!survey) {
        return std::unexpected(survey.error());
    }
    auto healing = choose_healing(*survey, options_);
    if (!healing) {
        return std::unexpected(healing.error());
    }
    if (healing->is_empty()) {
        return Outcome{std::move(*healing), survey->ring.number};
    }
    const std::vector<std::string> out = healing->all_out(survey->ring);
    const auto plan = admin.plan_out(out);
    // Against a later ring the refusal or the plan is not that of this survey.
    if (const auto ring = admin.ring(); ring && ring->number != survey->ring.number) {
        return fail(Code::stale_plan, "the ring has changed meanwhile; try again");
    }
    if (!plan) {
        return std::unexpected(plan.error());
    }
    if (auto fits = check_healing(survey->ring, *plan, estimate_plan(prompt, *plan)); !fits) {
        return std::unexpected(fits.error());
    }
    if (is_dry_run_) {
        return Outcome{std::move(*healing), survey->ring.number, plan->moves};
    }
    // Passes on several hosts ask the same member, which takes one commit at a time.
    const auto asked = std::ranges::find_if(survey->members, &MemberReport::answers);
    if (asked == survey->members.end()) {
        return fail(Code::unreachable, "no member answers; see dyn-ring check");
    }
    const auto ring = admin.commit_out(survey->ring.number, out, std::string(heal_note),
                                       asked->node.client_address);
    if (!ring) {
        return std::unexpected(ring.error());
    }
    return Outcome{std::move(*healing), *ring, plan->moves};
}

int RingHeal::say(const Outcome& outcome) const {
    const Reporter reporter = common_.reporter();
    const Healing& healing = outcome.healing;
    if (common_.json()) {
        return print(dumped({{"schema", reporter.schema()},
                             {"ring", outcome.ring},
                             {"out", names_of_nodes(healing.out)},
                             {"in", names_of_nodes(healing.in)},
                             {"moves", outcome.moves},
                             {"dry_run", is_dry_run_},
                             {"notes", healing.waits}}) +
                     "\n");
    }
    for (const std::string& sentence : healing.waits) {
        reporter.remark(sentence);
    }
    std::string lines;
    for (const NodeInfo& node : healing.out) {
        lines += fmt::format("out\t{}\n", node.name);
    }
    for (const NodeInfo& node : healing.in) {
        lines += fmt::format("in\t{}\n", node.name);
    }
    const int exit = print(lines);
    if (healing.is_empty()) {
        reporter.remark("nothing to do");
    } else if (is_dry_run_) {
        reporter.remark(fmt::format("copies to move: {}; nothing was changed", outcome.moves));
    } else {
        reporter.remark(fmt::format("ring v{} is committed; copies to move: {}; see dyn-ring wait",
                                    outcome.ring, outcome.moves));
    }
    return exit;
}

}  // namespace dynamo::cli
