#include "libdynamo/ring/history.h"

#include <algorithm>
#include <limits>
#include <span>

namespace dynamo {
namespace {

Issued just_after(const Issued& time) {
    if (time.count < std::numeric_limits<std::uint32_t>::max())
        return {time.wall_ms, time.count + 1};
    if (time.wall_ms < std::numeric_limits<WallMs>::max()) return {time.wall_ms + 1, 0};
    return time;
}

}  // namespace

bool has_mark(const NodeId& issuer, const IssuerMark& mark) {
    return std::ranges::equal(std::span(issuer.octets).last(mark.size()), mark);
}

NodeId with_mark(NodeId node, const IssuerMark& mark) {
    std::ranges::copy_backward(mark, node.octets.end());
    return node;
}

std::uint64_t last_of(const Covers& covers, const NodeId& issuer) {
    const auto covered = covers.find(issuer);
    return covered == covers.end() ? 0 : covered->second;
}

bool reaches_below(const MemberOp& discard, const Covers& covers) {
    return std::ranges::any_of(covers, [&](const auto& covered) {
        return last_of(discard.kept, covered.first) < covered.second;
    });
}

std::vector<MemberOp> in_effect(const RingHistory& history) {
    std::vector<MemberOp> operations;
    for (const auto& [issuer, issued] : history)
        operations.insert(operations.end(), issued.begin(), issued.end());
    std::ranges::sort(operations, {}, issue_order);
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

RingHistory only_covered(RingHistory history, const Covers& covers) {
    for (auto& [issuer, operations] : history)
        operations.resize(std::min<std::size_t>(last_of(covers, issuer), operations.size()));
    std::erase_if(history, [](const auto& issued) { return issued.second.empty(); });
    return history;
}

RingState only_covered(RingState state, const Covers& covers) {
    state.history = only_covered(std::move(state.history), covers);
    return state;
}

std::vector<MemberOp> staged(const RingState& state) {
    const auto& covers = state.head().covers;
    const auto has_no_effect = [&](const MemberOp& operation) {
        if (operation.seq <= last_of(covers, operation.issuer)) return true;
        // A discard that only affected staged changes has had its effect.
        return operation.kind == MemberOp::Kind::discard && !reaches_below(operation, covers);
    };
    auto operations = in_effect(state.history);
    std::erase_if(operations, has_no_effect);
    return operations;
}

RingState without_staged(RingState state) {
    const auto covers = state.head().covers;
    return only_covered(std::move(state), covers);
}

/// Uses a time later than everything that the issuer knows, even when its wall clock is behind.
void stage(RingState& state, MemberOp operation, WallMs wall_ms) {
    operation.issued = {wall_ms, 0};
    for (const auto& [other, operations] : state.history)
        for (const MemberOp& known : operations)
            if (known.issued >= operation.issued) operation.issued = just_after(known.issued);
    auto& own = state.history[operation.issuer];
    operation.seq = own.size() + 1;
    own.push_back(std::move(operation));
}

void stage(RingState& state, const NodeId& issuer, MemberOp::Kind kind, const Member& subject,
           std::string note, WallMs wall_ms) {
    stage(state, {issuer, 0, {}, kind, subject, std::move(note)}, wall_ms);
}

void stage_discard(RingState& state, const NodeId& issuer,
                   const std::map<NodeId, std::uint64_t>& kept, std::string note, WallMs wall_ms) {
    stage(state, {issuer, 0, {}, MemberOp::Kind::discard, {}, std::move(note), kept}, wall_ms);
}

}  // namespace dynamo
