// Members that are out: they keep their identity and their vote, and own no partition.
//
// An epoch does not name them. They follow from the operations that it covers, so that older
// releases can read every ring (wire/state_codec.h).
#include <algorithm>

#include "libdynamo/ring/history.h"
#include "libdynamo/ring/ring.h"

namespace dynamo {
namespace {

constexpr IssuerMark out_issuer_mark = {0xfd, 0xfd, 0xfd, 0xfd};

bool has_out_operation(const RingHistory& history) {
    return std::ranges::any_of(history, [](const auto& issued) {
        return std::ranges::any_of(issued.second, is_out_or_in, &MemberOp::kind);
    });
}

OutMembers out_among(const std::vector<Member>& members, const RingHistory& history) {
    OutMembers out;
    for (const MemberOp& operation : in_effect(history)) {
        if (operation.kind == MemberOp::Kind::out) out[operation.subject.id] = operation;
        if (operation.kind == MemberOp::Kind::in) out.erase(operation.subject.id);
    }
    std::erase_if(out, [&](const auto& one) {
        return !std::ranges::binary_search(members, one.first, {}, &Member::id);
    });
    return out;
}

/// Returns the covers of all but the staged operations of ordinary issuers and of rule issuers.
Covers covers_of_out(const RingState& state) {
    Covers covers;
    for (const auto& [issuer, operations] : state.history) covers[issuer] = operations.size();
    for (const MemberOp& change : staged(state))
        if (!has_mark(change.issuer, out_issuer_mark))
            covers[change.issuer] = std::min(covers[change.issuer], change.seq - 1);
    return covers;
}

}  // namespace

OutMembers out_members(const RingState& state, const Epoch& epoch) {
    if (!has_out_operation(state.history)) return {};
    return out_among(epoch.members, only_covered(state.history, epoch.covers));
}

std::set<NodeId> ids_of_out(const RingState& state, const Epoch& epoch) {
    std::set<NodeId> ids;
    for (const auto& [id, operation] : out_members(state, epoch)) ids.insert(id);
    return ids;
}

std::vector<Member> members_in(const RingState& state, const Epoch& epoch) {
    const OutMembers out = out_members(state, epoch);
    std::vector<Member> members = epoch.members;
    std::erase_if(members, [&](const Member& member) { return out.contains(member.id); });
    return members;
}

OutMembers out_members_to_be(const RingState& state) {
    if (!has_out_operation(state.history)) return {};
    return out_among(members_to_be(state), state.history);
}

void stage_out(RingState& state, const NodeId& node, const std::set<NodeId>& out,
               const MemberOp& pattern, WallMs wall_ms) {
    // An attempt that has lost its vote has left its operations.
    const OutMembers so_far =
        out_among(state.head().members, only_covered(state.history, covers_of_out(state)));
    for (const Member& member : state.head().members) {
        if (out.contains(member.id) == so_far.contains(member.id)) continue;
        MemberOp operation = pattern;
        operation.issuer = with_mark(node, out_issuer_mark);
        operation.kind = out.contains(member.id) ? MemberOp::Kind::out : MemberOp::Kind::in;
        operation.subject = member;
        stage(state, std::move(operation), wall_ms);
    }
}

Result<Epoch> plan_out(const RingState& state, const Sha256& parent) {
    if (std::ranges::count(staged(state), MemberOp::Kind::discard, &MemberOp::kind) > 0)
        return fail(Code::refused,
                    "a cancel is staged; run dyn-ring commit or dyn-ring discard first");
    return plan(only_covered(state, covers_of_out(state)), parent);
}

}  // namespace dynamo
