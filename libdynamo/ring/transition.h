// How the preference list of each partition changes from one epoch to the next (paper section 4.9).
//
//     list of epoch 3   A B C     ──────────────►│ ended: W owners of the next list are complete
//     list of epoch 5   A B D           ├────────────────────────────────────────────────────►
//                               commit  ▲  D copies the partition from A, B or C
//
// A new list of a partition is *live* from its epoch on. The older lists *end* when W owners of the
// new one have a complete copy of the partition (`RingState::synced`). While several lists are
// live, a write needs W owners in each and a read R owners in each, so that every read sees every
// acknowledged write. A node that is in no live list transfers its data to all owners of the newest
// list and then deletes it.
//
// Each list has the R and W of its epoch. So a change of R or W alone is a transition too: R=1, W=3
// counts alone only when all three owners have what W=2 had acknowledged.
//
// Threads: thread-safe
#pragma once

#include <algorithm>
#include <vector>

#include "libdynamo/ring/ring.h"

namespace dynamo {

/// One list of a partition.
struct OwnerList {
    std::uint64_t version = 0;   ///< the epoch that introduced it
    std::vector<NodeId> owners;  ///< in order of preference
    Replication replication{};
    bool operator==(const OwnerList&) const = default;
};

/// Returns the live lists of a partition, the oldest first; the last one is the head's.
[[nodiscard]] std::vector<OwnerList> live_lists(const RingState& state, std::uint16_t partition);

/// Returns the nodes with a complete copy of a partition: the owners of its oldest live list, and
/// those of later ones that have copied it.
[[nodiscard]] std::vector<NodeId> complete_owners(const RingState& state, std::uint16_t partition);

/// Returns whether any partition has more than one live list.
[[nodiscard]] bool is_moving(const RingState& state);

/// Returns the partitions that would have fewer than W copies left if `next` became the head:
/// because their lists are shorter than W and than before, or because `next` declares owners of a
/// live list lost. Ascending.
[[nodiscard]] std::vector<std::uint16_t> short_partitions(const RingState& state,
                                                          const Epoch& next);

/// What the nodes that an epoch declares lost may take with them. Partitions are ascending, and in
/// only one of the first three lists.
struct Casualties {
    std::vector<std::uint16_t> without_copy;
    std::vector<std::uint16_t> without_writes;    ///< W of their owners are among those nodes
    std::vector<std::uint16_t> without_hints;     ///< W forced nodes can have been fallbacks
    std::vector<std::uint16_t> without_majority;  ///< of owners, for strongly consistent keys
    /// Returns all of them (partition_set.h); empty if there is none.
    [[nodiscard]] Bytes as_set(std::uint16_t partitions) const;
};
/// `next` is planned, or is a later epoch of the state than its first. Then only partitions count
/// that still move away from a list before it.
[[nodiscard]] Casualties casualties(const RingState& state, const Epoch& next);

/// Returns how many of a list's owners include at least one of any `quorum` of them.
[[nodiscard]] constexpr std::size_t owners_that_meet(std::size_t quorum, std::size_t owners) {
    return owners - std::min(quorum, owners) + 1;
}

/// Returns from how many owners of a list a new owner has to copy, to have every write that W of
/// them acknowledged and that a read of R of them would see.
[[nodiscard]] std::size_t transfer_quorum(const OwnerList& list);

/// Records that `node` has a complete copy of the partition as an owner in the head's list. Returns
/// true when that was not known.
bool note_synced(RingState& state, const NodeId& node, std::uint16_t partition);

/// Removes ring versions that are no longer needed, and the notes about their lists. It keeps the
/// last `kept` ones, those with a live list, and those that have a removed node which still holds
/// data. Equal states stay equal.
void forget_rings(RingState& state, std::size_t kept);
/// Removes the older epochs and their notes, whatever needs them. `first` is at most the head's.
void forget_rings_before(RingState& state, std::uint64_t first);

/// Returns whether a removed node holds no data any more.
[[nodiscard]] bool is_released(const RingState& state, const NodeId& node);

[[nodiscard]] bool is_synced(const RingState& state, std::uint64_t version, const NodeId& node,
                             std::uint16_t partition);

}  // namespace dynamo
