#include "daemon/node/membership/ring_delta.h"

#include <algorithm>
#include <span>
#include <utility>

#include "libdynamo/ring/partition_set.h"
#include "libdynamo/ring/transition.h"
#include "libdynamo/wire/state_codec.h"
#include "libdynamo/wire/struct_codec.h"

namespace dynamo {
namespace {

Bytes bytes_in(const Sha256& digest) { return {digest.begin(), digest.end()}; }

/// Returns whether the state remembers the ring of the summary, and no removal was forced since.
bool goes_on_from(const RingState& state, const wire::GossipSummary& own,
                  const wire::GossipSummary& theirs) {
    if (theirs.last == own.last) return theirs.head == own.head;
    if (theirs.last < own.first || theirs.last > own.last) return false;
    const std::size_t at = theirs.last - own.first;
    return theirs.head == bytes_in(state.epochs[at + 1].parent) &&
           state.epochs[at].forced == state.head().forced;
}

RingHistory history_beyond(const RingHistory& history, const wire::GossipSummary& theirs) {
    std::map<NodeId, std::uint64_t> lengths;
    for (const auto& [issuer, length] : theirs.history) lengths[NodeId::from(issuer)] = length;
    RingHistory tails;
    for (const auto& [issuer, operations] : history) {
        const std::uint64_t known = lengths[issuer];
        if (known >= operations.size()) continue;
        const auto tail = std::span(operations).subspan(known == 0 ? 0 : known - 1);
        tails[issuer].assign(tail.begin(), tail.end());
    }
    return tails;
}

std::vector<std::uint16_t> partitions_of(BytesView bitmap) {
    std::vector<std::uint16_t> partitions;
    for (std::size_t at = bitmap.find_first_not_of('\0'); at != BytesView::npos;
         at = bitmap.find_first_not_of('\0', at + 1))
        for (std::size_t bit = 8 * at; bit < 8 * at + 8; ++bit)
            if (is_in(bitmap, static_cast<std::uint16_t>(bit)))
                partitions.push_back(static_cast<std::uint16_t>(bit));
    return partitions;
}

/// An issuer that was restored from a backup can give one number to two operations. So a tail has
/// to begin with an operation that is known, or with the first.
bool add_history(RingHistory& history, RingHistory tails) {
    for (auto& [issuer, tail] : tails) {
        std::vector<MemberOp>& known = history[issuer];
        if (tail.front().seq > std::max<std::size_t>(known.size(), 1)) return false;
        for (MemberOp& operation : tail) {
            if (operation.seq == known.size() + 1)
                known.push_back(std::move(operation));
            else if (operation.seq - 1 >= known.size() || known[operation.seq - 1] != operation)
                return false;
        }
    }
    return true;
}

bool add_epochs(RingState& state, Bytes head, const wire::GossipDelta& delta) {
    for (const Bytes& bytes : delta.epochs) {
        auto epoch = wire::decode_epoch(bytes);
        if (!epoch) return false;
        if (epoch->number <= state.head().number) continue;
        if (epoch->number != state.head().number + 1 || bytes_in(epoch->parent) != head ||
            epoch->forced != state.head().forced)
            return false;
        head = bytes_in(sha256(bytes));
        state.epochs.push_back(std::move(*epoch));
    }
    return state.head().number == delta.last && head == delta.head;
}

bool add_notes(RingState& state, const wire::GossipDelta& delta) {
    for (const auto& [version, node, partitions] : delta.synced) {
        if (NodeId::from(node).is_none() || version > state.head().number) return false;
        Bytes& bitmap = state.synced[version][NodeId::from(node)];
        bitmap.resize(set_bytes(state.settings.partitions), '\0');
        for (const std::uint16_t partition : partitions) {
            if (partition >= state.settings.partitions) return false;
            put_in(bitmap, partition);
        }
    }
    for (const auto& [node, number] : delta.released) {
        if (NodeId::from(node).is_none() || number == 0) return false;
        std::uint64_t& known = state.released[NodeId::from(node)];
        known = std::max(known, number);
    }
    return true;
}

}  // namespace

wire::GossipSummary summary_of(const RingState& state, const Sha256& head) {
    wire::GossipSummary summary{
        .first = state.epochs.front().number, .last = state.head().number, .head = bytes_in(head)};
    for (const auto& [issuer, operations] : state.history)
        summary.history.push_back({Bytes(issuer.bytes()), operations.size()});
    for (const auto& [version, nodes] : state.synced) {
        std::uint64_t sum = 0;
        for (const auto& [node, bitmap] : nodes)
            sum = checksum(bitmap, checksum(node.bytes(), sum));
        summary.synced.push_back({version, sum});
    }
    for (const auto& [node, number] : state.released)
        summary.released = checksum(node.bytes(), summary.released + number);
    summary.root = digest_bytes(wire::encode_message(summary, wire::Style::array) +
                                wire::encode(state.history));
    return summary;
}

std::optional<wire::GossipDelta> delta_for(const RingState& state, const wire::GossipSummary& own,
                                           const wire::GossipSummary& theirs) {
    wire::GossipSummary disguised = theirs;
    disguised.root = own.root;
    disguised.answer = own.answer;
    const bool has_split_history = disguised == own && theirs.root != own.root;
    if (has_split_history || !goes_on_from(state, own, theirs)) return std::nullopt;

    wire::GossipDelta delta{own.first, own.last, own.head,
                            wire::encode(history_beyond(state.history, theirs))};
    for (const Epoch& epoch : state.epochs)
        if (epoch.number > theirs.last) delta.epochs.push_back(wire::encode(epoch));
    for (const wire::SyncedChecksum& noted : own.synced) {
        if (noted.version <= theirs.first || std::ranges::count(theirs.synced, noted) > 0) continue;
        for (const auto& [node, bitmap] : state.synced.at(noted.version))
            delta.synced.push_back({noted.version, Bytes(node.bytes()), partitions_of(bitmap)});
    }
    if (theirs.released != own.released)
        for (const auto& [node, number] : state.released)
            delta.released.push_back({Bytes(node.bytes()), number});
    return delta;
}

bool may_add(const RingState& state, const wire::GossipSummary& own,
             const wire::GossipDelta& delta) {
    const auto is_known = [&](const wire::SyncedPartitions& noted) {
        return std::ranges::all_of(noted.partitions, [&](std::uint16_t partition) {
            return partition < state.settings.partitions &&
                   is_synced(state, noted.version, NodeId::from(noted.node), partition);
        });
    };
    return delta.first > own.first || delta.head != own.head || !delta.released.empty() ||
           delta.history != wire::encode(RingHistory{}) ||
           !std::ranges::all_of(delta.synced, is_known);
}

std::optional<RingState> with_delta(RingState state, const wire::GossipSummary& own,
                                    const wire::GossipDelta& delta) {
    auto tails = wire::decode_history(delta.history);
    if (!tails || delta.first > delta.last) return std::nullopt;
    if (!add_history(state.history, std::move(*tails)) || !add_epochs(state, own.head, delta) ||
        !add_notes(state, delta))
        return std::nullopt;
    forget_rings_before(state, delta.first);
    if (!validate(state, own.last)) return std::nullopt;
    return state;
}

}  // namespace dynamo
