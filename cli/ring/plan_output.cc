#include "cli/ring/plan_output.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/common/cluster/print.h"
#include "cli/common/dumps/unread.h"
#include "cli/common/io/output.h"

namespace dynamo::cli {
namespace {

std::string disks_text(const Plan& plan, const PlanEstimate& estimate) {
    if (!estimate.asked) {
        return "not asked";
    }
    std::vector<std::string> full;
    std::vector<std::string> unknown;
    for (std::size_t at = 0; at < plan.rows.size(); ++at) {
        const PlanEstimate::Node& node = estimate.nodes[at];
        const std::string& name = plan.rows[at].node.name;
        if (node.is_too_full()) {
            full.push_back(name);
        } else if (!node.peak && plan.rows[at].gains > 0) {
            unknown.push_back(name);
        }
    }
    std::vector<std::string> parts;
    if (!full.empty()) {
        parts.push_back(fmt::format("{} too full", fmt::join(full, ", ")));
    }
    if (!unknown.empty()) {
        parts.push_back(fmt::format("unknown for {}", fmt::join(unknown, ", ")));
    }
    return parts.empty() ? "ok" : fmt::format("{}", fmt::join(parts, ", "));
}

std::string copies_text(const Plan& plan, const PlanEstimate& estimate) {
    if (plan.short_partitions.empty()) {
        return "ok";
    }
    return fmt::format("fewer than W={} of {} partitions{}", plan.after.write_quorum,
                       plan.short_partitions.size(),
                       estimate.short_keys ? " with " + keys_text(*estimate.short_keys) : "");
}

std::string checks_text(const Plan& plan, const PlanEstimate& estimate) {
    const bool enough = plan.after.nodes.size() >= plan.after.copies;
    return fmt::format("CHECKS nodes {}  zones {}  copies {}  disk {}\n",
                       enough ? "ok" : fmt::format("fewer than N={}", plan.after.copies),
                       plan.zones_distinct ? "ok" : "not distinct", copies_text(plan, estimate),
                       disks_text(plan, estimate)) +
           down_text(estimate);
}

/// Returns one line for each kind of loss.
std::string losses_text(const Plan::Losses& losses, const std::vector<std::string>& keys) {
    const auto line = [](const std::string& what, const std::vector<unsigned>& partitions) {
        constexpr std::size_t max_ranges = 8;
        return fmt::format("LOSS {}: {}", what,
                           partitions.empty()
                               ? "none"
                               : fmt::format("{} ({})", count_text(partitions.size(), "partition"),
                                             ranges_text(partitions, max_ranges)));
    };
    std::vector<std::string> shown(keys.size());
    std::ranges::transform(keys, shown.begin(), printable);
    return fmt::format("{}\n{}\n{}{}\n", line("no copy is left", losses.without_copy),
                       line("acknowledged writes may be missing", losses.without_writes),
                       line("consistent keys lose their majority", losses.without_majority),
                       keys.empty() ? "" : ", with at least " + names_text(shown));
}

std::string notes_text(const Plan& plan, const PlanEstimate& estimate) {
    std::string text = plan.losses ? losses_text(*plan.losses, estimate.keys_without_majority) : "";
    for (const std::string& note : estimate.notes) {
        text += "NOTE " + note + "\n";
    }
    return text + (estimate.returned.empty() ? "" : estimate.returned_text() + "\n");
}

std::string size_text(const PlanEstimate& estimate, std::uint64_t bytes, bool plain_numbers) {
    return !estimate.known ? "-" : plain_numbers ? std::to_string(bytes) : bytes_text(bytes);
}

Table plan_table(const Plan& plan, const PlanEstimate& estimate, bool plain_numbers) {
    Table table({{"NODE"},
                 {"ZONE"},
                 {"WEIGHT", true},
                 {"OWN->OWN", true},
                 {"PEAK DISK", true},
                 {"SEND", true},
                 {"RECV", true},
                 {"ADDRESS"}});
    for (std::size_t at = 0; at < plan.rows.size(); ++at) {
        const Plan::Row& row = plan.rows[at];
        const PlanEstimate::Node& node = estimate.nodes[at];
        table.add({row.node.name, row.node.zone.empty() ? "-" : row.node.zone,
                   std::to_string(row.node.weight),
                   fmt::format("{}->{}", row.owns_before, row.owns_after),
                   node.peak ? fmt::format("{:.0f}%", *node.peak * 100) : "-",
                   size_text(estimate, node.sends, plain_numbers),
                   size_text(estimate, node.receives, plain_numbers), row.node.client_address});
    }
    return table;
}

}  // namespace

std::string down_text(const PlanEstimate& costs) {
    DownReceivers down = costs.down;
    // The line about partitions that cannot move at all has the same advice.
    if (std::ranges::includes(costs.away, down.members)) {
        down.members.clear();
    }
    return (costs.stuck == 0 ? "" : costs.stuck_text() + "\n") + down.text();
}

std::string keys_text(const KeyCount& count) {
    return fmt::format(
        "{}{} keys{}", count.exact ? "" : "about ", count.keys,
        count.unheld == 0
            ? ""
            : fmt::format(", not counting {} partition{} that no reachable node holds",
                          count.unheld, count.unheld == 1 ? "" : "s"));
}

std::string staged_lines(const PlanEstimate& costs) {
    std::string lines;
    for (const StagedChange& change : costs.staged) {
        lines += fmt::format("STAGED {}\n", staged_text(change));
    }
    return lines;
}

std::string plan_text(const Plan& plan, const PlanEstimate& estimate) {
    std::string out = fmt::format("PLAN {}  ring v{}->v{}  Q={} N={}\n", plan.id, plan.from,
                                  plan.to, plan.after.partitions, plan.after.copies);
    out += fmt::format("moves {}/{} replicas (minimum {})", plan.moves, plan.replicas,
                       plan.moves_minimum);
    out += estimate.known ? "  " + bytes_text(estimate.bytes) : "";
    if (estimate.seconds) {
        out += fmt::format("  ETA {} at {}/s",
                           age_text(static_cast<std::int64_t>(*estimate.seconds) * 1000),
                           bytes_text(estimate.rate));
        out += estimate.rate_limit.empty() ? "" : ", limited by " + estimate.rate_limit;
        out += estimate.record_bytes == 0
                   ? ""
                   : ", for " + bytes_text(estimate.record_bytes) + " of records";
    }
    return out + "\n" + plan_table(plan, estimate, false).text() + staged_lines(estimate) +
           checks_text(plan, estimate) + notes_text(plan, estimate);
}

std::string plan_tsv(const Plan& plan, const PlanEstimate& estimate) {
    return plan_table(plan, estimate, true).tsv();
}

nlohmann::ordered_json plan_json(const Plan& plan, const PlanEstimate& estimate) {
    nlohmann::ordered_json object = {{"schema", "dyn.ring/1"},
                                     {"plan", plan.id},
                                     {"from", plan.from},
                                     {"to", plan.to},
                                     {"partitions", plan.after.partitions},
                                     {"copies", plan.after.copies},
                                     {"moves", plan.moves},
                                     {"moves_minimum", plan.moves_minimum},
                                     {"replicas", plan.replicas},
                                     {"bytes", nullptr},
                                     {"zones_distinct", plan.zones_distinct},
                                     {"short_partitions", plan.short_partitions.size()},
                                     {"short_keys", nullptr}};
    if (estimate.known) {
        object["bytes"] = estimate.bytes;
    }
    if (const auto& count = estimate.short_keys) {
        object["short_keys"] = {
            {"keys", count->keys}, {"exact", count->exact}, {"unheld_partitions", count->unheld}};
    }
    if (estimate.seconds) {
        object["eta_s"] = *estimate.seconds;
        object["eta_rate"] = estimate.rate;
    }
    object.update(quorums_json(plan.after.quorums()));
    object["changes"] = nlohmann::ordered_json::array();
    for (const StagedChange& change : estimate.staged) {
        object["changes"].push_back(change_json(change));
    }
    object["notes"] = estimate.notes;
    object["returned"] = estimate.returned;
    if (plan.losses) {
        std::vector<std::string> keys = estimate.keys_without_majority;
        std::ranges::transform(keys, keys.begin(), as_utf8);
        object["losses"] = {{"without_copy", plan.losses->without_copy},
                            {"without_writes", plan.losses->without_writes},
                            {"without_majority", plan.losses->without_majority},
                            {"consistent_keys", keys}};
    }
    object["stuck_partitions"] = estimate.stuck;
    object["away"] = estimate.away;
    object["receivers_down"] = estimate.down.names();
    auto nodes = nlohmann::ordered_json::array();
    for (std::size_t at = 0; at < plan.rows.size(); ++at) {
        const Plan::Row& row = plan.rows[at];
        nlohmann::ordered_json one = node_json(row.node);
        one["owns_before"] = row.owns_before;
        one["owns_after"] = row.owns_after;
        if (estimate.known) {
            one["sends"] = estimate.nodes[at].sends;
            one["receives"] = estimate.nodes[at].receives;
        }
        if (const auto& peak = estimate.nodes[at].peak) {
            one["peak_disk"] = *peak;
        }
        nodes.push_back(std::move(one));
    }
    object["nodes"] = std::move(nodes);
    if (estimate.asked) {
        // A script may run `next` without checking anything, so it must never lose data.
        const bool doubtful = is_doubtful(plan, estimate);
        object["next"] = doubtful ? "dyn-ring discard" : commit_command(plan, estimate);
        if (doubtful) {
            object["next_if_meant"] = commit_command(plan, estimate);
        }
    }
    return object;
}

std::string commit_command(const Plan& plan, const PlanEstimate& costs) {
    std::string command = fmt::format("dyn-ring commit --plan {} --wait", plan.id);
    if (!plan.short_partitions.empty()) {
        command += fmt::format(" --accept-loss={}", plan.short_partitions.size());
    }
    return costs.is_blocked() ? command + " --accept-outage" : command;
}

}  // namespace dynamo::cli
