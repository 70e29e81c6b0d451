#include "libdynamo/plan/estimate.h"

#include <algorithm>
#include <cmath>
#include <numeric>

#include "libdynamo/plan/down_receivers.h"
#include "libdynamo/plan/move_sizes.h"
#include "libdynamo/plan/notes.h"
#include "libdynamo/plan/stuck.h"

namespace dynamo {
namespace {

/// Bytes per second and node, until a move was measured; see dyn-ring(1), plan.
constexpr std::uint64_t usual_rate = 16u << 20;
/// What the limit of all background work adds for each record; see dyn-repair(1), throttle.
constexpr double throttle_record_bytes = 1024;
/// Headers of records, and pages that are not full.
constexpr double page_overhead = 1.5;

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

/// Returns the statistics of each row's node; none of one that does not answer.
std::vector<Admin::Stats> stats_of_rows(Admin& admin, const Plan& plan,
                                        const std::vector<Result<NodeStatus>>& statuses) {
    std::vector<std::string> addresses;
    for (std::size_t at = 0; at < plan.rows.size(); ++at) {
        if (statuses[at]) {
            addresses.push_back(plan.rows[at].node.client_address);
        }
    }
    const auto answers = admin.all_stats_at(addresses);
    auto next = answers.begin();
    std::vector<Admin::Stats> stats(plan.rows.size());
    for (std::size_t at = 0; at < stats.size(); ++at) {
        if (statuses[at]) {
            stats[at] = (next++)->value_or(Admin::Stats());
        }
    }
    return stats;
}

/// Sets the time of the node that takes longest by a limit that an operator has set.
void apply_limits(const Plan& plan, std::vector<Admin::Stats> all_stats, const PartitionSize& size,
                  PlanEstimate& costs) {
    const auto free_rate = static_cast<double>(costs.rate);
    double longest = -1;
    const auto limit = [&](double bytes, double rate, const char* cause) {
        // A limit may be above what the nodes can do.
        const bool is_slower =
            rate < free_rate || bytes / rate > static_cast<double>(costs.seconds.value_or(0));
        if (rate > 0 && is_slower && bytes / rate > longest) {
            longest = bytes / rate;
            costs.rate = static_cast<std::uint64_t>(rate);
            costs.rate_limit = cause;
        }
    };
    for (std::size_t at = 0; at < plan.rows.size(); ++at) {
        if (plan.rows[at].gains == 0 && plan.rows[at].gives == 0) {
            continue;
        }
        Admin::Stats& stats = all_stats[at];
        const double gains = costs.nodes[at].partitions_gained;
        const double gives = costs.nodes[at].partitions_sent;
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

}  // namespace

std::uint64_t last_move_rate(std::vector<Admin::Stats> stats) {
    double last_ring = 0;
    for (Admin::Stats& node : stats) {
        last_ring = std::max(last_ring, node["moves.last.ring"]);
    }
    double sum = 0;
    unsigned receivers = 0;
    for (Admin::Stats& node : stats) {
        if (node["moves.last.ring"] == last_ring) {
            sum += node["moves.last.rate"];
            ++receivers;
        }
    }
    return receivers == 0 ? 0 : static_cast<std::uint64_t>(sum / receivers);
}

PlanEstimate estimate_costs(const Plan& plan, const std::vector<Result<NodeStatus>>& statuses,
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
    PlanEstimate costs;
    costs.known = stored.has_value();
    costs.record_bytes = content ? static_cast<std::uint64_t>(content->bytes * moves) : 0;
    costs.rate = rate == 0 ? usual_rate : rate;
    std::uint64_t most = 0;
    for (std::size_t at = 0; at < plan.rows.size(); ++at) {
        const Plan::Row& row = plan.rows[at];
        PlanEstimate::Node node;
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
                node.lacks_space =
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

PlanEstimate estimate_simulated_plan(const Plan& plan) {
    PlanEstimate costs;
    costs.nodes.resize(plan.rows.size());
    costs.asked = false;
    costs.notes = size_notes(plan.after);
    return costs;
}

PlanEstimate estimate_plan(Admin& admin, const Plan& plan, const EstimateOptions& options) {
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
    const MoveSizes sizes =
        ring ? ask_move_sizes(admin, *ring, seen ? seen->lists : QuorumLists(), plan, silent)
             : MoveSizes{};
    const std::optional<PartitionSize>& size = sizes.average;
    const auto stats = stats_of_rows(admin, plan, statuses);
    const std::uint64_t rate = options.rate > 0 ? options.rate : last_move_rate(stats);
    PlanEstimate costs = estimate_costs(plan, statuses, rate, size, sizes.gains);
    if (options.rate == 0 && costs.known) {
        apply_limits(plan, stats,
                     size.value_or(PartitionSize{.bytes = stored_size(plan, statuses).value_or(0)}),
                     costs);
    }
    if (ring) {
        costs.staged = ring->staged;
    }
    costs.is_surveyed = seen.has_value();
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

}  // namespace dynamo
