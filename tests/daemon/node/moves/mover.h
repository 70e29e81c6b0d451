// One node with its part in a change of the ring, and rings that change, for tests of what moves.
#pragma once

#include <gtest/gtest.h>

#include <set>
#include <vector>

#include "daemon/node/moves/transfer.h"
#include "tests/daemon/node/membership/node_fixture.h"

namespace dynamo::test {

using Row = std::vector<unsigned>;
using Partitions = std::set<std::uint16_t>;

inline std::set<NodeId> ids(const Row& row) {
    std::set<NodeId> ids;
    for (const unsigned index : row) ids.insert(node_id(index));
    return ids;
}

/// Appends an epoch of two partitions with these lists; nobody has anything of it yet.
inline RingState then(RingState ring, const Row& members, const Row& first, const Row& second,
                      const Row& lost = {}) {
    Epoch next = ring.head();
    ++next.number;
    next.members.clear();
    for (const unsigned index : members) next.members.push_back(member(index));
    const auto gone = ids(lost);
    next.lost.assign(gone.begin(), gone.end());
    next.table.assign(next.table.size(), Epoch::nobody);
    for (std::uint16_t p = 0; p < 2; ++p) {
        const Row& row = p == 0 ? first : second;
        for (std::size_t rank = 0; rank < row.size(); ++rank)
            next.table[std::size_t{p} * next.copies + rank] = static_cast<std::uint16_t>(
                std::ranges::find(next.members, node_id(row[rank]), &Member::id) -
                next.members.begin());
        const auto owners = owners_in(next, p);
        const auto before = owners_in(ring.head(), p);
        if (std::set<NodeId>(owners.begin(), owners.end()) !=
            std::set<NodeId>(before.begin(), before.end()))
            next.version[p] = next.number;
    }
    ring.epochs.push_back(std::move(next));
    DYN_CHECK(validate(ring).has_value());
    return ring;
}

inline const Row all{0, 1, 2, 3, 4};
inline const Row kept{0, 1, 2};

/// Members 0 to 4 at epoch 2, where 0, 1 and 2 own everything and are complete. R and W are 2.
inline RingState at_rest() {
    RingState ring = found(ClusterId::from("0123456789abcdef"), {.partitions = 2}, member(0), 1000);
    ring = then(ring, all, kept, kept);
    settle(ring);
    return ring;
}

/// Epoch 3: of partition 0 the owner 3 comes in the place of 2.
inline RingState with_one_moved() { return then(at_rest(), all, {0, 1, 3}, kept); }

inline RingState completed_by(RingState ring, const Row& owners, std::uint16_t partition = 0) {
    for (const unsigned owner : owners) (void)note_synced(ring, node_id(owner), partition);
    return ring;
}

struct Mover : NodeFixture {
    Mover(unsigned index, const RingState& ring)
        : NodeFixture(index, ring),
          progress(runtime),
          transfer(runtime, stores, failure_detector, progress) {
        progress.on_ring();
        transfer.on_ring();
        // There are no registers.
        for (const std::uint16_t partition : runtime.routes.moving())
            transfer.on_registers(partition, runtime.routes.version(partition));
    }
    void follow(const RingState& ring) {
        NodeFixture::follow(ring);
        progress.on_ring();
        transfer.on_ring();
        // There are no registers.
        for (const std::uint16_t partition : runtime.routes.moving())
            transfer.on_registers(partition, runtime.routes.version(partition));
    }
    void commit() {
        ASSERT_TRUE(storage.commit(Durability::sync).has_value());
        runtime.outbox.clear();
    }
    /// One step, and its commit.
    void step(Duration time) {
        pass(time);
        transfer.tick();
        commit();
    }
    /// What is complete once all that it has gathered has been written and a step has passed.
    Partitions complete() {
        step(50ms);
        step(1ms);
        return transfer.take_complete();
    }
    /// The comparison has come to its end; it began just now, or at `began`.
    void compared(const Turn& turn, bool whole = true, Progress::Mark began = 0) {
        if (began == 0) began = progress.begin();
        if (turn.purpose == Purpose::leave)
            progress.handed_over(turn.partition, turn.partner, began);
        else
            progress.compared(turn.partition, turn.partner, began, whole, 0);
        transfer.compared(turn.partition);
    }
    void learn_from(unsigned owner, bool whole = true) {
        compared({0, node_id(owner), Purpose::gain}, whole);
    }
    [[nodiscard]] Bytes key_in(std::uint16_t partition) const {
        for (unsigned i = 0;; ++i)
            if (Bytes key = "key:" + std::to_string(i); slot(key).partition == partition)
                return key;
    }
    [[nodiscard]] bool holds(BytesView key) { return !kept(key).empty(); }
    /// With whom it would compare, until there is nobody left; each time the pass fails.
    std::set<NodeId> asked() {
        std::set<NodeId> partners;
        for (int turn = 0; turn < 20; ++turn) {
            if (const auto next = transfer.next()) {
                partners.insert(next->partner);
                failure_detector.unreachable(next->partner);
            }
            pass(1s);
        }
        for (const NodeId& partner : partners) failure_detector.heard(partner);
        return partners;
    }

    Progress progress;
    Transfer transfer;
};

}  // namespace dynamo::test
