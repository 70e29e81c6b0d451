#include "cli/repair/gc.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "cli/common/cluster/pace.h"
#include "cli/common/io/interrupt.h"
#include "cli/repair/upkeep.h"

namespace dynamo::cli {
namespace {

constexpr auto between_looks = std::chrono::milliseconds(500);

/// The text for a reason, about the node itself and about a member. {0} is the member, {1} the
/// number.
struct Words {
    std::string_view reason;
    std::string_view own;
    std::string_view of_member;
};
constexpr std::array<Words, 13> words = {{
    {"starting", "is starting, and has not heard from all members yet", "{0} is starting"},
    {"out_of_date", "has outdated data, and asks the other members about it", ""},
    {"rebuilding", "is rebuilding partitions ({1})", ""},
    {"uncounted", "cannot count its hints", ""},
    {"strays", "holds records of partitions that it does not own ({1})", ""},
    {"damaged", "cannot read records ({1})", ""},
    {"registers", "removes deleted consistent keys when all their owners answer ({1})", ""},
    {"hints", "", "holds hints for {0} ({1})"},
    {"silent", "", "{0} has been silent for {1}"},
    {"other_ring", "", "{0} has another ring version"},
    {"behind", "", "{0} stays at fence {1}"},
    {"refuses", "", "{0} is not ready to compare"},
    {"differs", "", "{0} holds records that differ or have changed recently ({1})"},
}};

std::string text_of(const RingView& ring, const PurgeWait& wait) {
    const auto* const at = std::ranges::find(words, wait.reason, &Words::reason);
    const std::string node = wait.node_id.empty() ? "" : name_of(ring, wait.node_id);
    const std::string number = wait.reason == "silent"
                                   ? age_text(static_cast<std::int64_t>(wait.number))
                                   : fmt::format("{}", wait.number);
    const std::string_view said = at == words.end()      ? ""
                                  : wait.node_id.empty() ? at->own
                                                         : at->of_member;
    // A newer daemon may have a reason that this tool does not know.
    if (said.empty()) {
        return fmt::format("{}{}{} {}", wait.reason, node.empty() ? "" : " ", node, wait.number);
    }
    return fmt::format(fmt::runtime(said), node, number);
}

std::string reasons_of(const RingView& ring, const PurgeStatus& status) {
    std::string text;
    for (const PurgeWait& wait : status.waits) {
        text += (text.empty() ? "" : "; ") + text_of(ring, wait);
    }
    if (!text.empty()) {
        return text;
    }
    return status.records == 0
               ? "-"
               : "the next step, in " + age_text(static_cast<std::int64_t>(status.next_ms));
}

nlohmann::ordered_json json_of(const RingView& ring, const std::string& node,
                               const std::optional<PurgeStatus>& status, std::uint64_t reduced) {
    nlohmann::ordered_json row = {{"node", node}, {"answers", status.has_value()}};
    if (!status) {
        return row;
    }
    row["fence"] = status->fence;
    row["needed"] = status->needed;
    row["kept"] = status->records;
    row["due"] = status->due;
    row["reduced"] = reduced;
    row["next_ms"] = status->next_ms;
    auto& waits = row["waits"] = nlohmann::ordered_json::array();
    for (const PurgeWait& wait : status->waits) {
        nlohmann::ordered_json one = {{"reason", wait.reason}};
        if (!wait.node_id.empty()) {
            one["node"] = name_of(ring, wait.node_id);
        }
        one["number"] = wait.number;
        waits.push_back(std::move(one));
    }
    return row;
}

}  // namespace

void Gc::build(App& app) {
    App& verb = app.verb("gc", "remove the tombstones that all nodes have seen");
    declare_node(verb, nodes_, "only records at this node");
    verb.flag({.letter = "",
               .name = "--dry-run",
               .help = "print what is kept and why, and change nothing"},
              dry_run_);
    verb.option({.letter = "",
                 .name = "--wait",
                 .help = "how long to wait for the removal; default: 60s",
                 .value = "TIME"},
                patience_)
        .excludes = {"--dry-run"};
    verb.action([this] { return run(); });
}

bool Gc::is_chosen(const NodeInfo& node) const {
    return nodes_.empty() || std::ranges::count(nodes_, node.name) > 0 ||
           std::ranges::count(nodes_, node.client_address) > 0;
}

/// Chooses the nodes to ask. All owners reduce a record together, and any of them can start it, so
/// all nodes are asked even if the result of one is wanted.
Result<std::vector<NodeInfo>> Gc::nodes_asked(const RingView& ring) const {
    auto chosen = nodes_chosen(ring, nodes_);
    return chosen && !dry_run_ ? ring.nodes : chosen;
}

std::vector<Gc::Kept> Gc::ask(Admin& admin, const std::vector<NodeInfo>& nodes, bool now,
                              std::uint64_t number) const {
    std::vector<Kept> all;
    for (const NodeInfo& node : nodes) {
        auto status = admin.purge_at(node.client_address, now, number);
        Kept& kept = all.emplace_back(node, std::nullopt, 0);
        if (status) {
            kept.reduced_before = status->reduced;
            kept.status = std::move(*status);
        } else {
            static_cast<void>(common_.reporter().error(status.error(), node.name));
        }
    }
    return all;
}

std::uint64_t Gc::sum(const std::vector<Kept>& kept, std::uint64_t PurgeStatus::* count) const {
    std::uint64_t sum = 0;
    for (const Kept& one : kept) {
        sum += one.status && is_chosen(one.node) ? (*one.status).*count : 0;
    }
    return sum;
}

std::uint64_t Gc::wait(Admin& admin, std::vector<Kept>& kept) const {
    const auto end = std::chrono::steady_clock::now() + patience_;
    const std::uint64_t left = run_pass(admin, kept, end);
    // Owners do not remove a tombstone at the same instant, so anti-entropy can copy it back from
    // the last one. It then looks like a later delete, which must not fail the command.
    if (left == 0) {
        static_cast<void>(run_pass(admin, kept, end));
    }
    return left;
}

std::uint64_t Gc::run_pass(Admin& admin, std::vector<Kept>& kept,
                           std::chrono::steady_clock::time_point end) const {
    using std::chrono::steady_clock;
    std::uint64_t number = 0;
    for (const Kept& one : kept) {
        number = std::max(number, one.status ? one.status->needed : 0);
    }
    const auto look = [&](bool now, std::uint64_t at_number) {
        for (Kept& one : kept) {
            if (one.status) {
                one.status = ask(admin, {one.node}, now, at_number).front().status;
            }
        }
    };
    const auto all_answer = [&] {
        return std::ranges::all_of(kept, [](const Kept& one) { return one.status.has_value(); });
    };
    std::uint64_t left = sum(kept, &PurgeStatus::records);
    if (left == 0) {
        return 0;
    }
    while (left > 0 && all_answer() && steady_clock::now() < end && !interrupted()) {
        look(true, number);
        // Later deletes are not waited for; otherwise this might never end.
        left = sum(kept, &PurgeStatus::due);
        if (left > 0) {
            static_cast<void>(sleep_until(std::min(end, steady_clock::now() + between_looks)));
        }
    }
    // The table shows what is due at each node's fence, not at the one that was waited for.
    look(false, 0);
    return std::min(left, sum(kept, &PurgeStatus::records));
}

void Gc::print(const RingView& ring, const std::vector<Kept>& kept) const {
    Table table({{"NODE"},
                 {"FENCE", true},
                 {"NEEDED", true},
                 {"KEPT", true},
                 {"DUE", true},
                 {"REDUCED", true},
                 {"WAITS FOR"}});
    nlohmann::ordered_json rows = nlohmann::ordered_json::array();
    for (const auto& [node, status, before] : kept) {
        if (!is_chosen(node)) {
            continue;
        }
        // A restarted daemon counts from 0 again.
        const std::uint64_t reduced =
            !status ? 0 : status->reduced - (before <= status->reduced ? before : 0);
        rows.push_back(json_of(ring, node.name, status, reduced));
        if (!status) {
            table.add({node.name, "-", "-", "-", "-", "-", "no answer"});
            continue;
        }
        const auto text = [](std::uint64_t number) { return fmt::format("{}", number); };
        table.add({node.name, text(status->fence),
                   status->records == 0 ? "-" : text(status->needed), text(status->records),
                   text(status->due), text(reduced), reasons_of(ring, *status)});
    }
    static_cast<void>(write_out(
        common_.json()
            ? dumped({{"schema", common_.reporter().schema()}, {"nodes", std::move(rows)}}) + "\n"
        : common_.format() == Format::tsv ? table.tsv()
                                          : table.text()));
}

int Gc::finish(const std::vector<Kept>& kept, std::uint64_t left) const {
    if (left > 0) {
        return common_.reporter().no(fmt::format("{} records are kept", left));
    }
    if (interrupted() || std::ranges::any_of(kept, [](const Kept& one) { return !one.status; })) {
        return exits::partial;
    }
    const std::uint64_t younger = sum(kept, &PurgeStatus::records);
    const auto has_registers = [this](const Kept& one) {
        return one.status && is_chosen(one.node) &&
               std::ranges::count(one.status->waits, "registers", &PurgeWait::reason) > 0;
    };
    if (younger > 0) {
        common_.reporter().remark(fmt::format("{} younger records are kept", younger));
    } else if (std::ranges::any_of(kept, has_registers)) {
        common_.reporter().remark(
            "no record is kept; deleted consistent keys go in the background");
    } else {
        common_.reporter().remark("nothing is kept");
    }
    return exits::done;
}

int Gc::run() {
    auto with = common_.open_with_ring();
    if (!with) {
        return common_.reporter().error(with.error());
    }
    const auto nodes = nodes_asked(with->ring);
    if (!nodes) {
        return common_.reporter().error(nodes.error());
    }
    if (!dry_run_) {
        warn_of_pause(common_, with->ring);
    }
    catch_interrupt();
    auto kept = ask(with->admin, *nodes, false, 0);
    const std::uint64_t left =
        dry_run_ ? sum(kept, &PurgeStatus::records) : wait(with->admin, kept);
    print(with->ring, kept);
    return finish(kept, left);
}

}  // namespace dynamo::cli
