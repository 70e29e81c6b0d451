#include "libdynamo/plan/notes.h"

#include <algorithm>
#include <bit>
#include <map>
#include <set>

#include "dynamo/plan.h"
#include "libdynamo/recipes/stored_keys.h"
#include "libdynamo/text/phrases.h"
#include "libdynamo/text/utf8.h"

namespace dynamo {
namespace {

using Notes = std::vector<std::string>;

std::map<std::string, std::size_t> nodes_by_zone(const RingView& ring) {
    std::map<std::string, std::size_t> zones;
    for (const NodeInfo& node : ring.nodes) {
        ++zones[node.zone];
    }
    return zones;
}

void note_weights(const RingView& before, const Plan& plan, Notes& notes) {
    const auto zones = nodes_by_zone(plan.after);
    for (const Plan::Row& row : plan.rows) {
        const auto old = std::ranges::find(before.nodes, row.node.id, &NodeInfo::id);
        if (old == before.nodes.end() || old->weight == row.node.weight ||
            row.owns_after != row.owns_before || !zones.contains(row.node.zone)) {
            continue;
        }
        const bool holds_all = row.owns_after == before.partitions;
        const std::string why =
            holds_all && plan.after.nodes.size() <= plan.after.copies
                ? concat("each of ", plan.after.nodes.size(),
                         " nodes has to hold a copy; add a node")
            : holds_all && zones.size() > 1 && zones.at(row.node.zone) == 1
                ? "its zone has to hold a copy, and has no other node; add one there"
            : holds_all                      ? "no node can hold more"
            : plan.after.is_out(row.node.id) ? "it is out"
                                             : "its share comes out the same";
        notes.push_back(concat("the weight of ", row.node.name, " has no effect: it keeps ",
                               row.owns_after, " partitions, because ", why));
    }
}

/// Zones come before weights, so the nodes of a small zone hold more.
void note_uneven_zones(const Plan& plan, Notes& notes) {
    const auto load = [](const Plan::Row& row) {
        return static_cast<double>(row.owns_after) / row.node.weight;
    };
    std::vector<Plan::Row> rows = plan.rows;
    std::erase_if(rows, [](const Plan::Row& row) { return row.owns_after == 0; });
    if (rows.empty()) {
        return;
    }
    const auto [least, most] = std::ranges::minmax(rows, {}, load);
    constexpr double uneven = 1.4;
    if (most.node.zone != least.node.zone && load(most) > uneven * load(least) &&
        most.owns_after > least.owns_after + 1) {
        notes.push_back(concat(
            most.node.name, " holds ", decimal_text(load(most) / load(least), 1),
            " times as much as ", least.node.name,
            " for its weight, because copies go to different zones first; add nodes to zone ",
            printable(most.node.zone)));
    }
}

void note_new_zones(const RingView& before, const RingView& after, Notes& notes) {
    Notes known;
    for (const auto& [zone, nodes] : nodes_by_zone(before)) {
        known.push_back(printable(zone));
    }
    std::erase(known, "");
    for (const auto& [zone, nodes] : nodes_by_zone(after)) {
        if (!known.empty() && !nodes_by_zone(before).contains(zone)) {
            notes.push_back(
                concat(zone.empty() ? "a node has no zone" : "zone " + printable(zone) + " is new",
                       "; the ring has ", names_text(known)));
        }
    }
}

void note_zone_loss(const RingView& after, Notes& notes) {
    const auto zones = nodes_by_zone(after);
    if (zones.size() < 2) {
        return;
    }
    std::map<std::string, Notes> by_effect;
    for (const auto& zone : zones) {
        std::size_t least = after.copies;
        for (const std::vector<unsigned>& owners : after.owners) {
            least = std::min(
                least, static_cast<std::size_t>(std::ranges::count_if(owners, [&](unsigned owner) {
                    return after.nodes[owner].zone != zone.first;
                })));
        }
        const std::size_t copies = after.owners.front().size();
        by_effect[concat(least, " of ", copies, " copies",
                         least == 0            ? ", so some keys could not be read"
                         : least <= copies / 2 ? ", too few for locks and consistent keys"
                                               : "",
                         2 * zone.second >= after.nodes.size()
                             ? ", and no majority to change the ring"
                             : "")]
            .push_back(zone.first.empty() ? "-" : printable(zone.first));
    }
    for (const auto& [effect, names] : by_effect) {
        notes.push_back(
            concat("the loss of ",
                   by_effect.size() == 1
                       ? "any one zone"
                       : (names.size() == 1 ? "zone " : "one of the zones ") + names_text(names),
                   " would leave ", effect));
    }
}

/// Any node can be a fallback, so only the number of nodes limits what a quorum survives.
void note_spare_nodes(const RingView& ring, Notes& notes) {
    const std::size_t nodes = ring.nodes.size();
    if (ring.copies > nodes) {
        notes.push_back(concat("N=", ring.copies, " exceeds the ", count_text(nodes, "node"),
                               ", so a key has fewer copies until more nodes join"));
    }
    const bool reads = ring.read_quorum >= nodes;
    const bool writes = ring.write_quorum >= nodes;
    if (nodes > 1 && (reads || writes)) {
        notes.push_back(concat(quorums_text(ring.quorums()), " leaves none of the ", nodes,
                               " nodes to spare: ",
                               !writes ? "reads"
                               : reads ? "reads and writes"
                                       : "writes",
                               " fail while any node is down, also for a restart"));
    }
}

void note_voters(const ClusterHealth& before, const Plan& plan, Notes& notes) {
    Notes missing;
    for (const MemberReport& member : before.members) {
        if (!member.lives() &&
            std::ranges::count(plan.after.nodes, member.node.id, &NodeInfo::id) > 0) {
            missing.push_back(member.node.name);
        }
    }
    const bool is_forced = std::ranges::any_of(before.ring.staged, &StagedChange::without_majority);
    if (is_forced && !missing.empty()) {
        notes.push_back("the commit needs all other members; start or remove " +
                        names_text(missing));
    } else if (!is_forced && !before.has_majority()) {
        notes.emplace_back(
            "the commit needs a majority of the members, which is not up; see dyn-ring check");
    }
}

}  // namespace

std::vector<std::string> size_notes(const RingView& ring) {
    Notes notes;
    note_spare_nodes(ring, notes);
    // With fewer for each node, one partition more or less is over a tenth of its load.
    constexpr std::size_t min_per_node = 10;
    const std::size_t nodes = ring.nodes.size();
    if (std::size_t{ring.partitions} * ring.copies >= min_per_node * nodes) {
        return notes;
    }
    std::vector<std::size_t> owned(nodes);
    for (const std::vector<unsigned>& owners : ring.owners) {
        for (const unsigned owner : owners) {
            ++owned[owner];
        }
    }
    for (std::size_t at = nodes; at-- > 0;) {
        if (ring.is_out(ring.nodes[at].id)) {
            owned.erase(owned.begin() + static_cast<std::ptrdiff_t>(at));
        }
    }
    const auto [least, most] = std::ranges::minmax(owned);
    if (least == most) {
        return notes;
    }
    const std::size_t better =
        std::clamp<std::size_t>(std::bit_ceil(min_per_node * nodes), 256, 16384);
    notes.push_back(concat(ring.partitions, " partitions are too few to balance ", owned.size(),
                           " nodes: a node holds from ", least, " to ", most,
                           "; a new cluster can have --partitions ", better,
                           ", see dynamo-sizing(7)"));
    return notes;
}

std::vector<std::string> plan_notes(const ClusterHealth& before, const Plan& plan) {
    const RingView& after = plan.after;
    Notes notes = size_notes(after);
    if (after.quorums() != before.ring.quorums()) {
        notes.push_back(concat(quorums_text(before.ring.quorums()), " becomes ",
                               quorums_text(after.quorums()),
                               "; requests meet both until all owners have caught up"));
        if (after.read_quorum + after.write_quorum <= after.copies) {
            notes.emplace_back(
                "R + W is not more than N, so a read may miss an acknowledged write");
        }
    }
    if (!before.ring.moving.empty()) {
        notes.push_back(concat(
            moving_text(before.ring.moving.size()),
            "; these figures include what is left of that, and copies that have arrived are kept"));
    }
    note_voters(before, plan, notes);
    note_weights(before.ring, plan, notes);
    note_new_zones(before.ring, after, notes);
    note_uneven_zones(plan, notes);
    note_zone_loss(after, notes);
    return notes;
}

std::vector<std::string> returned_nodes(const ClusterHealth& before) {
    std::vector<std::string> names;
    for (const auto* reports : {&before.members, &before.leaving}) {
        for (const MemberReport& report : *reports) {
            const auto is_given_up = [&](const StagedChange& change) {
                return change.kind == "lost" && change.node.id == report.node.id;
            };
            if (report.lives() && std::ranges::any_of(before.ring.staged, is_given_up)) {
                names.push_back(report.node.name);
            }
        }
    }
    return names;
}

std::vector<std::string> keys_without_majority(Admin& admin, const ClusterHealth& before,
                                               const Plan::Losses& losses) {
    RingView survivors;
    for (const MemberReport& member : before.members) {
        if (member.answers()) {
            survivors.nodes.push_back(member.node);
        }
    }
    std::vector<std::string> prefixes = {".lock/"};
    for (const PrefixRule& rule : before.ring.rules) {
        if (rule.consistency == PrefixRule::Consistency::open) {
            prefixes.push_back(rule.prefix);
        }
    }
    std::set<std::string> keys;
    for (const std::string& prefix : prefixes) {
        keys.merge(stored_with_prefix(admin, survivors, prefix).value_or(std::set<std::string>()));
    }
    std::erase_if(keys, [&](const std::string& key) {
        return !std::ranges::binary_search(losses.without_majority, before.ring.partition_of(key));
    });
    return {keys.begin(), keys.end()};
}

}  // namespace dynamo
