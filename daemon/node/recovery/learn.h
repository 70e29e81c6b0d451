// Decides from how many other owners a node must copy a partition before it may answer reads for
// it.
//
// Threads: thread-safe
#pragma once

#include <algorithm>
#include <cstddef>
#include <span>

#include "daemon/node/runtime/runtime.h"
#include "libdynamo/loss/rule.h"
#include "libdynamo/ring/transition.h"

namespace dynamo {

/// What became of a node's own copy. An owner that joined while the other owners were enough has
/// `kept` everything that it ever acknowledged, but has nothing from before.
enum class OwnCopy : std::uint8_t { lost, kept };

/// Returns from how many other owners a node must copy, to have every write that was acknowledged
/// with `quorum` of `copies`. N - W + 1 owners overlap with every such W, and a kept copy counts as
/// one of them. The result is at most the number of other owners, and at least one, which has the
/// earlier writes.
[[nodiscard]] inline std::size_t owners_to_learn_from(std::size_t copies, std::size_t quorum,
                                                      OwnCopy own) {
    const std::size_t meet = owners_that_meet(quorum, copies);
    return std::min(copies - 1, own == OwnCopy::kept ? std::max<std::size_t>(meet - 1, 1) : meet);
}

/// Returns whether enough was copied, for each of the partition's lists in force. `has_copied`
/// tells of which owners this node has everything they ever held; `has_asked` of which it has what
/// is left of it. If all other owners of a list were asked or are lost, there is nothing left to
/// copy.
[[nodiscard]] inline bool is_learnt(const NodeRuntime& runtime, std::uint16_t partition,
                                    OwnCopy own, const auto& has_copied, const auto& has_asked) {
    return std::ranges::all_of(runtime.routes.all_lists(partition), [&](const OwnerList& list) {
        const std::vector<NodeId>& owners = list.owners;
        std::size_t complete = 0;
        bool left = false;
        for (const NodeId& owner : owners) {
            if (owner == runtime.self()) continue;
            complete += has_copied(owner) ? 1 : 0;
            left = left || (!has_asked(owner) && !runtime.routes.is_lost(owner));
        }
        if (!left) return true;
        return complete >= owners_to_learn_from(owners.size(), list.replication.write_quorum, own);
    });
}

/// Returns whether the whole copies alone are enough. If not, an acknowledged write may have been
/// only on copies that are lost. With W=1 they never are.
[[nodiscard]] inline bool is_covered(const NodeRuntime& runtime, std::uint16_t partition,
                                     const auto& has_copied) {
    return std::ranges::all_of(runtime.routes.all_lists(partition), [&](const OwnerList& list) {
        const std::vector<NodeId>& owners = list.owners;
        const auto whole =
            static_cast<std::size_t>(std::ranges::count_if(owners, [&](const NodeId& owner) {
                return owner != runtime.self() && has_copied(owner);
            }));
        return covers_writes(whole, owners.size(), list.replication.write_quorum);
    });
}

}  // namespace dynamo
