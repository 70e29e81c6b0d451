#include "libdynamo/ring/placement.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <optional>
#include <set>

#include "libdynamo/base/check.h"
#include "libdynamo/ring/flow.h"
#include "libdynamo/ring/placement_rank.h"
#include "libdynamo/ring/shares.h"

namespace dynamo {
namespace {

constexpr std::uint64_t holder_seed = 1;
constexpr std::uint64_t rank_seed = 2;
/// A flow with more arcs than this takes a node's loop for longer than requests may wait.
constexpr std::size_t max_full_arcs = std::size_t{1} << 18;
constexpr std::size_t candidates_per_row = 48;

/// Returns a keyed hash of (partition, node). Arcs in this order spread a node's partitions over
/// all partners, so that many nodes take over the load of a failed one. It uses ids, not indexes,
/// so that a joining node does not change the numbers of others.
std::uint64_t order_of(const NodeId& node, std::size_t partition, std::uint64_t seed) {
    return checksum(node.bytes(), seed << 32 | partition);
}

/// Returns the rows of an older epoch as indexes into `members`; `nobody` replaces nodes that have
/// left.
Rows rows_of(const Epoch& epoch, const std::vector<Member>& members) {
    std::vector<std::uint16_t> renamed(epoch.members.size(), Epoch::nobody);
    for (std::size_t i = 0; i < epoch.members.size(); ++i) {
        const auto at = std::ranges::lower_bound(members, epoch.members[i].id, {}, &Member::id);
        if (at != members.end() && at->id == epoch.members[i].id)
            renamed[i] = static_cast<std::uint16_t>(at - members.begin());
    }
    Rows rows(epoch.partitions);
    for (std::size_t i = 0; i < epoch.table.size(); ++i)
        rows[i / epoch.copies].push_back(epoch.table[i] == Epoch::nobody ? Epoch::nobody
                                                                         : renamed[epoch.table[i]]);
    return rows;
}

/// Returns the members with their zones as indexes, in order of the zones' names.
std::vector<Weighted> weighted(const std::vector<Member>& members) {
    std::map<std::string_view, std::size_t> zones;
    for (const Member& member : members) zones.emplace(member.zone, 0);
    std::size_t next = 0;
    for (auto& [name, index] : zones) index = next++;
    std::vector<Weighted> nodes;
    for (const Member& member : members)
        nodes.push_back(
            {std::clamp<std::uint32_t>(member.weight, 1, max_weight), zones.at(member.zone)});
    return nodes;
}

std::size_t count_zones(const std::vector<Weighted>& nodes) {
    std::size_t zones = 0;
    for (const Weighted& node : nodes) zones = std::max(zones, node.zone + 1);
    return zones;
}

/// Returns how many rows each node holds.
std::vector<std::int64_t> loads_of(const Rows& rows, std::size_t nodes) {
    std::vector<std::int64_t> loads(nodes, 0);
    for (const auto& row : rows)
        for (const std::uint16_t node : row)
            if (node != Epoch::nobody) ++loads[node];
    return loads;
}

/// Who has a copy of each row. Either may be empty.
struct Held {
    Rows before;
    Rows origin;  ///< see PlacementOptions
};

/// Which nodes a row is offered to.
enum class Offer : std::uint8_t {
    to_all,
    to_few,  ///< its holders, and some nodes that lack copies; the flow may not get through
};

// Assigns copies to nodes by one flow of Q * N units. A row sends `zones` copies that must go to
// different zones, and N - zones that may go to any (a node still takes one of each row):
//
//                 zones     /-> row, spread --1--\                           /--whole share--> sink
//     source -----------< row                   zone of the row --1--> node <
//                 N - zones \-> row, free --------/        (cost)            \--1--> extra --> sink
//
// An arc from row to node costs 1 unless the node holds the row already, so the cheapest flow moves
// the fewest copies possible with these loads. The flow is the sum of all loads, which forces each
// load between the floor and the ceiling of its exact share. While data moves, the arc costs 2
// unless the node was an owner before that.
class Holders {
  public:
    Holders(const std::vector<Member>& members, const std::vector<Weighted>& nodes,
            const Demand& demand, const Held& held, Offer offer)
        : members_(members),
          nodes_(nodes),
          before_(held.before),
          origin_(held.origin),
          partitions_(static_cast<std::size_t>(demand.partitions)),
          copies_(demand.copies),
          zones_(demand.zones),
          zone_count_(zones_ > 1 ? count_zones(nodes) : 0),
          row_vertices_(zone_count_ == 0 ? 1 : 2 + zone_count_),
          flow_(3 + partitions_ * row_vertices_ + nodes.size()),
          rows_(partitions_) {
        const std::vector<Share> shares = fair_shares(nodes, demand);
        add_sinks(shares);
        const auto had = loads_of(before_, nodes.size());
        std::vector<std::uint16_t> lacking;
        std::vector<std::uint16_t> with_fraction;
        for (std::uint16_t node = 0; node < nodes.size(); ++node) {
            if (offer == Offer::to_all || had[node] < shares[node].whole)
                lacking.push_back(node);
            else if (had[node] == shares[node].whole && shares[node].has_fraction)
                with_fraction.push_back(node);
        }
        for (std::size_t p = 0; p < partitions_; ++p)
            add_row(p, offer == Offer::to_all ? in_order(p, lacking, lacking.size())
                                              : few_for(p, lacking, with_fraction));
    }

    /// Returns nothing if not all copies could be placed.
    Rows run() {
        std::int64_t placed = 0;
        if (!before_.empty())
            for (const std::size_t p : shuffled_partitions())
                for (const std::uint16_t node : before_[p])
                    if (node != Epoch::nobody && keep(p, node)) ++placed;
        placed += flow_.run(source, sink);
        if (placed != static_cast<std::int64_t>(partitions_) * copies_) return {};

        Rows holders(partitions_);
        for (std::size_t p = 0; p < partitions_; ++p) {
            for (const auto& [node, arc] : rows_[p].to_node)
                if (flow_.carried(arc) > 0) holders[p].push_back(node);
            std::ranges::sort(holders[p]);
        }
        return holders;
    }

  private:
    static constexpr Flow::Vertex source = 0;
    static constexpr Flow::Vertex sink = 1;
    static constexpr Flow::Vertex extra = 2;

    struct Row {
        Flow::ArcId spread = 0;              ///< from the source
        std::optional<Flow::ArcId> free;     ///< from the source
        std::vector<Flow::ArcId> spread_to;  ///< by zone
        std::vector<Flow::ArcId> free_to;    ///< by zone
        std::vector<std::pair<std::uint16_t, Flow::ArcId>> to_node;
    };

    [[nodiscard]] Flow::Vertex row_vertex(std::size_t partition, std::size_t part = 0) const {
        return static_cast<Flow::Vertex>(3 + partition * row_vertices_ + part);
    }
    [[nodiscard]] Flow::Vertex node_vertex(std::size_t node) const {
        return static_cast<Flow::Vertex>(3 + partitions_ * row_vertices_ + node);
    }

    void add_sinks(const std::vector<Share>& shares) {
        std::int64_t fractions = static_cast<std::int64_t>(partitions_) * copies_;
        for (std::size_t node = 0; node < shares.size(); ++node) {
            whole_.push_back(flow_.add_arc(node_vertex(node), sink, shares[node].whole));
            fraction_.push_back(
                flow_.add_arc(node_vertex(node), extra, shares[node].has_fraction ? 1 : 0));
            fractions -= shares[node].whole;
        }
        extra_to_sink_ = flow_.add_arc(extra, sink, fractions);
    }

    /// Returns the first `count` of these nodes in the row's order.
    [[nodiscard]] std::vector<std::uint16_t> in_order(std::size_t p,
                                                      const std::vector<std::uint16_t>& nodes,
                                                      std::size_t count) const {
        std::vector<std::pair<std::uint64_t, std::uint16_t>> order;
        order.reserve(nodes.size());
        for (const std::uint16_t node : nodes)
            order.emplace_back(order_of(members_[node].id, p, holder_seed), node);
        std::vector<std::uint16_t> first(std::min(count, order.size()));
        std::ranges::partial_sort(order, order.begin() + std::ssize(first));
        for (std::size_t i = 0; i < first.size(); ++i) first[i] = order[i].second;
        return first;
    }

    [[nodiscard]] std::vector<std::uint16_t> few_for(
        std::size_t p, const std::vector<std::uint16_t>& lacking,
        const std::vector<std::uint16_t>& with_fraction) const {
        std::vector<std::uint16_t> few =
            before_.empty() ? std::vector<std::uint16_t>{} : before_[p];
        std::erase(few, Epoch::nobody);
        const bool has_vacancy = std::ssize(few) < copies_;
        const auto add_some_of = [&](const std::vector<std::uint16_t>& nodes) {
            for (const std::uint16_t node : in_order(p, nodes, candidates_per_row))
                if (std::ranges::find(few, node) == few.end()) few.push_back(node);
        };
        if (!origin_.empty()) {
            std::vector<std::uint16_t> former = origin_[p];
            std::erase(former, Epoch::nobody);
            add_some_of(former);
        }
        add_some_of(lacking);
        if (has_vacancy) add_some_of(with_fraction);
        return few;
    }

    [[nodiscard]] int cost_of(std::size_t p, std::uint16_t node) const {
        if (!before_.empty() && std::ranges::count(before_[p], node) > 0) return 0;
        return origin_.empty() || std::ranges::count(origin_[p], node) > 0 ? 1 : 2;
    }

    void add_row(std::size_t p, const std::vector<std::uint16_t>& candidates) {
        Row& row = rows_[p];
        if (zone_count_ == 0) {
            row.spread = flow_.add_arc(source, row_vertex(p), copies_);
        } else {
            row.spread = flow_.add_arc(source, row_vertex(p, 0), zones_);
            if (copies_ > zones_)
                row.free = flow_.add_arc(source, row_vertex(p, 1), copies_ - zones_);
            for (std::size_t zone = 0; zone < zone_count_; ++zone)
                row.spread_to.push_back(
                    flow_.add_arc(row_vertex(p, 0), row_vertex(p, 2 + zone), 1));
            for (std::size_t zone = 0; row.free && zone < zone_count_; ++zone)
                row.free_to.push_back(
                    flow_.add_arc(row_vertex(p, 1), row_vertex(p, 2 + zone), copies_ - zones_));
        }
        for (const std::uint16_t node : candidates) {
            const std::size_t part = zone_count_ == 0 ? 0 : 2 + nodes_[node].zone;
            row.to_node.emplace_back(
                node, flow_.add_arc(row_vertex(p, part), node_vertex(node), 1, cost_of(p, node)));
        }
    }

    // Starting with the copies that can stay saves most of the search. A flow over arcs of cost 0
    // is the cheapest of its size, so the result is as good as without this start.
    bool keep(std::size_t p, std::uint16_t node) {
        const Row& row = rows_[p];
        const auto holder =
            std::ranges::find(row.to_node, node, [](const auto& to) { return to.first; });
        std::vector<Flow::ArcId> path{holder->second};
        if (flow_.has_room(whole_[node])) {
            path.push_back(whole_[node]);
        } else {
            path.push_back(fraction_[node]);
            path.push_back(extra_to_sink_);
        }
        const std::size_t zone = nodes_[node].zone;
        if (zone_count_ == 0) {
            path.push_back(row.spread);
        } else if (flow_.has_room(row.spread) && flow_.has_room(row.spread_to[zone])) {
            path.push_back(row.spread);
            path.push_back(row.spread_to[zone]);
        } else if (row.free) {
            path.push_back(*row.free);
            path.push_back(row.free_to[zone]);
        } else {
            return false;
        }
        if (!std::ranges::all_of(path, [&](Flow::ArcId arc) { return flow_.has_room(arc); }))
            return false;
        for (const Flow::ArcId arc : path) flow_.push(arc);
        return true;
    }

    [[nodiscard]] std::vector<std::size_t> shuffled_partitions() const {
        std::vector<std::size_t> order(partitions_);
        std::iota(order.begin(), order.end(), 0);
        std::ranges::sort(order, {}, [](std::size_t p) { return order_of({}, p, holder_seed); });
        return order;
    }

    const std::vector<Member>& members_;
    const std::vector<Weighted>& nodes_;
    const Rows& before_;
    const Rows& origin_;
    std::size_t partitions_;
    std::int64_t copies_;
    std::int64_t zones_;
    std::size_t zone_count_;    ///< 0 when a row needs only one zone: zones have no vertices then
    std::size_t row_vertices_;  ///< number of vertices per row
    Flow flow_;
    std::vector<Row> rows_;
    std::vector<Flow::ArcId> whole_;     ///< by node
    std::vector<Flow::ArcId> fraction_;  ///< by node
    Flow::ArcId extra_to_sink_ = 0;
};

Demand demand_of(const std::vector<Weighted>& nodes, std::uint16_t partitions,
                 std::uint16_t copies) {
    const std::size_t held = std::min<std::size_t>(copies, nodes.size());
    return {partitions, static_cast<std::int64_t>(held),
            static_cast<std::int64_t>(std::min(held, count_zones(nodes)))};
}

std::size_t moves_between(const Rows& before, const Rows& after) {
    std::size_t moves = 0;
    for (std::size_t p = 0; p < after.size(); ++p)
        for (const std::uint16_t node : after[p])
            moves += std::ranges::count(before[p], node) == 0 ? 1 : 0;
    return moves;
}

std::vector<std::uint16_t> place_on_all(const std::vector<Member>& members,
                                        std::uint16_t partitions, std::uint16_t copies,
                                        const Epoch* before, const Epoch* origin) {
    DYN_CHECK(!members.empty() && partitions > 0);
    const std::vector<Weighted> nodes = weighted(members);
    const Demand demand = demand_of(nodes, partitions, copies);
    const bool follows = before && before->partitions == partitions;
    const Held held{follows ? rows_of(*before, members) : Rows{},
                    origin != nullptr ? rows_of(*origin, members) : Rows{}};
    const Rows& old_rows = held.before;
    Rows holders;
    // The short search counts only if the full one could not do better.
    if (members.size() * partitions > max_full_arcs) {
        holders = Holders(members, nodes, demand, held, Offer::to_few).run();
        if (follows && moves_between(old_rows, holders) > fewest_moves(members, *before, copies))
            holders.clear();
    }
    if (holders.empty()) holders = Holders(members, nodes, demand, held, Offer::to_all).run();
    DYN_CHECK(!holders.empty());
    const Rows ranked = rank_holders(holders, members.size(), old_rows,
                                     [&](std::size_t partition, std::uint16_t node) {
                                         return order_of(members[node].id, partition, rank_seed);
                                     });

    std::vector<std::uint16_t> table(std::size_t{partitions} * copies, Epoch::nobody);
    for (std::size_t p = 0; p < ranked.size(); ++p)
        std::ranges::copy(ranked[p], table.begin() + static_cast<std::ptrdiff_t>(p * copies));
    return table;
}

}  // namespace

std::size_t fewest_moves(const std::vector<Member>& members, const Epoch& before,
                         std::optional<std::uint16_t> copies) {
    const std::vector<Weighted> nodes = weighted(members);
    const Demand demand = demand_of(nodes, before.partitions, copies.value_or(before.copies));
    const std::vector<Share> shares = fair_shares(nodes, demand);
    const auto had = loads_of(rows_of(before, members), members.size());
    std::int64_t moves = 0;
    std::int64_t extras = demand.partitions * demand.copies;
    for (std::size_t node = 0; node < members.size(); ++node) {
        moves += std::max<std::int64_t>(0, shares[node].whole - had[node]);
        extras -= shares[node].whole;
    }
    // The remaining fractions, a copy each, go first to nodes that hold the copy already.
    for (std::size_t node = 0; node < members.size(); ++node)
        if (shares[node].has_fraction && had[node] > shares[node].whole) --extras;
    return static_cast<std::size_t>(moves + std::max<std::int64_t>(0, extras));
}

std::vector<std::uint16_t> place(const std::vector<Member>& members, std::uint16_t partitions,
                                 std::uint16_t copies, const Epoch* before,
                                 const PlacementOptions& options) {
    std::vector<Member> holders;
    std::vector<std::uint16_t> index_of_holder;
    for (std::size_t i = 0; i < members.size(); ++i) {
        if (options.out.contains(members[i].id)) continue;
        holders.push_back(members[i]);
        index_of_holder.push_back(static_cast<std::uint16_t>(i));
    }
    auto table = place_on_all(holders, partitions, copies, before, options.origin);
    for (std::uint16_t& index : table)
        if (index != Epoch::nobody) index = index_of_holder[index];
    return table;
}

}  // namespace dynamo
