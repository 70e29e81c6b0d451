#include "cli/ring/apply.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/common/cluster/print.h"
#include "cli/common/cluster/transfers.h"
#include "cli/common/io/interrupt.h"
#include "dynamo/plan.h"
#include "libdynamo/text/phrases.h"
#include "libdynamo/text/words.h"

namespace dynamo::cli {
namespace {

constexpr const char* apply_note = "dyn-ring apply";

bool is_member(const ListedNode& node) { return node.hello.state == "member"; }

bool needs_operator(const Error& error) {
    return error.code == Code::refused || error.code == Code::bad_request ||
           error.code == Code::not_permitted || error.code == Code::wrong_cluster ||
           error.code == Code::unknown_op;
}

/// A member also refuses what a rival has just done. The next comparison tells.
std::unexpected<Error> as_temporary(Error error) {
    if (error.code == Code::refused || error.code == Code::bad_request) error.code = Code::busy;
    return std::unexpected(std::move(error));
}

/// Returns them sorted by name. All must answer: a silent one may be a member, or may have lost its
/// data.
Result<std::vector<ListedNode>> ask_listed(Admin& all) {
    std::vector<ListedNode> listed;
    for (const std::string& address : all.options().seeds) {
        auto hello = all.hello_at(address);
        if (!hello) return std::unexpected(hello.error());
        if (hello->state == "removed")
            return fail(Code::refused,
                        address +
                            " was removed from its cluster; leave it out, or start it with an "
                            "empty data directory once it has handed over");
        const auto member = std::ranges::find_if(listed, is_member);
        if (hello->state == "member" && member != listed.end() &&
            member->hello.cluster_id != hello->cluster_id)
            return fail(Code::refused,
                        fmt::format("{} and {} belong to different clusters; start new daemons "
                                    "with --seeds and an empty data directory (keep the old one)",
                                    member->address, address));
        for (const ListedNode& other : listed)
            if (other.hello.node.id == hello->node.id && other.address != address)
                return fail(Code::busy,
                            fmt::format("{} and {} both lead to {}; a name may be outdated",
                                        other.address, address, hello->node.name));
        listed.push_back({address, std::move(*hello)});
    }
    std::ranges::sort(listed, is_named_before, [](const ListedNode& node) {
        return node.hello.node.name + " " + node.hello.node.id;
    });
    return listed;
}

Result<unsigned> stage_wanted(Admin& admin, const WantedChange& change) {
    if (change.kind == "add")
        return admin.stage_join(
            change.address, {change.node.name, change.node.zone, change.node.weight, apply_note});
    if (change.kind == "set") return admin.stage_set(change.node, apply_note);
    return admin.stage_leave(
        change.node, change.kind == "lost" ? Admin::Leaving::lost : Admin::Leaving::hands_over,
        apply_note);
}

bool is_wanted(const StagedChange& staged, const std::vector<WantedChange>& changes) {
    return std::ranges::any_of(changes,
                               [&](const WantedChange& change) { return change.is(staged); });
}

/// Refuses if an operator has staged something that the list does not ask for.
Result<void> check_none_foreign(const RingView& ring, const std::vector<WantedChange>& changes) {
    for (const StagedChange& staged : ring.staged)
        if (!is_wanted(staged, changes) && staged.note != apply_note)
            return fail(
                Code::refused,
                fmt::format(
                    "another change is staged ({}); run dyn-ring commit or dyn-ring discard first",
                    staged_text(staged)));
    return {};
}

/// Returns the changes that are not staged yet. Discards what an apply with another list has left.
Result<std::vector<WantedChange>> unstaged(Admin& admin, const std::string& member,
                                           const std::vector<WantedChange>& changes) {
    const auto ring = admin.ring_at(member);
    if (!ring) return std::unexpected(ring.error());
    if (const auto alone = check_none_foreign(*ring, changes); !alone)
        return std::unexpected(alone.error());
    auto missing = changes;
    bool has_leftovers = false;
    for (const StagedChange& staged : ring->staged) {
        std::erase_if(missing, [&](const WantedChange& change) { return change.is(staged); });
        has_leftovers = has_leftovers || !is_wanted(staged, changes);
    }
    if (!has_leftovers) return missing;
    const auto discarded = admin.stage_discard(false, apply_note);
    return discarded ? Result<std::vector<WantedChange>>(changes) : as_temporary(discarded.error());
}

/// Refuses all that dyn-ring commit does only with an option.
Result<void> check_unattended(Admin& admin, const Plan& plan) {
    const bool loses =
        plan.losses && !(plan.losses->without_copy.empty() && plan.losses->without_writes.empty() &&
                         plan.losses->without_majority.empty());
    if (loses || !plan.short_partitions.empty())
        return fail(Code::refused,
                    "partitions would keep too few copies, so the change is only staged; see "
                    "dyn-ring plan, then commit or discard it");
    if (const auto checked = check_plan(plan, estimate_plan(admin, plan)); !checked)
        return fail(Code::busy, checked.error().message);
    return {};
}

/// It changes neither: that would move data, and undo what an operator has set.
void warn_of_placement(const Reporter& reporter, const RingView& ring,
                       const std::vector<ListedNode>& listed) {
    for (const ListedNode& one : listed) {
        const NodeInfo& started = one.hello.node;
        const auto member = std::ranges::find(ring.nodes, started.id, &NodeInfo::id);
        if (member == ring.nodes.end()) continue;
        const std::string text = unused_placement_text(member->name, {started.zone, started.weight},
                                                       {member->zone, member->weight});
        if (!text.empty()) reporter.advise(printable(text));
    }
}

void advise_of_unlisted(const Reporter& reporter, const WantedChanges& wanted) {
    if (!wanted.unlisted.empty())
        reporter.advise("not listed, but still in the ring: " + names_text(wanted.unlisted) +
                        "; see --remove-others");
}

}  // namespace

void RingApply::build(App& app) {
    App& apply = app.verb("apply",
                          "make these daemons members, creating the cluster if there is none, and "
                          "wait for the data. Safe to repeat, also from several places at once");
    apply.operands(
        {.name = "HOST:PORT...", .help = "their addresses for clients", .least = 1, .most = 1000},
        addresses_);
    apply.flag({.letter = "",
                .name = "--replace-lost",
                .help = "a daemon with an empty data directory replaces the member of its name, "
                        "whose data is gone for good"},
               allowed_.lost);
    apply.flag({.letter = "",
                .name = "--remove-others",
                .help = "members that are not listed hand over their data and leave"},
               allowed_.others);
    apply.option(
        {.letter = "",
         .name = "--wait-for",
         .help =
             "time limit for daemons to answer, and for a transfer without progress; default: 5m",
         .value = "TIME"},
        timeout_);
    apply.flag({.letter = "",
                .name = "--dry-run",
                .help = "print the changes that it would make, and make none; exit 1 if there are "
                        "any"},
               dry_run_);
    apply.action([this] { return run(); });
}

int RingApply::run() {
    using std::chrono::steady_clock;
    const Reporter reporter = common_.reporter();
    ClientOptions options = common_.client_options();
    options.cluster.clear();  // waiting daemons have none
    options.seeds.clear();
    for (const Operand& operand : addresses_)
        std::ranges::move(split_at_commas(operand.text), std::back_inserter(options.seeds));
    const auto end = steady_clock::now() + timeout_;
    for (std::string told;;) {
        // Anew each time: a name may have another address by now.
        auto all = Admin::open(options);
        const auto done = all ? step(*all) : std::unexpected(all.error());
        if (done && *done) return **done;
        Error error = done ? Error{Code::busy, "the ring is still changing"} : done.error();
        if (needs_operator(error)) return reporter.error(error);
        if (steady_clock::now() >= end)
            return reporter.error({Code::timed_out, "gave up after " + age_text(timeout_.count()) +
                                                        ": " + error.message},
                                  {}, "run the command again");
        if (!done && std::exchange(told, error.message) != error.message)
            reporter.remark("waiting: " + printable(error.message));
        sleep_until(steady_clock::now() + std::chrono::milliseconds(250));
    }
}

Result<std::optional<int>> RingApply::step(Admin& all) {
    const auto listed = ask_listed(all);
    if (!listed) return std::unexpected(listed.error());
    const auto member = std::ranges::find_if(*listed, is_member);
    if (member == listed->end() && dry_run_) {
        WantedChanges founders;
        for (const ListedNode& node : *listed) founders.changes.push_back({"add", node.hello.node});
        return tell(founders, 0);
    }
    if (member == listed->end()) {
        if (const auto created = create(all, *listed); !created)
            return std::unexpected(created.error());
        return std::nullopt;
    }
    ClientOptions options = common_.client_options();
    options.seeds = {member->address};
    options.routing = Routing::any;
    auto admin = Admin::open(options);
    const auto cluster = admin ? admin->health() : std::unexpected(admin.error());
    if (!cluster) return std::unexpected(cluster.error());
    const auto wanted = wanted_changes(*cluster, *listed, allowed_);
    if (!wanted) return std::unexpected(wanted.error());
    if (dry_run_ || wanted->changes.empty())
        warn_of_placement(common_.reporter(), cluster->ring, *listed);
    if (dry_run_) {
        const auto alone = wanted->changes.empty()
                               ? Result<void>()
                               : check_none_foreign(cluster->ring, wanted->changes);
        if (!alone) return std::unexpected(alone.error());
        return tell(*wanted, cluster->ring.number);
    }
    if (wanted->changes.empty()) return finish(all, cluster->ring, *wanted);
    if (const auto made = commit(*admin, member->address, wanted->changes); !made)
        return std::unexpected(made.error());
    return std::nullopt;
}

/// Only the daemons know which of them is the first seed.
Result<void> RingApply::create(Admin& all, const std::vector<ListedNode>& listed) {
    std::optional<Error> why;
    for (const ListedNode& node : listed) {
        const auto created = all.create_cluster_at(node.address);
        if (created) {
            has_changed_ = true;
            common_.reporter().remark("the cluster is created at " +
                                      printable(node.hello.node.name));
            return {};
        }
        if (!why || (needs_operator(*why) && !needs_operator(created.error())))
            why = Error{created.error().code,
                        node.hello.node.name + " creates no cluster: " + created.error().message};
    }
    why->message += why->code == Code::refused ? "; list that node too" : "";
    return std::unexpected(*why);
}

Result<void> RingApply::commit(Admin& admin, const std::string& member,
                               const std::vector<WantedChange>& changes) {
    const auto missing = unstaged(admin, member, changes);
    if (!missing) return std::unexpected(missing.error());
    for (const WantedChange& change : *missing)
        if (const auto staged = stage_wanted(admin, change); !staged)
            return as_temporary(staged.error());
    const auto plan = admin.plan();
    if (!plan) return as_temporary(plan.error());
    // After the plan: whatever is staged later makes that stale.
    const auto left = unstaged(admin, member, changes);
    if (!left) return std::unexpected(left.error());
    if (!left->empty()) return fail(Code::busy, "another command changes the ring");
    if (auto safe = check_unattended(admin, *plan); !safe) return safe;
    const auto number = admin.commit(plan->id);
    if (!number) return as_temporary(number.error());
    has_changed_ = true;
    std::string made;
    for (const WantedChange& change : changes)
        made += fmt::format("{}{} {}", made.empty() ? "" : ", ", change.kind,
                            printable(change.node.name));
    common_.reporter().remark(fmt::format("ring v{} is committed: {}", *number, made));
    return {};
}

int RingApply::tell(const WantedChanges& wanted, std::uint64_t ring) const {
    const Reporter reporter = common_.reporter();
    if (ring == 0) reporter.remark("no daemon is a member, so a cluster would be created");
    advise_of_unlisted(reporter, wanted);
    auto changes = nlohmann::ordered_json::array();
    std::string lines;
    for (const WantedChange& change : wanted.changes) {
        const NodeInfo& node = change.node;
        changes.push_back({{"kind", change.kind}});
        changes.back().update(node_json(node));
        lines += common_.format() == Format::tsv
                     ? fmt::format("{}\t{}\t{}\n", change.kind, printable(node.name),
                                   node.client_address)
                     : staged_text({change.kind, node, 0, {}}) + "\n";
    }
    const nlohmann::ordered_json object = {{"schema", reporter.schema()},
                                           {"ring", ring},
                                           {"changes", changes},
                                           {"unlisted", wanted.unlisted}};
    const int exit = print(common_.json() ? dumped(object) + "\n" : lines);
    return exit == exits::done && !wanted.changes.empty() ? exits::no : exit;
}

int RingApply::finish(Admin& all, const RingView& ring, const WantedChanges& wanted) const {
    const Reporter reporter = common_.reporter();
    advise_of_unlisted(reporter, wanted);
    for (const std::string& note : size_notes(ring)) reporter.warn(note);
    // Progress shows only from time to time.
    const auto number = wait_with_progress(all, ring.number, timeout_ + std::chrono::seconds(30));
    if (!number) return reporter.error(number.error(), {}, "see dyn-ring transfers");
    const nlohmann::ordered_json object = {{"schema", reporter.schema()},
                                           {"ring", *number},
                                           {"changed", has_changed_},
                                           {"unlisted", wanted.unlisted}};
    return print(common_.json()                    ? dumped(object) + "\n"
                 : common_.format() == Format::tsv ? fmt::format("{}\n", *number)
                                                   : fmt::format("RING v{}\n", *number));
}

}  // namespace dynamo::cli
