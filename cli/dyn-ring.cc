// dyn-ring: shows the ring of a cluster and changes it (paper sections 4.2, 4.8).
#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "cli/common/cluster/pace.h"
#include "cli/common/cluster/print.h"
#include "cli/common/tool/connected.h"
#include "cli/common/tool/only_seed.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "cli/ring/apply.h"
#include "cli/ring/commit.h"
#include "cli/ring/drain.h"
#include "cli/ring/heal.h"
#include "cli/ring/ok_to_stop.h"
#include "cli/ring/prefix.h"
#include "cli/ring/probe.h"
#include "cli/ring/staging.h"
#include "cli/ring/view/look.h"
#include "dynamo/health.h"

namespace dynamo::cli {
namespace {

Result<ClusterHealth> ask_health(const CommonOptions& common) {
    auto admin = common.open_prompt_admin();
    return admin ? admin->health() : std::unexpected(admin.error());
}

class RingTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    int status(const ClusterHealth& survey);
    int check(const ClusterHealth& seen);
    int cleanup(const ClusterHealth& seen);
    int where(CommonOptions::Operator& with);

    CommonOptions common_{"dyn-ring"};
    RingLook look_{common_};
    RingStaging staging_{common_};
    RingCommit commit_{common_};
    RingApply apply_{common_};
    RingHeal heal_{common_};
    RingProbe probe_{common_};
    RingOkToStop ok_to_stop_{common_};
    RingDrain drain_{common_};
    RingPrefix prefix_{common_};
    Throttle throttle_{common_};
    std::vector<Operand> operands_;
};

Spec RingTool::spec() {
    return {
        .name = "dyn-ring",
        .brief = "show the ring of a cluster and change it",
        .about =
            "Changes are staged, planned, then committed. Nothing happens before the commit, and a "
            "commit is refused if the ring has changed since its plan. Node failures never change "
            "which nodes own what; only these commands do.",
        .build = [this](App& app) { build(app); },
        .common = {"status", "check", "where", "join", "leave", "remove", "replace", "set", "plan",
                   "commit", "transfers", "cancel", "drain"},
        .examples = {{"dyn-ring status", "Show the whole cluster on one screen."},
                     {"dyn-ring check || dyn-ring status", "Check the cluster in a script."},
                     {"dyn-ring ok-to-stop n2 --wipe || dyn-ring status",
                      "Ask whether the data of a node may be deleted."},
                     {"dyn-ring join 127.0.0.1:7110 127.0.0.1:7120 && dyn-ring plan",
                      "Stage two new daemons and see what a commit would do."},
                     {"dyn-ring commit --wait",
                      "Commit the staged changes, and wait until the data has moved."},
                     {"dyn-ring leave n2 && dyn-ring commit --wait",
                      "Move all data off a node, and remove it."},
                     {"dyn-ring replace n2 127.0.0.1:7140 --lost && dyn-ring plan --rate 40MiB",
                      "Replace a node whose disk is lost."},
                     {"dyn-ring out n2 && dyn-ring commit --wait",
                      "Make the copies of a node that is down again on the others."},
                     {"dyn-ring heal --after 10m --dry-run",
                      "Show which node a timer would take out or in."},
                     {"dyn-ring replication --copies 5 && dyn-ring commit --wait",
                      "Keep five copies of each key."},
                     {"dyn-ring remove n2 n3 --lost --without-majority && dyn-ring plan",
                      "Go on after most members are gone for good."},
                     {"dyn-ring drain n2 --timeout 1m && ssh n2 reboot",
                      "Reboot a node without failed requests."},
                     {"dyn-ring prefix session: --ttl 8h --commit",
                      "Let all keys that begin with session: end after 8 hours."},
                     {"dyn-ring leave h5-1 h5-2 && dyn-ring commit --wait",
                      "Empty a machine that runs two nodes."},
                     {"dyn-ring where cart:7", "Show which nodes hold a key."},
                     {"dyn-ring transfers", "Show what a change still moves, and what blocks it."},
                     {"dyn-ring cancel --wait", "Undo a change that is under way."},
                     {"dyn-ring diff 2 3", "Compare the owners before and after a change."},
                     {"dyn-ring show", "Show which node owns which partitions."},
                     {"dyn-ring show --svg ring.svg", "Draw the ring for a web page."},
                     {"dyn-ring report --html report.html",
                      "Write all that is known of the cluster to one page."},
                     {"dyn-ring show --partition 57",
                      "Show the owners of one partition, in order."},
                     {"dyn-ring rtt --count 20", "Find a node that is slow to reach, or down."},
                     {"dyn-ring history", "Show which node joined when."}},
        .exits = with_failures(
            {{exits::done, "done; check: healthy"},
             {exits::no,
              "check: not healthy; probe: alive, but not ready; ok-to-stop: not now; cleanup: "
              "copies are left; rtt: a "
              "node did not answer; plan and "
              "commit: nothing is staged; rebalance: nothing would move; diff: the rings differ"},
             {exits::conflict,
              "the ring or the staged changes are not those of the plan; commit --wait: another "
              "change replaced this one"},
             {exits::maybe_applied,
              "too few nodes answered in time, and a change may have been made; wait: data is "
              "still moving; drain: the nodes are drained, but still busy"},
             {exits::refused,
              "copies would be lost, requests would fail, a node cannot take its part, or too many "
              "changes are under way; the message says what to do"},
             {exits::partial,
              "throttle: some nodes did not answer; the others have the new rate; show --sizes: "
              "some sizes are unknown"}}),
    };
}

void RingTool::build(App& app) {
    app.verb("status", "print the nodes, their shares, staged changes, and a one-line verdict")
        .action(connected(common_, this, &RingTool::status, ask_health));
    app.verb("check", "exit 0 if the cluster is healthy, else print the reasons and exit 1")
        .action(connected(common_, this, &RingTool::check, ask_health));
    probe_.build(app);
    ok_to_stop_.build(app);
    app.verb("cleanup",
             "exit 0 if no node holds copies that other nodes own now, else list those nodes and "
             "exit 1. The nodes deliver and drop such copies on their own")
        .action(connected(common_, this, &RingTool::cleanup, ask_health));
    App& where = app.verb("where", "print position, partition and nodes of keys");
    where.operands(
        {.name = "KEY...", .help = "the keys", .least = 1, .most = 1'000'000, .keys = 1'000'000},
        operands_);
    where.action(connected(common_, this, &RingTool::where));
    look_.build(app);
    staging_.build(app);
    prefix_.build(app);
    commit_.build(app);
    apply_.build(app);
    heal_.build(app);
    drain_.build(app);
    throttle_.build(app);
    common_.declare(app, {.formats = {"human", "json", "tsv"}, .keys = true});
    app.modes().only_with({"where", "prefix"}, Elsewhere::warned, {"--key-encoding"});
    app.modes().not_with(
        {"check", "join", "leave", "remove", "replace", "set", "rebalance", "discard", "save",
         "wait", "drain", "undrain", "report", "ok-to-stop", "out", "in", "heal"},
        Elsewhere::warned, {"--format tsv"});
    app.modes().not_with({"apply"}, Elsewhere::warned, {"--seed"});
    explain_only_seed(app, common_);
}

int RingTool::status(const ClusterHealth& survey) {
    return print(common_.json()                    ? dumped(status_json(survey)) + "\n"
                 : common_.format() == Format::tsv ? status_tsv(survey)
                                                   : status_text(survey));
}

int RingTool::cleanup(const ClusterHealth& seen) {
    auto nodes = nlohmann::ordered_json::array();
    Table table({{"NODE"}, {"PARTITIONS", true}});
    for (const auto* reports : {&seen.members, &seen.leaving}) {
        for (const MemberReport& report : *reports) {
            // The number is unknown for a node that does not answer.
            const bool tells = report.answers() && report.work.error.empty();
            if (report.work.leaving > 0 || !tells) {
                nodes.push_back({{"name", as_utf8(report.node.name)}, {"partitions", nullptr}});
                if (tells) {
                    nodes.back()["partitions"] = report.work.leaving;
                }
                table.add({report.node.name, tells ? std::to_string(report.work.leaving) : "-"});
            }
        }
    }
    const bool clean = nodes.empty();
    const nlohmann::ordered_json object = {
        {"schema", common_.reporter().schema()}, {"clean", clean}, {"nodes", std::move(nodes)}};
    const bool tsv = common_.format() == Format::tsv;
    const int printed = common_.json() ? print(dumped(object) + "\n")
                        : clean        ? exits::done
                                       : print(tsv ? table.tsv() : table.text());
    return printed == exits::done && !clean ? exits::no : printed;
}

int RingTool::check(const ClusterHealth& seen) {
    std::string out;
    if (common_.json()) {
        nlohmann::ordered_json object = {{"schema", common_.reporter().schema()}};
        put_reasons(object, seen);
        put_verdict(object, seen);
        out = dumped(object) + "\n";
    } else if (seen.healthy()) {
        out = "healthy\n";
    } else {
        for (const ClusterHealth::Reason& reason : seen.reasons) {
            out += fmt::format("{}; next: {}\n", reason.what, reason.next);
        }
        if (!seen.effect.empty()) {
            out.insert(seen.is_outage ? 0 : out.size(), seen.effect + "\n");
        }
    }
    const int printed = print(out);
    if (const std::string progress = seen.progress_text(); !progress.empty()) {
        common_.reporter().remark(progress);
    }
    for (const std::string& note : seen.notes) {
        common_.reporter().remark(note);
    }
    return printed == exits::done && !seen.healthy() ? exits::no : printed;
}

int RingTool::where(CommonOptions::Operator& with) {
    const Reporter reporter = common_.reporter();
    const RingView& ring = with.ring;
    const auto names = [](const std::vector<NodeInfo>& nodes) {
        std::vector<std::string> list;
        std::ranges::transform(nodes, std::back_inserter(list), &NodeInfo::name);
        return list.empty() ? "-" : fmt::format("{}", fmt::join(list, ","));
    };
    Table table({{"KEY"}, {"POSITION"}, {"PARTITION", true}, {"NODES"}, {"FALLBACKS"}});
    std::string json;
    for (const Operand& operand : operands_) {
        const auto key = common_.key_from_text(operand.text);
        if (!key) {
            return reporter.error(key.error());
        }
        const Place place = place_of(ring, *key);
        json += dumped(place_json(place)) + "\n";
        table.add({printable(operand.text), place.position, std::to_string(place.partition),
                   names(place.nodes), names(place.fallbacks)});
    }
    return print(common_.json()                    ? json
                 : common_.format() == Format::tsv ? table.tsv()
                                                   : table.text());
}

}  // namespace

int ring_main(int count, char** words) {
    RingTool tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
