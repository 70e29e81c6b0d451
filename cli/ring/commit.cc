#include "cli/ring/commit.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>

#include "cli/common/cluster/pace.h"
#include "cli/common/cluster/print.h"
#include "cli/common/cluster/transfers.h"
#include "cli/common/io/files.h"
#include "cli/common/tool/connected.h"
#include "cli/ring/plan_output.h"
#include "libdynamo/text/phrases.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo::cli {
namespace {

/// Returns the plan of the staged changes; none if nothing is staged.
Result<std::optional<Plan>> plan_of_staged(Admin& admin) {
    const auto ring = admin.ring();
    if (!ring) {
        return std::unexpected(ring.error());
    }
    if (ring->staged.empty()) {
        return std::nullopt;
    }
    return admin.plan();
}

/// Parses "n9", "n9,z2" or "n9,z2,200".
Result<NodeInfo> node_from_text(const std::string& text) {
    constexpr std::uint64_t most_weight = 10'000;
    const auto first = text.find(',');
    const auto second = first == std::string::npos ? first : text.find(',', first + 1);
    NodeInfo node;
    node.name = text.substr(0, first);
    if (first != std::string::npos) {
        node.zone =
            text.substr(first + 1, second == std::string::npos ? second : second - first - 1);
    }
    if (second != std::string::npos) {
        const auto weight = number_from_text(text.substr(second + 1), most_weight);
        if (!weight || *weight == 0) {
            return fail(Code::bad_request, "'" + text + "': a weight is from 1 to 10000");
        }
        node.weight = static_cast<unsigned>(*weight);
    }
    if (node.name.empty()) {
        return fail(Code::bad_request,
                    "'" + text + "' does not name a node; write NAME[,ZONE[,WEIGHT]]");
    }
    return node;
}

/// Finds the id of a plan in a file. The file may have been saved in another format or encoding, so
/// this takes the first text that looks like an id.
std::optional<std::string> plan_id_in(std::string text) {
    constexpr std::size_t digits = 8;
    std::erase(text, '\0');  // the file may be UTF-16
    for (auto at = text.find("p-"); at != std::string::npos; at = text.find("p-", at + 1)) {
        const auto end = std::min(text.find_first_not_of("0123456789abcdef", at + 2), text.size());
        if (end - at == 2 + digits) {
            return text.substr(at, end - at);
        }
    }
    return std::nullopt;
}

/// Returns the plan id from the argument of --plan: an id, or a file that `plan -o` wrote.
Result<std::string> plan_id_from(const std::string& text) {
    std::string word = text;
    std::erase_if(word, [](char octet) { return octet == ' ' || octet == '\r' || octet == '\n'; });
    if (plan_id_in(word) == word || ::access(text.c_str(), F_OK) != 0) {
        return word;
    }
    constexpr std::size_t most_plan_bytes = std::size_t{64} << 20;
    const auto octets = read_file(text, most_plan_bytes);
    if (!octets) {
        return std::unexpected(octets.error());
    }
    const auto id = plan_id_in(*octets);
    if (!id) {
        return fail(Code::bad_request,
                    fmt::format("{} does not hold a plan; dyn-ring plan -o {} writes one", text,
                                shell_word(text, "FILE")));
    }
    return *id;
}

/// Discards a staged cancel that cannot be committed, as when another one has come first.
void drop_needless_cancel(Admin& admin) {
    const auto ring = admin.ring();
    const auto is_cancel = [](const StagedChange& change) { return change.kind == "discard"; };
    if (ring && !ring->staged.empty() && std::ranges::all_of(ring->staged, is_cancel) &&
        !admin.plan_cancel()) {
        static_cast<void>(admin.stage_discard(false, {}));
    }
}

/// Size limit of a saved ring; the largest has some thousand nodes and changes.
constexpr std::size_t most_saved_bytes = std::size_t{256} << 20;

/// A plan keeps the copies that have arrived, so the same changes get another one while data moves.
bool has_only_moved_on(Admin& admin, const Plan& plan, const std::vector<StagedChange>& staged) {
    const auto present = admin.plan();
    const auto ring = admin.ring();
    return present && ring && present->id != plan.id && ring->number == plan.from &&
           std::ranges::equal(ring->staged, staged, {}, staged_text, staged_text);
}

/// A change does not wait for a node that has gone down meanwhile.
void warn_of_silent_owners(Admin& admin, const Reporter& reporter, const DownReceivers* known) {
    const auto survey = admin.health();
    if (!survey) {
        return;
    }
    for (const MemberReport& member : survey->members) {
        const bool was_told =
            known != nullptr && std::ranges::count(known->names(), member.node.name) > 0;
        if (!member.lives() && member.partitions > 0 && !was_told) {
            reporter.warn(member.node.name +
                          " is down, and gets the copies that it lacks when it is back; see "
                          "dyn-ring check");
        }
    }
}

}  // namespace

void RingCommit::build(App& app) {
    build_plan(app);
    build_commit(app);
    app.verb("wait", "wait until no change is under way").action([this] { return wait(); });
    app.verb("transfers", "print what a change still moves, and what blocks it")
        .action(connected(common_, this, &RingCommit::transfers));
}

void RingCommit::build_plan(App& app) {
    App& plan = app.verb("plan", "print what a commit of the staged changes would do");
    plan.option({.letter = "-o",
                 .name = "--output",
                 .help = "also write the plan to this file, as JSON",
                 .value = "FILE"},
                output_);
    plan.option({.letter = "",
                 .name = "--rate",
                 .help = "bytes per second that each node can move, for the estimated time; "
                         "default: as in the last move, within the limits of throttle",
                 .value = "RATE"},
                [this](const std::string& text) -> Result<void> {
                    const auto rate = rate_from_text(text);
                    if (!rate) {
                        return std::unexpected(rate.error());
                    }
                    rate_ = *rate;
                    return {};
                })
        .excludes = {"--simulate"};  // a saved ring has no sizes, so there is no time to estimate
    plan.option({.letter = "",
                 .name = "--simulate",
                 .help = "plan on a ring file written by save, with --join and --leave instead of "
                         "the staged changes; no node is contacted",
                 .value = "FILE"},
                saved_);
    plan.option({.letter = "",
                 .name = "--join",
                 .help = "add a node, which need not exist; may be repeated",
                 .value = "NAME[,ZONE[,WEIGHT]]",
                 .repeated = true},
                [this](const std::string& text) -> Result<void> {
                    const auto node = node_from_text(text);
                    if (!node) {
                        return std::unexpected(node.error());
                    }
                    what_if_.join.push_back(*node);
                    return {};
                });
    plan.option({.letter = "",
                 .name = "--leave",
                 .help = "remove a member; may be repeated",
                 .value = "NODE",
                 .repeated = true},
                [this](const std::string& text) -> Result<void> {
                    what_if_.leave.push_back(text);
                    return {};
                });
    plan.modes().only_with({"--simulate"}, Elsewhere::refused, {"--join", "--leave"});
    plan.modes().not_with({"--simulate"}, Elsewhere::warned, network_options());
    plan.modes().not_with({"--output -"}, Elsewhere::refused, {"--format human", "--format tsv"});
    plan.action([this] { return this->plan(); });
    App& save = app.verb("save", "write the ring to a file for plan --simulate");
    save.operands({.name = "FILE", .help = "the file to write", .least = 1, .most = 1}, operands_);
    save.action(connected(common_, this, &RingCommit::save));
}

void RingCommit::build_commit(App& app) {
    App& commit = app.verb("commit", "make the staged changes the new ring");
    commit.option({.letter = "",
                   .name = "--plan",
                   .help = "exit 3 unless this is still the plan; give its id, or the file that "
                           "plan -o wrote. Without it, a plan is made and committed in one step",
                   .value = "ID|FILE"},
                  [this](const std::string& text) -> Result<void> {
                      const auto id = plan_id_from(text);
                      if (!id) {
                          return std::unexpected(id.error());
                      }
                      plan_id_ = *id;
                      return {};
                  });
    declare_accept_loss(commit);
    commit.flag({.letter = "",
                 .name = "--wait",
                 .help = "wait until every node knows the new ring and all data has moved"},
                wait_);
    commit.flag({.letter = "",
                 .name = "--accept-outage",
                 .help = "continue although some partitions cannot move, or be written to, while "
                         "nodes are down or a disk is full"},
                accept_outage_);
    commit.action(connected(common_, this, &RingCommit::commit));

    App& cancel = app.verb("cancel", "undo a change that is under way, and discard staged changes");
    declare_accept_loss(cancel);
    cancel.flag({.letter = "",
                 .name = "--wait",
                 .help = "wait until every node knows the ring and all data has moved back"},
                wait_);
    cancel.action(connected(common_, this, &RingCommit::cancel));
}

void RingCommit::declare_accept_loss(App& verb) {
    verb.option({.letter = "",
                 .name = "--accept-loss",
                 .help = "continue although exactly COUNT partitions keep fewer than W copies; "
                         "plan prints that number",
                 .value = "COUNT"},
                [this](const std::string& text) -> Result<void> {
                    constexpr std::uint64_t most = 16384;
                    const auto number = number_from_text(text, most);
                    if (!number) {
                        return std::unexpected(number.error());
                    }
                    accept_loss_ = *number;
                    return {};
                });
}

int RingCommit::say(const nlohmann::ordered_json& fields) const {
    if (!common_.json()) {
        return exits::done;
    }
    nlohmann::ordered_json object = {{"schema", common_.reporter().schema()}};
    object.update(fields);
    return print(dumped(object) + "\n");
}

int RingCommit::nothing_staged(Admin& admin) const {
    const int said = say({{"staged", 0}});
    const auto ring = admin.ring();
    const bool moves = ring && (!ring->moving.empty() || !ring->leaving.empty());
    return said == exits::done
               ? common_.reporter().no(
                     moves ? "nothing is staged; a change is under way: see dyn-ring wait"
                           : "nothing is staged; see dyn-ring join, leave, remove, replace and set")
               : said;
}

int RingCommit::plan() {
    const Reporter reporter = common_.reporter();
    if (saved_) {
        return simulated();
    }
    auto admin = common_.open_admin();
    if (!admin) {
        return reporter.error(admin.error());
    }
    const auto plan = plan_of_staged(*admin);
    if (!plan) {
        return reporter.error(plan.error());
    }
    if (!*plan) {
        return nothing_staged(*admin);
    }
    return show_plan(**plan, estimate_plan(*admin, **plan, {.rate = rate_}));
}

int RingCommit::show_plan(const Plan& plan, const PlanEstimate& costs) const {
    const std::string json = dumped(plan_json(plan, costs)) + "\n";
    if (output_) {
        if (*output_ == "-") {
            return print(json);
        }
        if (const auto written = write_file(*output_, json); !written) {
            return common_.reporter().error(written.error());
        }
    }
    if (common_.json()) {
        return print(json);
    }
    if (common_.format() == Format::tsv) {
        // It has no column for them.
        write_note(staged_lines(costs));
        for (const std::string& note : costs.notes) {
            common_.reporter().warn(note);
        }
        if (is_doubtful(plan, costs)) {
            common_.reporter().warn("a check of this plan has failed; see it without --format tsv");
        }
        return print(plan_tsv(plan, costs));
    }
    return print(plan_text(plan, costs) +
                 (!costs.asked || !costs.returned.empty() ? ""
                  : is_doubtful(plan, costs)
                      ? fmt::format("next: dyn-ring discard, or, if this is intended, {}\n",
                                    commit_command(plan, costs))
                      : fmt::format("next: {}\n", commit_command(plan, costs))));
}

int RingCommit::simulated() {
    const Reporter reporter = common_.reporter();
    const auto octets = read_file(*saved_, most_saved_bytes);
    if (!octets) {
        return reporter.error(octets.error());
    }
    const auto plan = simulate(*octets, what_if_);
    if (!plan) {
        return reporter.error(plan.error(), *saved_);
    }
    return show_plan(*plan, estimate_simulated_plan(*plan));
}

int RingCommit::save(CommonOptions::Operator& with) {
    const Reporter reporter = common_.reporter();
    const auto octets = with.admin.saved_ring();
    if (!octets) {
        return reporter.error(octets.error());
    }
    const auto written = write_file(operands_.front().text, *octets);
    return written ? say({{"ring", with.ring.number}}) : reporter.error(written.error());
}

int RingCommit::commit(Admin& admin) {
    // This ends, because a move has only so many steps.
    while (true) {
        if (const std::optional<int> exit = try_commit(admin)) {
            return *exit;
        }
        common_.reporter().remark("copies have arrived meanwhile, so the plan is made again");
    }
}

std::optional<int> RingCommit::try_commit(Admin& admin) {
    const Reporter reporter = common_.reporter();
    const auto plan = plan_of_staged(admin);
    if (!plan && !plan_id_) {
        return reporter.error(plan.error());
    }
    // The plan does not exist, or was committed already: let the daemon decide.
    if (plan_id_ && (!plan || !*plan || (*plan)->id != *plan_id_)) {
        return make(admin, *plan_id_);
    }
    if (!*plan) {
        return nothing_staged(admin);
    }
    const PlanEstimate costs = estimate_plan(admin, **plan);
    if (!reporter.json() && !plan_id_) {
        write_note(plan_text(**plan, costs));
    }
    if (const auto checked = check_plan(**plan, costs, {.accept_outage = accept_outage_});
        !checked) {
        return reporter.error(
            checked.error(), (*plan)->id,
            costs.returned.empty() ? "if this will pass soon, add --accept-outage" : "");
    }
    // Without --plan the plan was printed, and this is a part of it.
    if (plan_id_) {
        warn(costs);
    }
    const auto number = admin.commit((*plan)->id, accept_loss_);
    if (!number && number.error().code == Code::stale_plan && !plan_id_ &&
        has_only_moved_on(admin, **plan, costs.staged)) {
        return std::nullopt;
    }
    const int exit = report(admin, (*plan)->id, number, &costs.down);
    if (exit == exits::done && (*plan)->losses) {
        reporter.warn("keys that are not found now read as lost; next: dyn-repair lost");
    }
    return exit;
}

int RingCommit::cancel(Admin& admin) {
    const Reporter reporter = common_.reporter();
    // A cancel discards what is staged, so its refusals come first.
    const auto trial = admin.plan_cancel();
    if (!trial) {
        return reporter.error(trial.error());
    }
    if (const std::size_t few = trial->short_partitions.size(); few != accept_loss_) {
        return reporter.error(Error{Code::refused, few_copies_text(few, trial->after.partitions,
                                                                   trial->after.write_quorum)});
    }
    if (const auto staged = admin.stage_discard(true, {}); !staged) {
        return reporter.error(staged.error());
    }
    int exit = exits::done;
    if (const auto plan = admin.plan()) {
        const PlanEstimate costs = estimate_plan(admin, *plan);
        warn(costs);
        exit = make(admin, plan->id, &costs.down);
    } else {
        exit = reporter.error(plan.error());
    }
    if (exit == exits::refused || exit == exits::conflict) {
        drop_needless_cancel(admin);
    }
    return exit;
}

void RingCommit::warn(const PlanEstimate& costs) const {
    std::string text = down_text(costs);
    if (!text.empty()) {
        text.pop_back();
        common_.reporter().partial(text);
    }
}

int RingCommit::make(Admin& admin, const std::string& id, const DownReceivers* down) {
    return report(admin, id, admin.commit(id, accept_loss_), down);
}

int RingCommit::report(Admin& admin, const std::string& id, const Result<std::uint64_t>& number,
                       const DownReceivers* down) {
    const Reporter reporter = common_.reporter();
    if (!number) {
        return refused(admin, id, number.error());
    }
    if (wait_) {
        common_.reporter().remark(
            fmt::format("ring v{} is committed; waiting until all nodes have applied it, which "
                        "they also do without this command",
                        *number));
        const auto at_rest = wait_for(admin, *number);
        if (!at_rest) {
            return told(at_rest.error());
        }
        // A rule that was committed meanwhile has replaced nothing.
        const auto ring = *at_rest == *number ? Result<RingView>() : admin.ring();
        const RingEpoch* const last = ring ? ring->last_change() : nullptr;
        if (!ring || (last != nullptr && last->number > *number)) {
            return reporter.error(Error{Code::stale_plan,
                                        fmt::format("ring {} was committed, but ring {} replaced "
                                                    "it during the wait; see dyn-ring history",
                                                    *number, *at_rest),
                                        {},
                                        Applied::yes},
                                  id);
        }
        warn_of_silent_owners(admin, reporter, down);
    }
    nlohmann::ordered_json object = {
        {"schema", reporter.schema()}, {"plan", id}, {"ring", *number}};
    if (down != nullptr) {
        object["receivers_down"] = down->names();
    }
    return print(common_.json()                    ? dumped(object) + "\n"
                 : common_.format() == Format::tsv ? fmt::format("{}\t{}\n", id, *number)
                                                   : fmt::format("RING v{}\n", *number));
}

int RingCommit::refused(Admin& admin, const std::string& id, Error error) const {
    if (error.code == Code::refused) {
        const auto plan = admin.plan();
        if (plan && plan->id == id && !plan->short_partitions.empty()) {
            if (const auto count = admin.count_keys(plan->short_partitions)) {
                error.message += "; those partitions hold " + keys_text(*count);
            }
        }
    }
    return common_.reporter().error(error, id);
}

int RingCommit::wait() {
    auto with = common_.await_ring(std::chrono::steady_clock::now() + patience());
    if (!with) {
        return common_.reporter().error(with.error());
    }
    const auto at_rest = wait_for(with->admin, with->ring.number);
    return at_rest ? say({{"ring", *at_rest}}) : told(at_rest.error());
}

Result<std::uint64_t> RingCommit::wait_for(Admin& admin, std::uint64_t number) const {
    return wait_with_progress(admin, number, patience());
}

std::chrono::milliseconds RingCommit::patience() const {
    // --timeout applies to one request; a new ring needs some rounds of gossip in addition.
    return common_.timeout() + std::chrono::seconds(30);
}

int RingCommit::told(const Error& still_moves) const {
    return common_.reporter().error(still_moves, {},
                                    "the change stays committed; continue with dyn-ring wait, and "
                                    "see dyn-ring status and dyn-ring transfers");
}

int RingCommit::transfers(Admin& admin) {
    const Reporter reporter = common_.reporter();
    const auto seen = admin.health();
    if (!seen) {
        return reporter.error(seen.error());
    }
    const auto rows = transfers_of(admin, *seen);
    if (seen->lost > 0) {
        reporter.warn(lost_text(seen->lost) + ": keys may be missing; see dyn-repair lost");
    }
    if (common_.json()) {
        auto object = transfers_json(seen->ring, rows);
        put_verdict(object, *seen);
        return print(dumped(object) + "\n");
    }
    if (common_.format() == Format::tsv) {
        return print(transfers_table(rows).tsv());
    }
    const int exit = rows.empty() ? exits::done : print(transfers_table(rows).text());
    if (const std::string progress = seen->progress_text(); seen->moving > 0) {
        reporter.remark(moving_text(seen->moving) + (progress.empty() ? "" : "; " + progress));
    } else if (rows.empty()) {
        reporter.remark("nothing moves");
    }
    return exit;
}

}  // namespace dynamo::cli
