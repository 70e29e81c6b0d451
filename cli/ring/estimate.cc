#include "cli/ring/estimate.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>
#include <numeric>
#include <set>

#include "cli/common/cluster/print.h"
#include "cli/common/io/output.h"
#include "cli/ring/move_sizes.h"
#include "cli/ring/plan_notes.h"

namespace dynamo::cli {
namespace {

/// A plan that fills a disk beyond this share fails the check.
constexpr double full_share = 0.95;
/// Bytes per second and node; see dyn-ring(1), plan.
constexpr std::uint64_t usual_rate = 16u << 20;
/// What the limit of all background work adds for each record; see dyn-repair(1), throttle.
constexpr double throttle_record_bytes = 1024;
/// Headers of records, and pages that are not full.
constexpr double page_overhead = 1.5;

bool is_too_full(const Estimate::Node& node) {
    return node.lacks_room || (node.peak && *node.peak > full_share);
}

std::string disks_text(const Plan& plan, const Estimate& estimate) {
    if (!estimate.asked) {
        return "not asked";
    }
    std::vector<std::string> full;
    std::vector<std::string> unknown;
    for (std::size_t at = 0; at < plan.rows.size(); ++at) {
        const Estimate::Node& node = estimate.nodes[at];
        const std::string& name = plan.rows[at].node.name;
        if (is_too_full(node)) {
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

std::string copies_text(const Plan& plan, const Estimate& estimate) {
    if (plan.short_partitions.empty()) {
        return "ok";
    }
    return fmt::format("fewer than W={} of {} partitions{}", plan.after.write_quorum,
                       plan.short_partitions.size(),
                       estimate.short_keys ? " with " + keys_text(*estimate.short_keys) : "");
}

std::string checks_text(const Plan& plan, const Estimate& estimate) {
    const bool enough = plan.after.nodes.size() >= plan.after.copies;
    return fmt::format("CHECKS nodes {}  zones {}  copies {}  disk {}\n",
                       enough ? "ok" : fmt::format("fewer than N={}", plan.after.copies),
                       plan.zones_distinct ? "ok" : "not distinct", copies_text(plan, estimate),
                       disks_text(plan, estimate)) +
           down_text(estimate);
}

std::string notes_text(const Plan& plan, const Estimate& estimate) {
    std::string text = plan.losses ? losses_text(*plan.losses, estimate.keys_without_majority) : "";
    for (const std::string& note : estimate.notes) {
        text += "NOTE " + note + "\n";
    }
    return text + (estimate.returned.empty() ? "" : returned_text(estimate) + "\n");
}

/// Returns the bytes that a partition takes on the disks of the nodes that answer, or of those with
/// this engine; none if there are no such nodes.
std::optional<double> stored_size(const Plan& plan, const std::vector<Result<NodeStatus>>& statuses,
                                  const std::optional<std::string>& engine = {}) {
    double stored = 0;
    unsigned owned = 0;
    for (std::size_t at = 0; at < plan.rows.size(); ++at) {
        if (statuses[at] && plan.rows[at].owns_before > 0 &&
            (!engine || statuses[at]->engine == engine)) {
            stored += static_cast<double>(statuses[at]->stored_bytes);
            owned += plan.rows[at].owns_before;
        }
    }
    return owned == 0 ? std::nullopt : std::optional(stored / owned);
}

/// Sets the time of the node that takes longest by a limit that an operator has set.
void apply_limits(Admin& admin, const Plan& plan, const std::vector<Result<NodeStatus>>& statuses,
                  const PartitionSize& size, Estimate& costs) {
    std::vector<std::size_t> rows;
    std::vector<std::string> addresses;
    for (std::size_t at = 0; at < plan.rows.size(); ++at) {
        if (statuses[at] && (plan.rows[at].gains > 0 || plan.rows[at].gives > 0)) {
            rows.push_back(at);
            addresses.push_back(plan.rows[at].node.client_address);
        }
    }
    const auto answers = admin.all_stats_at(addresses);
    double longest = -1;
    const auto limit = [&](double bytes, double rate, const char* cause) {
        // A limit may be above what the nodes can do.
        const bool is_slower =
            rate < usual_rate || bytes / rate > static_cast<double>(costs.seconds.value_or(0));
        if (rate > 0 && is_slower && bytes / rate > longest) {
            longest = bytes / rate;
            costs.rate = static_cast<std::uint64_t>(rate);
            costs.rate_limit = cause;
        }
    };
    for (std::size_t i = 0; i < rows.size(); ++i) {
        Admin::Stats stats = answers[i].value_or(Admin::Stats());
        const double gains = costs.nodes[rows[i]].partitions_gained;
        const double gives = costs.nodes[rows[i]].partitions_sent;
        limit(std::max(gains, gives) * size.bytes, stats["moves.limit"],
              "dyn-ring throttle --moves");
        limit((gains + gives) * (size.bytes + size.records * throttle_record_bytes),
              stats["background.fixed"], "dyn-ring throttle");
    }
    if (longest >= 0) {
        costs.seconds =
            std::max(costs.seconds.value_or(0), static_cast<std::uint64_t>(std::ceil(longest)));
    }
}

std::string size_text(const Estimate& estimate, std::uint64_t octets, bool plain_numbers) {
    return !estimate.known ? "-" : plain_numbers ? std::to_string(octets) : bytes_text(octets);
}

Table plan_table(const Plan& plan, const Estimate& estimate, bool plain_numbers) {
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
        const Estimate::Node& node = estimate.nodes[at];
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

Estimate estimate(const Plan& plan, const std::vector<Result<NodeStatus>>& statuses,
                  std::uint64_t rate, const std::optional<PartitionSize>& content,
                  const std::vector<double>& gains) {
    const double moves =
        gains.empty() ? plan.moves : std::accumulate(gains.begin(), gains.end(), 0.0);
    // Any owner may be the source of a large partition.
    const double sent_share = plan.moves == 0 ? 1 : moves / plan.moves;
    const auto stored = stored_size(plan, statuses);
    const double size = stored.value_or(0);
    // Nodes that are down send nothing, so the others send more.
    double gives = 0;
    double given = 0;
    for (std::size_t at = 0; at < plan.rows.size(); ++at) {
        gives += plan.rows[at].gives;
        given += statuses[at] ? plan.rows[at].gives : 0;
    }
    Estimate costs;
    costs.known = stored.has_value();
    costs.record_bytes = content ? static_cast<std::uint64_t>(content->bytes * moves) : 0;
    costs.rate = rate == 0 ? usual_rate : rate;
    std::uint64_t most = 0;
    for (std::size_t at = 0; at < plan.rows.size(); ++at) {
        const Plan::Row& row = plan.rows[at];
        Estimate::Node node;
        node.partitions_gained = gains.empty() ? row.gains : gains[at];
        node.receives = static_cast<std::uint64_t>(size * node.partitions_gained);
        if (statuses[at]) {
            // Another engine may not compress what these do.
            const double own_size =
                stored_size(plan, statuses, statuses[at]->engine)
                    .value_or(std::max(size, content ? content->bytes * page_overhead : 0));
            node.receives = static_cast<std::uint64_t>(own_size * node.partitions_gained);
            node.partitions_sent = sent_share * row.gives * gives / std::max(given, 1e-9);
            node.sends = static_cast<std::uint64_t>(size * node.partitions_sent);
            const auto bytes = static_cast<double>(statuses[at]->stored_bytes);
            const double disk = bytes + static_cast<double>(statuses[at]->free_bytes);
            if (disk > 0) {
                node.peak = (bytes + static_cast<double>(node.receives)) / disk;
                const std::uint64_t kept_free = statuses[at]->kept_free;
                node.lacks_room =
                    row.gains > 0 &&
                    (statuses[at]->writes_refused ||
                     (kept_free > 0 && node.receives + kept_free > statuses[at]->free_bytes));
            }
        }
        costs.bytes += node.receives;
        // Records travel without compression.
        const double moved = (content ? content->bytes : size) *
                             std::max(node.partitions_gained, node.partitions_sent);
        most = std::max(most, static_cast<std::uint64_t>(moved));
        costs.nodes.push_back(node);
    }
    if (costs.known) {
        costs.seconds = (most + costs.rate - 1) / costs.rate;
    }
    return costs;
}

void find_stuck(const ClusterHealth& before, const Plan& plan, Estimate& costs) {
    const RingView& ring = before.ring;
    // Lost nodes are not waited for.
    std::set<std::string> lost;
    for (const StagedChange& change : ring.staged) {
        if (change.kind == "lost") {
            lost.insert(change.node.id);
        }
    }
    std::set<std::string> away;
    for (const MemberReport& member : before.members) {
        if (!member.lives() && !lost.contains(member.node.id)) {
            away.insert(member.node.id);
        }
    }
    if (away.empty()) {
        return;
    }
    std::set<std::string> names;
    for (unsigned p = 0; p < ring.partitions; ++p) {
        const auto ids_of = [&](const RingView& view) {
            std::set<std::string> ids;
            for (const unsigned owner : view.owners[p]) {
                ids.insert(view.nodes[owner].id);
            }
            return ids;
        };
        const auto had = ids_of(ring);
        const auto will = ids_of(plan.after);
        if (had == will && ring.quorums() == plan.after.quorums()) {
            continue;
        }
        // A partition can move if enough old owners to copy from and W of its new owners are up.
        const std::size_t sources = ring.sources(p);
        const auto there = [&](const std::set<std::string>& ids) {
            return static_cast<std::size_t>(std::ranges::count_if(
                ids, [&](const auto& id) { return !away.contains(id) && !lost.contains(id); }));
        };
        const auto not_lost = static_cast<std::size_t>(
            std::ranges::count_if(had, [&](const auto& id) { return !lost.contains(id); }));
        if (there(had) >= std::min(sources, not_lost) &&
            there(will) >= std::min<std::size_t>(plan.after.write_quorum, will.size())) {
            continue;
        }
        ++costs.stuck;
        for (const auto* ids : {&had, &will}) {
            for (const std::string& id : *ids) {
                if (away.contains(id)) {
                    names.insert(ring.name_by_id(id));
                }
            }
        }
    }
    costs.away.assign(names.begin(), names.end());
}

std::string stuck_text(const Estimate& costs) {
    if (costs.stuck == 0) {
        return {};
    }
    return fmt::format(
        "{} partition{} cannot move while {} {} down, and writes to {} may fail: start {}, or, if "
        "the data is gone for good, run dyn-ring remove {} --lost",
        costs.stuck, costs.stuck == 1 ? "" : "s", fmt::join(costs.away, ", "),
        costs.away.size() == 1 ? "is" : "are", costs.stuck == 1 ? "it" : "them",
        costs.away.size() == 1 ? "it" : "one", fmt::join(costs.away, " "));
}

std::string returned_text(const Estimate& costs) {
    return costs.returned.empty()
               ? ""
               : fmt::format(
                     "{} {} staged as lost, but up again: drop that with dyn-ring discard, or stop "
                     "{}",
                     names_text(costs.returned), costs.returned.size() == 1 ? "is" : "are",
                     costs.returned.size() == 1 ? "it" : "them");
}

std::string down_text(const Estimate& costs) {
    DownReceivers down = costs.down;
    // The line about partitions that cannot move at all has the same advice.
    if (std::ranges::includes(costs.away, down.members)) {
        down.members.clear();
    }
    return (costs.stuck == 0 ? "" : stuck_text(costs) + "\n") + down.text();
}

std::string full_text(const Plan& plan, const Estimate& costs) {
    std::vector<std::string> full;
    for (std::size_t at = 0; at < plan.rows.size(); ++at) {
        if (costs.nodes[at].lacks_room) {
            full.push_back(fmt::format("{} ({} to receive)", plan.rows[at].node.name,
                                       bytes_text(costs.nodes[at].receives)));
        }
    }
    return full.empty() ? std::string()
                        : fmt::format(
                              "no room on the disk of {}, so the change would not end: "
                              "make room there, or dyn-ring discard",
                              fmt::join(full, ", "));
}

Estimate not_asked(const Plan& plan) {
    Estimate costs;
    costs.nodes.resize(plan.rows.size());
    costs.asked = false;
    costs.notes = size_notes(plan.after);
    return costs;
}

Estimate estimate(Admin& admin, const Plan& plan, std::uint64_t rate) {
    const auto seen = admin.health();
    std::vector<Result<NodeStatus>> statuses;
    for (const Plan::Row& row : plan.rows) {
        // The survey has not asked joining nodes, or the new addresses of members.
        const MemberReport* known = nullptr;
        for (std::size_t at = 0; seen && at < seen->members.size(); ++at) {
            const NodeInfo& node = seen->members[at].node;
            if (node.id == row.node.id && node.client_address == row.node.client_address) {
                known = &seen->members[at];
            }
        }
        statuses.push_back(known ? known->status : admin.status_at(row.node.client_address));
        // Another daemon may have taken the address.
        if (statuses.back() && statuses.back()->node.id != row.node.id) {
            statuses.back() = fail(Code::unreachable, "another daemon answers there");
        }
    }
    std::vector<std::string> silent;
    for (std::size_t at = 0; at < plan.rows.size(); ++at) {
        if (!statuses[at]) {
            silent.push_back(plan.rows[at].node.client_address);
        }
    }
    const auto ring = seen ? seen->ring : admin.ring();
    const MoveSizes sizes = ring ? ask_move_sizes(admin, *ring, plan, silent) : MoveSizes{};
    const std::optional<PartitionSize>& size = sizes.average;
    Estimate costs = estimate(plan, statuses, rate, size, sizes.gains);
    if (rate == 0 && costs.known) {
        apply_limits(admin, plan, statuses,
                     size.value_or(PartitionSize{.bytes = stored_size(plan, statuses).value_or(0)}),
                     costs);
    }
    if (ring) {
        costs.staged = ring->staged;
    }
    if (seen) {
        costs.notes = plan_notes(*seen, plan);
        costs.returned = returned_nodes(*seen);
        if (plan.losses) {
            costs.keys_without_majority = keys_without_majority(admin, *seen, *plan.losses);
        }
        find_stuck(*seen, plan, costs);
        costs.down = find_down_receivers(seen->ring, plan, statuses);
    }
    if (!plan.short_partitions.empty()) {
        if (const auto count = admin.count_keys(plan.short_partitions)) {
            costs.short_keys = *count;
        }
    }
    return costs;
}

std::string keys_text(const KeyCount& count) {
    return fmt::format(
        "{}{} keys{}", count.exact ? "" : "about ", count.keys,
        count.unheld == 0
            ? ""
            : fmt::format(", not counting {} partition{} that no reachable node holds",
                          count.unheld, count.unheld == 1 ? "" : "s"));
}

std::string staged_lines(const Estimate& costs) {
    std::string lines;
    for (const StagedChange& change : costs.staged) {
        lines += fmt::format("STAGED {}\n", staged_text(change));
    }
    return lines;
}

std::string plan_text(const Plan& plan, const Estimate& estimate) {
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

std::string plan_tsv(const Plan& plan, const Estimate& estimate) {
    return plan_table(plan, estimate, true).tsv();
}

nlohmann::ordered_json plan_json(const Plan& plan, const Estimate& estimate) {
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

bool is_doubtful(const Plan& plan, const Estimate& costs) {
    return !plan.short_partitions.empty() || plan.losses || !costs.returned.empty() ||
           costs.stuck > 0 ||
           std::ranges::any_of(costs.nodes, [](const auto& node) { return is_too_full(node); });
}

std::string commit_command(const Plan& plan, const Estimate& costs) {
    std::string command = fmt::format("dyn-ring commit --plan {} --wait", plan.id);
    if (!plan.short_partitions.empty()) {
        command += fmt::format(" --accept-loss={}", plan.short_partitions.size());
    }
    const bool is_held_up =
        costs.stuck > 0 || std::ranges::any_of(costs.nodes, &Estimate::Node::lacks_room);
    return is_held_up ? command + " --accept-outage" : command;
}

}  // namespace dynamo::cli
