#include "libdynamo/admin/ring_view.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <ranges>
#include <set>

#include "libdynamo/ring/placement.h"
#include "libdynamo/ring/route.h"
#include "libdynamo/text/words.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

namespace {

std::string hex_of(const Sha256& hash) {
    return to_hex({reinterpret_cast<const char*>(hash.data()), hash.size()});
}

/// Returns how many partition copies each member of an epoch holds, by its index.
std::vector<unsigned> loads_of(const Epoch& epoch) {
    std::vector<unsigned> loads(epoch.members.size(), 0);
    for (const auto index : epoch.table)
        if (index != Epoch::nobody) ++loads[index];
    return loads;
}

/// Fills in the part of a view that depends on one epoch only.
void show_epoch(const ClusterSettings& settings, const Epoch& epoch, RingView& view) {
    view.number = epoch.number;
    view.digest = hex_of(wire::digest_of(epoch));
    const Replication replication = replication_of(settings, epoch);
    view.copies = replication.copies;
    view.read_quorum = replication.read_quorum;
    view.write_quorum = replication.write_quorum;
    view.partitions = epoch.partitions;
    view.rules = epoch.rules;

    std::vector<std::size_t> by_name(epoch.members.size());
    for (std::size_t i = 0; i < by_name.size(); ++i) by_name[i] = i;
    std::ranges::stable_sort(by_name, is_named_before, [&epoch](std::size_t i) {
        return std::string_view(epoch.members[i].name);
    });
    std::vector<unsigned> place_of(by_name.size());
    view.nodes.clear();
    for (unsigned place = 0; place < by_name.size(); ++place) {
        place_of[by_name[place]] = place;
        view.nodes.push_back(info_of(epoch.members[by_name[place]]));
    }
    view.owners.assign(epoch.partitions, {});
    for (std::size_t slot = 0; slot < epoch.table.size(); ++slot)
        if (epoch.table[slot] != Epoch::nobody)
            view.owners[slot / epoch.copies].push_back(place_of[epoch.table[slot]]);
}

StagedChange change_of(const MemberOp& operation, const Epoch& head) {
    StagedChange change;
    change.node = info_of(operation.subject);
    change.wall_ms = operation.issued.wall_ms;
    change.note = operation.note;
    change.set_caller(operation.caller);
    switch (operation.kind) {
        case MemberOp::Kind::add:
            change.kind = "add";
            break;
        case MemberOp::Kind::set:
            change.kind = "set";
            break;
        case MemberOp::Kind::out:
        case MemberOp::Kind::in:
            change.kind = operation.kind == MemberOp::Kind::out ? "out" : "in";
            break;
        case MemberOp::Kind::discard:
            change.kind = "discard";
            break;
        case MemberOp::Kind::set_rule:
        case MemberOp::Kind::remove_rule:
            change.kind = operation.kind == MemberOp::Kind::set_rule ? "set-rule" : "remove-rule";
            change.rule = operation.rule;
            break;
        case MemberOp::Kind::replicate:
            change.kind = "replication";
            change.quorums = {operation.replication.copies, operation.replication.read_quorum,
                              operation.replication.write_quorum};
            break;
        case MemberOp::Kind::remove:
        case MemberOp::Kind::lost:
        case MemberOp::Kind::forced:
            change.kind = operation.kind == MemberOp::Kind::remove ? "leave" : "lost";
            change.without_majority = operation.kind == MemberOp::Kind::forced;
            // A removal has only the id; the head has the member's other properties.
            const auto member = std::ranges::find(head.members, operation.subject.id, &Member::id);
            if (member != head.members.end()) change.node = info_of(*member);
            break;
    }
    return change;
}

std::vector<StagedChange> out_changes(const RingState& state, const Epoch& epoch) {
    std::vector<StagedChange> changes;
    for (const auto& [id, operation] : out_members(state, epoch)) {
        changes.push_back(change_of(operation, epoch));
        changes.back().node = info_of(*std::ranges::find(epoch.members, id, &Member::id));
    }
    return changes;
}

/// Returns the latest name of a node in the epochs up to this one.
std::string name_of(const NodeId& node, const std::vector<Epoch>& epochs) {
    for (const Epoch& epoch : epochs | std::views::reverse) {
        const auto member = std::ranges::find(epoch.members, node, &Member::id);
        if (member != epoch.members.end()) return member->name;
    }
    return to_hex(node.bytes()).substr(0, 8);
}

/// Returns what was staged when `epoch` was committed, in the order of issue.
std::vector<StagedChange> changes_of(const RingState& state, const Epoch& epoch,
                                     const Epoch& before) {
    RingState then;
    then.epochs.emplace_back().covers = before.covers;
    for (const auto& [issuer, operations] : state.history) {
        const auto last = epoch.covers.find(issuer);
        if (last == epoch.covers.end()) continue;
        then.history[issuer] = operations;
        then.history[issuer].resize(std::min<std::size_t>(last->second, operations.size()));
    }
    std::vector<StagedChange> changes;
    for (const MemberOp& operation : staged(then)) changes.push_back(change_of(operation, before));
    return changes;
}

std::vector<RingEpoch> history_of(const RingState& state) {
    std::vector<RingEpoch> history;
    const Epoch none;
    for (std::size_t at = 0; at < state.epochs.size(); ++at) {
        const Epoch& epoch = state.epochs[at];
        const Epoch& before = at == 0 ? none : state.epochs[at - 1];
        RingEpoch past;
        past.number = epoch.number;
        past.digest = hex_of(wire::digest_of(epoch));
        past.wall_ms = epoch.issued.wall_ms;
        past.proposer = name_of(epoch.proposer, state.epochs);
        past.members = static_cast<unsigned>(epoch.members.size());
        past.moves = at == 0 ? 0 : static_cast<unsigned>(copies_moved(before, epoch));
        past.changes = changes_of(state, epoch, before);
        history.push_back(std::move(past));
    }
    return history;
}

MovingPartition moving_of(const RingState& state, const Routes& routes, std::uint16_t partition) {
    MovingPartition moving;
    moving.partition = partition;
    const auto& lists = routes.lists(partition);
    std::set<std::string> from;
    for (std::size_t i = 0; i + 1 < lists.size(); ++i) {
        for (const NodeId& owner : lists[i].owners) from.insert(name_of(owner, state.epochs));
        const auto sources = transfer_quorum(lists[i]);
        moving.sources = std::max(moving.sources, static_cast<unsigned>(sources));
    }
    moving.from.assign(from.begin(), from.end());
    std::ranges::sort(moving.from, is_named_before);
    for (const NodeId& owner : lists.back().owners)
        (routes.is_synced(owner, partition) ? moving.complete : moving.waiting)
            .push_back(name_of(owner, state.epochs));
    return moving;
}

bool spans_zones(const RingView& view) {
    std::set<std::string_view> zones;
    for (const auto& node : view.nodes) zones.insert(node.zone);
    return std::ranges::all_of(view.owners, [&](const std::vector<unsigned>& row) {
        std::set<std::string_view> spanned;
        for (const auto owner : row) spanned.insert(view.nodes[owner].zone);
        return spanned.size() == std::min(row.size(), zones.size());
    });
}

Plan::Losses losses_of(const Casualties& found) {
    Plan::Losses losses;
    losses.without_copy.assign(found.without_copy.begin(), found.without_copy.end());
    std::ranges::merge(found.without_writes, found.without_hints,
                       std::back_inserter(losses.without_writes));
    losses.without_majority.assign(found.without_majority.begin(), found.without_majority.end());
    return losses;
}

/// Counts the copies that each node still has to receive and to send.
void count_moves(const RingState& state, const Epoch& after, std::map<NodeId, Plan::Row>& rows) {
    for (std::uint16_t p = 0; p < after.partitions; ++p) {
        auto had = complete_owners(state, p);
        // Nodes that an earlier change has removed have no row.
        std::erase_if(had, [&](const NodeId& node) { return !rows.contains(node); });
        for (const NodeId& owner : owners_in(after, p)) {
            if (std::ranges::find(had, owner) != had.end()) continue;
            ++rows[owner].gains;
            for (const NodeId& source : had)
                rows[source].gives += 1.0 / static_cast<double>(had.size());
        }
    }
}

/// `rows` have the loads of the plan.
std::size_t fewest_moves_of(const RingState& state, const Epoch& planned,
                            const std::map<NodeId, Plan::Row>& rows) {
    if (!is_moving(state))
        return fewest_moves(members_in(state, planned), state.head(), planned.copies);
    std::map<NodeId, unsigned> complete;
    for (std::uint16_t p = 0; p < planned.partitions; ++p)
        for (const NodeId& node : complete_owners(state, p)) ++complete[node];
    std::size_t moves = 0;
    for (const auto& [node, row] : rows)
        moves += row.owns_after - std::min(row.owns_after, complete[node]);
    return moves;
}

}  // namespace

NodeInfo info_of(const Member& member) {
    return {to_hex(member.id.bytes()), member.name,        member.zone, member.weight,
            member.client_address,     member.peer_address};
}

RingView view_of(const RingState& state, const Epoch& epoch) {
    RingView view;
    view.cluster = state.settings.name;
    view.cluster_id = to_hex(state.cluster.bytes());

    view.last_write_wins = state.settings.last_write_wins;
    show_epoch(state.settings, epoch, view);
    view.set_out(out_changes(state, epoch));
    return view;
}

RingView view_of(const RingState& state) {
    RingView view = view_of(state, state.head());
    const Routes routes(state, wire::digest_of(state.head()));
    for (const std::uint16_t partition : routes.moving())
        view.moving.push_back(moving_of(state, routes, partition));
    for (const Member& peer : routes.peers())
        if (!routes.is_member(peer.id)) view.leaving.push_back(info_of(peer));
    for (const auto& operation : staged(state))
        view.staged.push_back(change_of(operation, state.head()));
    view.history = history_of(state);
    return view;
}

Plan plan_of(const RingState& state, const Epoch& planned, std::string id) {
    const Epoch& head = state.head();
    Plan plan;
    plan.id = std::move(id);
    plan.from = head.number;
    plan.to = planned.number;
    plan.after = view_of(state);
    plan.after.staged.clear();
    show_epoch(state.settings, planned, plan.after);
    plan.after.set_out(out_changes(state, planned));

    std::map<NodeId, Plan::Row> rows;
    const auto loads_before = loads_of(head);
    for (std::size_t i = 0; i < head.members.size(); ++i) {
        rows[head.members[i].id] = {info_of(head.members[i]), loads_before[i], 0};
    }
    const auto loads_after = loads_of(planned);
    for (std::size_t i = 0; i < planned.members.size(); ++i) {
        auto& row = rows[planned.members[i].id];
        row.node = info_of(planned.members[i]);
        row.owns_after = loads_after[i];
        plan.replicas += loads_after[i];
    }
    count_moves(state, planned, rows);
    plan.moves_minimum = static_cast<unsigned>(fewest_moves_of(state, planned, rows));
    for (auto& [node, row] : rows) {
        plan.moves += row.gains;
        plan.rows.push_back(std::move(row));
    }
    std::ranges::stable_sort(plan.rows, is_named_before,
                             [](const Plan::Row& row) { return std::string_view(row.node.name); });
    plan.zones_distinct = spans_zones(plan.after);
    for (const std::uint16_t partition : short_partitions(state, planned))
        plan.short_partitions.push_back(partition);
    if (const Casualties found = casualties(state, planned);
        planned.forced != head.forced || !found.as_set(planned.partitions).empty())
        plan.losses = losses_of(found);
    return plan;
}

// -------------------------------------------------------------------------- what a view answers

unsigned RingView::partition_of(std::string_view key) const {
    if (partitions == 0) return 0;
    return dynamo::partition_of(dynamo::position_of(key), static_cast<std::uint16_t>(partitions));
}

std::string RingView::name_by_id(const std::string& id) const {
    for (const auto* known : {&nodes, &leaving})
        for (const NodeInfo& node : *known)
            if (node.id == id) return node.name;
    return id.substr(0, 8);
}

const RingEpoch* RingView::last_change() const {
    const auto is_of_rule = [](const StagedChange& change) {
        return change.kind == "set-rule" || change.kind == "remove-rule";
    };
    for (const RingEpoch& epoch : history | std::views::reverse)
        if (epoch.changes.empty() || !std::ranges::all_of(epoch.changes, is_of_rule)) return &epoch;
    return nullptr;
}

unsigned RingView::sources(unsigned partition) const {
    if (partition >= owners.size()) return 0;
    const std::size_t quorum = std::min(read_quorum, write_quorum);
    return static_cast<unsigned>(owners_that_meet(quorum, owners[partition].size()));
}

std::vector<unsigned> RingView::fallbacks(unsigned partition) const {
    if (partition >= owners.size()) return {};
    std::vector<bool> seen(nodes.size(), false);
    for (const auto owner : owners[partition]) seen[owner] = true;
    std::vector<unsigned> standing_in;
    const auto take = [&](unsigned node) {
        if (!seen[node]) standing_in.push_back(node);
        seen[node] = true;
    };
    for (std::size_t step = 1; step < owners.size(); ++step)
        if (const auto& row = owners[(partition + step) % owners.size()]; !row.empty())
            take(row.front());
    // Nodes without partitions first, ordered by id, as the nodes themselves do (route.h).
    std::vector<unsigned> rest;
    for (unsigned node = 0; node < nodes.size(); ++node)
        if (!seen[node]) rest.push_back(node);
    std::ranges::sort(rest, {}, [this](unsigned node) { return std::string_view(nodes[node].id); });
    std::ranges::for_each(rest, take);
    return standing_in;
}

bool RingView::covers(std::string_view key, const ContextToken& context,
                      const Version& version) const {
    Bytes id;
    if (!from_hex(cluster_id, id) || id.size() != 16) return false;
    const auto decoded =
        wire::decode_context(context.octets, ClusterId::from(id), dynamo::position_of(key));
    if (!decoded) return false;
    // A birth is unique, so it identifies the actor by itself.
    return std::ranges::any_of(decoded->seen.entries(), [&](const Clock::Entry& entry) {
        return entry.actor.birth == version.birth &&
               decoded->seen.covers({entry.actor, version.counter});
    });
}

bool RingView::shows_latest_only(std::string_view key) const {
    const PrefixRule* const rule = rule_for(rules, key);
    return last_write_wins || (rule && rule->last_write_wins);
}

bool RingView::is_consistent(std::string_view key) const {
    const PrefixRule* const rule = rule_for(rules, key);
    return key.starts_with(".lock/") ||
           (rule && rule->consistency == PrefixRule::Consistency::open);
}

std::string RingView::position_of(std::string_view key) {
    return to_hex(dynamo::position_of(key).bytes());
}

}  // namespace dynamo
