// Keeps the older lists of a partition in force until every new owner that is up has its copy.
//
// The older lists end when W owners of the newest one have noted a complete copy in the ring
// (libdynamo/ring/transition.h). That is safe, but a slower new owner would then count without
// data, and one copy less could be read until it has caught up. So owners hold their notes back:
//
//     an old owner   until each new owner has noted its copy
//     a new owner    if there are more than W new owners: until each other has noted its copy, or
//                    has said that it could (wire::CopiesMade)
//
// Nobody waits for an owner that is down, and no new owner for one of a release before 0.18. No
// rule of safety rests on this file.
//
// Threads: event loop only
#pragma once

#include <map>
#include <vector>

#include "daemon/node/runtime/failure_detector.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

/// Returns whether the node had a copy before the partition began to move: owners in a later list
/// may still be copying.
[[nodiscard]] bool was_owner(const Routes& routes, const NodeId& node, std::uint16_t partition);

class NewOwners {
  public:
    NewOwners(NodeRuntime& runtime, const FailureDetector& failure_detector)
        : runtime_(runtime), failure_detector_(failure_detector) {}

    /// Returns whether this node has to hold back its note about a moving partition.
    [[nodiscard]] bool are_awaited(std::uint16_t partition) const;
    /// Tells the other new owners that this node has copied these partitions, where they need that.
    void tell(const std::vector<std::uint16_t>& copied);
    /// The sender has this node's ring. Returns whether it tells something new.
    [[nodiscard]] bool on(const NodeId& from, const wire::CopiesMade& message);
    void on_new_ring() { copies_.clear(); }

  private:
    /// Returns the other new owners that have noted no copy, as far as this node waits for them.
    [[nodiscard]] std::vector<NodeId> without_note(std::uint16_t partition) const;
    [[nodiscard]] bool is_down(const NodeId& node) const;

    NodeRuntime& runtime_;
    const FailureDetector& failure_detector_;
    std::map<NodeId, Bytes> copies_;  ///< the set of partitions that each has named last
};

}  // namespace dynamo
