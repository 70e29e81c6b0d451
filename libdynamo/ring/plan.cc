// Plans changes of the ring: operators stage them, they are applied to the members, and the next
// epoch gets a new placement.
#include <algorithm>
#include <set>
#include <tuple>

#include "libdynamo/ring/partition_set.h"
#include "libdynamo/ring/placement.h"
#include "libdynamo/ring/ring.h"
#include "libdynamo/ring/transition.h"

namespace dynamo {
namespace {

/// Returns the sort key for the order in which operations take effect. It is the same on every
/// node.
auto issue_order(const MemberOp& operation) {
    return std::tie(operation.issued, operation.issuer, operation.seq);
}

std::vector<MemberOp> in_order(std::vector<MemberOp> operations) {
    std::ranges::sort(operations, {}, issue_order);
    return operations;
}

/// Returns the last operation of `issuer` that is covered.
std::uint64_t last_of(const std::map<NodeId, std::uint64_t>& covers, const NodeId& issuer) {
    const auto covered = covers.find(issuer);
    return covered == covers.end() ? 0 : covered->second;
}

/// For a discard: returns whether it voids more than what was staged when the head had these
/// covers.
bool reaches_below(const MemberOp& discard, const std::map<NodeId, std::uint64_t>& covers) {
    return std::ranges::any_of(covers, [&](const auto& covered) {
        return last_of(discard.kept, covered.first) < covered.second;
    });
}

/// The result of applying all operations.
struct Folded {
    std::map<NodeId, Member> members;
    std::set<NodeId> lost;
    std::map<NodeId, WallMs> forced;
    RuleChanges rules;
    Replication replication;
};

/// Returns all operations that were not discarded, oldest first.
std::vector<MemberOp> in_effect(const RingState& state) {
    std::vector<MemberOp> operations;
    for (const auto& [issuer, issued] : state.history)
        operations.insert(operations.end(), issued.begin(), issued.end());
    operations = in_order(std::move(operations));
    // The latest discard first, because a discarded discard has no effect.
    for (std::size_t i = operations.size(); i-- > 0;) {
        if (operations[i].kind != MemberOp::Kind::discard) continue;
        const MemberOp discard = operations[i];
        const auto earlier = operations.begin() + static_cast<std::ptrdiff_t>(i);
        const auto kept =
            std::stable_partition(operations.begin(), earlier, [&](const MemberOp& operation) {
                return operation.seq <= last_of(discard.kept, operation.issuer);
            });
        i = static_cast<std::size_t>(kept - operations.begin());
        operations.erase(kept, earlier);
    }
    return operations;
}

Replication first_replication(const ClusterSettings& settings) {
    return {settings.copies, settings.read_quorum, settings.write_quorum};
}

// Applies the whole history, not only what is staged: an operation that was issued long ago and
// arrives late must not undo a newer one that has been committed meanwhile.
Folded fold(const RingState& state) {
    Folded folded;
    folded.replication = first_replication(state.settings);
    folded.forced = state.head().forced;
    for (MemberOp& operation : in_effect(state)) {
        const NodeId subject = operation.subject.id;
        switch (operation.kind) {
            case MemberOp::Kind::add:
                folded.members[subject] = std::move(operation.subject);
                break;
            case MemberOp::Kind::remove:
                folded.members.erase(subject);
                break;
            case MemberOp::Kind::replicate:
                folded.replication = operation.replication;
                break;
            case MemberOp::Kind::forced:
                if (!std::ranges::binary_search(state.head().lost, subject))
                    folded.forced.emplace(subject, operation.issued.wall_ms);
                [[fallthrough]];
            case MemberOp::Kind::lost:
                folded.members.erase(subject);
                folded.lost.insert(subject);
                break;
            case MemberOp::Kind::set:
                if (folded.members.contains(subject))
                    folded.members[subject] = std::move(operation.subject);
                break;
            case MemberOp::Kind::discard:
                break;
            case MemberOp::Kind::set_rule:
                folded.rules.set(operation.rule);
                break;
            case MemberOp::Kind::remove_rule:
                folded.rules.remove(operation.rule.prefix);
                break;
        }
    }
    // Nodes once declared lost stay lost, whatever is taken back.
    folded.lost.insert(state.head().lost.begin(), state.head().lost.end());
    for (const NodeId& node : folded.lost) folded.members.erase(node);
    return folded;
}

bool is_member(const Epoch& epoch, const NodeId& node) {
    return std::ranges::binary_search(epoch.members, node, {}, &Member::id);
}

bool has_been_member(const RingState& state, const NodeId& node) {
    return state.released.contains(node) ||
           std::ranges::any_of(state.epochs,
                               [&](const Epoch& epoch) { return is_member(epoch, node); });
}

/// Returns whether the node may come back: it still has the data that it was to transfer, because
/// the change that removed it is being taken back.
bool is_leaving(const RingState& state, const NodeId& node) {
    return !is_released(state, node) && is_moving(state);
}

Result<void> check_members(const std::vector<Member>& members, const RingState& state) {
    if (members.empty()) return fail(Code::refused, "no member would be left");
    std::map<std::string_view, NodeId> names;
    std::map<std::string_view, std::string_view> addresses;
    for (const Member& member : members) {
        for (const std::string* address : {&member.client_address, &member.peer_address}) {
            const auto [other, is_new] = addresses.emplace(*address, member.name);
            if (!is_new && other->second != member.name)
                return fail(Code::refused,
                            std::string(other->second) + " and " + member.name +
                                " would both be at " + *address +
                                "; stage the other's new address too (dyn-ring set), or "
                                "dyn-ring remove NODE --lost for one that is gone for good");
        }
        const auto [other, is_new] = names.emplace(member.name, member.id);
        if (!is_new)
            return fail(Code::refused, "two members would be named " + member.name + " (" +
                                           other->second.brief() + " and " + member.id.brief() +
                                           ")");
        const bool was = is_member(state.head(), member.id);
        if (!was && has_been_member(state, member.id) && !is_leaving(state, member.id))
            return fail(Code::refused, "node " + member.id.brief() + " (" + member.name +
                                           ") was removed and cannot return; give it a new " +
                                           "data directory, and with it a new identity");
    }
    return {};
}

/// Returns the owners sorted by id: two lists are equal if they have the same nodes in any order.
std::vector<NodeId> list_of(const Epoch& epoch, std::uint16_t partition) {
    auto owners = owners_in(epoch, partition);
    std::ranges::sort(owners);
    return owners;
}

/// Returns whether exactly the same nodes are members.
bool same_nodes(const std::vector<Member>& left, const std::vector<Member>& right) {
    return std::ranges::equal(left, right, {}, &Member::id, &Member::id);
}

/// Returns whether `next` undoes the change that is under way.
bool is_cancel(const RingState& state, const Epoch& next) {
    if (state.epochs.size() < 2 || !is_moving(state)) return false;
    const Epoch& head = state.head();
    const Epoch& before = state.epochs[state.epochs.size() - 2];
    const Replication replication = replication_of(state.settings, next);
    if (replication != replication_of(state.settings, before)) return false;
    // Nodes that were declared lost since then do not come back.
    std::vector<Member> previous = before.members;
    std::erase_if(previous, [&](const Member& member) {
        return std::ranges::binary_search(next.lost, member.id);
    });
    // Changed weights and zones move copies, too, not only nodes that join or leave.
    if (next.members == previous)
        return next.members != head.members || replication != replication_of(state.settings, head);
    return same_nodes(next.members, previous) && !same_nodes(next.members, head.members);
}

}  // namespace

std::vector<MemberOp> staged(const RingState& state) {
    const auto& covers = state.head().covers;
    const auto has_no_effect = [&](const MemberOp& operation) {
        if (operation.seq <= last_of(covers, operation.issuer)) return true;
        // A discard that only affected staged changes has had its effect.
        return operation.kind == MemberOp::Kind::discard && !reaches_below(operation, covers);
    };
    auto operations = in_effect(state);
    std::erase_if(operations, has_no_effect);
    return operations;
}

bool takes_back(const RingState& state) {
    if (state.epochs.size() < 2) return false;
    const auto& before = state.epochs[state.epochs.size() - 2].covers;
    const auto is_such = [&](const MemberOp& operation) {
        return operation.kind == MemberOp::Kind::discard &&
               operation.seq > last_of(before, operation.issuer) &&
               operation.seq <= last_of(state.head().covers, operation.issuer) &&
               reaches_below(operation, before);
    };
    return std::ranges::any_of(state.history, [&](const auto& issued) {
        return std::ranges::any_of(issued.second, is_such);
    });
}

namespace {

/// Uses a time later than everything that the issuer knows, even when its wall clock is behind.
void append(RingState& state, MemberOp operation, WallMs wall_ms) {
    operation.issued = {wall_ms, 0};
    for (const auto& [other, operations] : state.history)
        for (const MemberOp& known : operations)
            if (known.issued >= operation.issued)
                operation.issued = {known.issued.wall_ms, known.issued.count + 1};
    auto& own = state.history[operation.issuer];
    operation.seq = own.size() + 1;
    own.push_back(std::move(operation));
}

}  // namespace

void stage(RingState& state, const NodeId& issuer, MemberOp::Kind kind, const Member& subject,
           std::string note, WallMs wall_ms) {
    append(state, {issuer, 0, {}, kind, subject, std::move(note)}, wall_ms);
}

void stage_discard(RingState& state, const NodeId& issuer,
                   const std::map<NodeId, std::uint64_t>& kept, std::string note, WallMs wall_ms) {
    append(state, {issuer, 0, {}, MemberOp::Kind::discard, {}, std::move(note), kept}, wall_ms);
}

void stage_rule(RingState& state, const NodeId& issuer, MemberOp::Kind kind, const PrefixRule& rule,
                std::string note, WallMs wall_ms) {
    append(state, {issuer, 0, {}, kind, {}, std::move(note), {}, rule}, wall_ms);
}

void stage_replication(RingState& state, const NodeId& issuer, const Replication& replication,
                       std::string note, WallMs wall_ms) {
    append(state,
           {issuer, 0, {}, MemberOp::Kind::replicate, {}, std::move(note), {}, {}, replication},
           wall_ms);
}

Replication replication_to_be(const RingState& state) { return fold(state).replication; }

std::vector<PrefixRule> rules_to_be(const RingState& state) { return fold(state).rules.result(); }

std::vector<Member> members_to_be(const RingState& state) {
    std::vector<Member> sorted;
    for (auto& [id, member] : fold(state).members) sorted.push_back(std::move(member));
    return sorted;
}

Result<Epoch> plan(const RingState& state, const Sha256& parent) {
    const std::vector<MemberOp> changes = staged(state);
    if (changes.empty()) return fail(Code::refused, "no change is staged");
    const Epoch& head = state.head();
    Epoch next;
    const Folded folded = fold(state);
    next.members = members_to_be(state);
    next.lost.assign(folded.lost.begin(), folded.lost.end());
    if (auto allowed = check_members(next.members, state); !allowed)
        return std::unexpected(allowed.error());
    next.rules = folded.rules.result();
    if (auto allowed = check_nesting(next.rules); !allowed) return std::unexpected(allowed.error());
    next.number = head.number + 1;
    next.parent = parent;
    next.copies = folded.replication.copies;
    if (folded.replication != first_replication(state.settings)) {
        next.read_quorum = folded.replication.read_quorum;
        next.write_quorum = folded.replication.write_quorum;
    }
    next.partitions = head.partitions;
    next.forced = folded.forced;
    // Older releases read this only beside a forced removal. LossKeeper works out the others.
    if (next.forced != head.forced) {
        next.lacking = casualties(state, next).as_set(next.partitions);
        next.lacking.resize(set_bytes(next.partitions), '\0');
    }
    const bool cancels = is_cancel(state, next);
    if (is_moving(state) && !cancels && next.lost == head.lost)
        return fail(Code::refused,
                    "a change is under way: wait for its end (dyn-ring wait), or take it back "
                    "(dyn-ring cancel)");
    const auto keeps_owners = [](MemberOp::Kind kind) {
        return is_about_rule(kind) || kind == MemberOp::Kind::replicate;
    };
    const Epoch* const before = cancels ? &state.epochs[state.epochs.size() - 2] : nullptr;
    if (next.copies == head.copies && std::ranges::all_of(changes, keeps_owners, &MemberOp::kind))
        next.table = head.table;
    else if (before && before->lost == next.lost)
        next.table = before->table;
    else
        next.table = place(next.members, next.partitions, next.copies, &head);
    next.version = head.version;
    const bool is_other = folded.replication != replication_of(state.settings, head);
    for (std::uint16_t p = 0; p < next.partitions; ++p)
        if (is_other || list_of(next, p) != list_of(head, p)) next.version[p] = next.number;
    for (const auto& [issuer, operations] : state.history) next.covers[issuer] = operations.size();
    return next;
}

}  // namespace dynamo
