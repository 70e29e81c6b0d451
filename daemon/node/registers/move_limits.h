// Makes moves of registers keep the limit of every node that takes part (register_move.h).
//
// Any new owner may lead such a move, so a limited node cannot slow it down by itself. It counts
// the pages that it sends and receives, and each of its replies asks for small pages and a pause.
//
// Threads: that of its shard; pay() needs a step of the whole node, because shards share the
// throttle
#pragma once

#include <cstdint>
#include <map>
#include <span>

#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class MoveLimits {
  public:
    explicit MoveLimits(NodeRuntime& runtime) : runtime_(runtime) {}

    /// Call it before the reply is sent to another node.
    void answering(const wire::RegisterRowsAsk& ask, wire::RegisterRowsReply& reply);
    void heard(const NodeId& from, const wire::RegisterRowsReply& reply);

    /// Returns the largest page that this node and all of `nodes` accept.
    [[nodiscard]] std::uint64_t page_bytes(std::span<const NodeId> nodes = {}) const;
    /// Returns when the pauses end that these nodes have asked for.
    [[nodiscard]] Instant ready_at(std::span<const NodeId> nodes) const;

    [[nodiscard]] bool has_unpaid() const { return sent_bytes_ + received_bytes_ > 0; }
    void pay();

  private:
    struct Wish {
        std::uint64_t page_bytes = 0;
        Instant rests_until;
    };

    NodeRuntime& runtime_;
    std::map<NodeId, Wish> wishes_;  ///< of the limited peers
    std::uint64_t sent_bytes_ = 0;   ///< since pay()
    std::uint64_t received_bytes_ = 0;
    Instant paid_at_;  ///< when the throttle will have caught up with the last pay()
};

}  // namespace dynamo
