// Plans changes of the ring: staged operations are applied to the members, and the next epoch gets
// a new placement.
#include <algorithm>
#include <limits>
#include <set>

#include "libdynamo/ring/history.h"
#include "libdynamo/ring/partition_set.h"
#include "libdynamo/ring/placement.h"
#include "libdynamo/ring/ring.h"
#include "libdynamo/ring/transition.h"
#include "libdynamo/text/phrases.h"

namespace dynamo {
namespace {

constexpr IssuerMark rule_issuer_mark = {0xfc, 0xfc, 0xfc, 0xfc};

bool is_rule_issuer(const NodeId& issuer) { return has_mark(issuer, rule_issuer_mark); }

/// The result of applying all operations.
struct Folded {
    std::map<NodeId, Member> members;
    std::set<NodeId> lost;
    std::map<NodeId, WallMs> forced;
    RuleChanges rules;
    Replication replication;
};

Replication first_replication(const ClusterSettings& settings) {
    return {settings.copies, settings.read_quorum, settings.write_quorum};
}

// Applies the whole history, not only what is staged: an operation that was issued long ago and
// arrives late must not undo a newer one that has been committed meanwhile.
Folded fold(const RingState& state) {
    Folded folded;
    folded.replication = first_replication(state.settings);
    folded.forced = state.head().forced;
    for (MemberOp& operation : in_effect(state.history)) {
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
            case MemberOp::Kind::out:
            case MemberOp::Kind::in:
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

/// Returns the epoch before the last one that has changed more than rules. Data must be moving.
const Epoch& before_change(const RingState& state) {
    const Epoch& head = state.head();
    const auto before = std::find_if(state.epochs.rbegin(), state.epochs.rend(), [&](auto& epoch) {
        return epoch.version != head.version || epoch.members != head.members ||
               epoch.lost != head.lost;
    });
    return before == state.epochs.rend() ? state.epochs.front() : *before;
}

/// Returns the epoch before the oldest change that is under way; null if nothing moves. It is the
/// same for all partitions, or a plan would be stale each time that one of them has moved.
const Epoch* before_all_changes(const RingState& state) {
    const std::uint64_t first = state.epochs.front().number;
    std::uint64_t oldest = state.head().number;
    for (std::uint16_t p = 0; p < state.head().partitions; ++p)
        if (const auto lists = live_lists(state, p); lists.size() > 1)
            oldest = std::min(oldest, lists[1].version - 1);
    return oldest == state.head().number ? nullptr : &state.epochs[oldest - first];
}

/// Returns whether `next` undoes the last change that is under way.
bool is_cancel(const RingState& state, const Epoch& next) {
    if (state.epochs.size() < 2 || !is_moving(state)) return false;
    const Epoch& head = state.head();
    const Epoch& before = before_change(state);
    const Replication replication = replication_of(state.settings, next);
    if (replication != replication_of(state.settings, before)) return false;
    // Nodes that were declared lost since then do not come back.
    std::vector<Member> previous = before.members;
    std::erase_if(previous, [&](const Member& member) {
        return std::ranges::binary_search(next.lost, member.id);
    });
    std::set<NodeId> was_out = ids_of_out(state, before);
    std::erase_if(was_out, [&](const NodeId& node) { return !is_member(next, node); });
    if (ids_of_out(state, next) != was_out) return false;
    // Changed weights and zones move copies, too, not only nodes that join or leave.
    if (next.members == previous)
        return next.members != head.members || was_out != ids_of_out(state, head) ||
               replication != replication_of(state.settings, head);
    return same_nodes(next.members, previous) && !same_nodes(next.members, head.members);
}

/// Returns whether the change under way takes back the one before it.
bool takes_back(const RingState& state) {
    const Epoch& before = before_change(state);
    const Epoch& change = state.epochs[before.number + 1 - state.epochs.front().number];
    const auto is_such = [&](const MemberOp& operation) {
        return operation.kind == MemberOp::Kind::discard &&
               operation.seq > last_of(before.covers, operation.issuer) &&
               operation.seq <= last_of(change.covers, operation.issuer) &&
               reaches_below(operation, before.covers);
    };
    return std::ranges::any_of(state.history, [&](const auto& issued) {
        return std::ranges::any_of(issued.second, is_such);
    });
}

/// Returns whether a staged operation has no effect once the later one is committed.
bool is_replaced_by(const MemberOp& operation, const MemberOp& later) {
    const auto sets_ordinary = [](const MemberOp& one) {
        return one.kind == MemberOp::Kind::set_rule &&
               one.rule.consistency == PrefixRule::Consistency::ordinary;
    };
    return is_rule_issuer(later.issuer) && issue_order(operation) < issue_order(later) &&
           operation.kind == later.kind && operation.rule.prefix == later.rule.prefix &&
           (operation.rule == later.rule || (sets_ordinary(operation) && sets_ordinary(later)));
}

/// Returns the operations of rule issuers that the head covers, and that are not discarded.
std::vector<MemberOp> rules_committed_at_once(const RingState& state) {
    std::vector<MemberOp> operations = in_effect(state.history);
    std::erase_if(operations, [&](const MemberOp& operation) {
        return !is_rule_issuer(operation.issuer) ||
               operation.seq > last_of(state.head().covers, operation.issuer);
    });
    return operations;
}

}  // namespace

NodeId rule_issuer(const RingState& state, const NodeId& node) {
    const std::vector<MemberOp> operations = in_effect(state.history);
    NodeId issuer = with_mark(node, rule_issuer_mark);
    for (;;) {
        const auto issued = state.history.find(issuer);
        if (issued == state.history.end() ||
            std::ranges::count(operations, issuer, &MemberOp::issuer) == std::ssize(issued->second))
            return issuer;
        // The next number, in the bytes before the mark.
        auto byte = issuer.octets.rbegin() + rule_issuer_mark.size();
        while (++*byte == 0 && std::next(byte) != issuer.octets.rend()) ++byte;
    }
}

Result<std::map<NodeId, std::uint64_t>> kept_by_cancel(const RingState& state) {
    if (state.epochs.size() < 2 || !is_moving(state))
        return fail(Code::refused,
                    "no change is under way that could be cancelled; to drop staged changes: "
                    "dyn-ring discard");
    const Epoch& before = before_change(state);
    const std::string ring = "ring " + std::to_string(before.number + 1);
    // A client that got no reply sends its request again; it does not want the cancelled change
    // back.
    if (takes_back(state))
        return fail(Code::refused,
                    ring + " cancels a change already; wait for its end: dyn-ring wait");
    auto kept = before.covers;
    for (const MemberOp& rule : rules_committed_at_once(without_staged(state)))
        kept[rule.issuer] = std::max(kept[rule.issuer], rule.seq);
    return kept;
}

namespace {

/// No cluster counts this far, but a ring from a peer or a disk may have any number.
Result<std::uint64_t> next_ring_number(const Epoch& head) {
    if (head.number == std::numeric_limits<std::uint64_t>::max())
        return fail(Code::refused,
                    "the ring's number is at its max, so no change can follow; move the data to a "
                    "new cluster with dyn-dump and dyn-load");
    return head.number + 1;
}

/// A list is shorter than N only in a ring of fewer members, so at least N must stay in.
Result<void> check_enough_in(const Epoch& next, const std::set<NodeId>& out) {
    const std::size_t in = next.members.size() - out.size();
    if (out.empty() || in >= next.copies) return {};
    std::vector<std::string> names;
    for (const Member& member : next.members)
        if (out.contains(member.id)) names.push_back(member.name);
    return fail(
        Code::refused,
        concat("with ", names_text(names), " out, only ", in, in == 1 ? " member" : " members",
               " would hold partitions, and each key needs ", next.copies,
               "; join another node first, or take back what is up: dyn-ring in ",
               join_texts(names, " ")));
}

Result<void> check_live_lists(const RingState& state, const Epoch& next) {
    std::size_t full = 0;
    for (std::uint16_t p = 0; p < next.partitions; ++p)
        if (next.version[p] == next.number && live_lists(state, p).size() >= max_live_lists) ++full;
    if (full == 0) return {};
    return fail(Code::refused,
                std::to_string(max_live_lists - 1) + " changes are under way in " +
                    std::to_string(full) + (full == 1 ? " partition" : " partitions") +
                    ", and one more would slow requests down; commit when these have moved: see "
                    "dyn-ring transfers and dyn-ring wait");
}

bool have_same_shares(const std::vector<Member>& left, const std::vector<Member>& right) {
    return std::ranges::equal(left, right, [](const Member& one, const Member& other) {
        return one.id == other.id && one.zone == other.zone && one.weight == other.weight;
    });
}

/// `next` lacks only its table and versions.
std::vector<std::uint16_t> table_of(const RingState& state, const Epoch& next,
                                    const std::set<NodeId>& out) {
    const Epoch& head = state.head();
    const auto keeps_owners = [](MemberOp::Kind kind) {
        return is_about_rule(kind) || kind == MemberOp::Kind::replicate;
    };
    // The table has indexes of members, and a ring from a peer may contradict its history.
    if (next.copies == head.copies && same_nodes(next.members, head.members) &&
        std::ranges::all_of(staged(state), keeps_owners, &MemberOp::kind))
        return head.table;
    if (is_cancel(state, next)) {
        const Epoch& before = before_change(state);
        if (before.lost == next.lost && have_same_shares(before.members, next.members))
            return before.table;
    }
    return place(next.members, next.partitions, next.copies, &head,
                 {out, before_all_changes(state)});
}

}  // namespace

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
    const bool discards = std::ranges::count(changes, MemberOp::Kind::discard, &MemberOp::kind) > 0;
    // It was issued without knowing of that commit.
    if (discards &&
        rules_committed_at_once(state) != rules_committed_at_once(without_staged(state)))
        return fail(Code::refused,
                    "a staged discard would change a rule that was committed at the same time; run "
                    "dyn-ring discard, and stage the changes again");
    const Epoch& head = state.head();
    Epoch next;
    const Folded folded = fold(state);
    next.members = members_to_be(state);
    next.lost.assign(folded.lost.begin(), folded.lost.end());
    if (auto allowed = check_members(next.members, state); !allowed)
        return std::unexpected(allowed.error());
    next.rules = folded.rules.result();
    if (auto allowed = check_nesting(next.rules); !allowed) return std::unexpected(allowed.error());
    const auto number = next_ring_number(head);
    if (!number) return std::unexpected(number.error());
    next.number = *number;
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
    for (const auto& [issuer, operations] : state.history) next.covers[issuer] = operations.size();
    const std::set<NodeId> out = ids_of_out(state, next);
    if (auto enough = check_enough_in(next, out); !enough) return std::unexpected(enough.error());
    if (discards && is_new_target(state, next))
        return fail(Code::refused,
                    "a change is under way that cannot be taken back: wait for its end (dyn-ring "
                    "wait), or stage another target after dyn-ring discard");
    next.table = table_of(state, next, out);
    next.version = head.version;
    const bool is_other = folded.replication != replication_of(state.settings, head);
    for (std::uint16_t p = 0; p < next.partitions; ++p)
        if (is_other || list_of(next, p) != list_of(head, p)) next.version[p] = next.number;
    // These two are the ways out of a change that cannot end.
    if (discards || next.lost != head.lost) return next;
    if (auto few = check_live_lists(state, next); !few) return std::unexpected(few.error());
    return next;
}

bool is_new_target(const RingState& state, const Epoch& next) {
    return is_moving(state) && next.lost == state.head().lost && !is_cancel(state, next);
}

Result<Epoch> plan_rules(const RingState& state, const Sha256& parent) {
    const std::vector<MemberOp> changes = staged(state);
    if (std::ranges::count(changes, MemberOp::Kind::discard, &MemberOp::kind) > 0)
        return fail(Code::refused,
                    "a cancel is staged; run dyn-ring commit or dyn-ring discard first");
    if (std::ranges::none_of(changes, is_rule_issuer, &MemberOp::issuer))
        return fail(Code::refused, "no rule is to be committed");
    const auto number = next_ring_number(state.head());
    if (!number) return std::unexpected(number.error());
    Epoch next = state.head();
    next.number = *number;
    next.parent = parent;
    next.proposer = {};
    next.issued = {};
    next.lacking.clear();
    // Discarded operations are covered with their discard, which would otherwise seem a cancel.
    for (const auto& [issuer, operations] : state.history) next.covers[issuer] = operations.size();
    for (const MemberOp& change : changes) {
        const auto replaces = [&](const MemberOp& later) { return is_replaced_by(change, later); };
        if (!is_rule_issuer(change.issuer) && std::ranges::none_of(changes, replaces))
            next.covers[change.issuer] = std::min(next.covers[change.issuer], change.seq - 1);
    }
    std::erase_if(next.covers, [](const auto& covered) { return covered.second == 0; });
    next.rules = rules_to_be(only_covered(state, next.covers));
    if (auto allowed = check_nesting(next.rules); !allowed) return std::unexpected(allowed.error());
    return next;
}

}  // namespace dynamo
