// Stores the table of losses (daemon/node/losses.h), and spreads it among the members.
//
// News goes to all members at once. One that missed it shows that in its next gossip.
//
// Threads: event loop only
// Errors:  storage; tried again later
#pragma once

#include "daemon/node/local/local_stores.h"

namespace dynamo {

class LossKeeper {
  public:
    LossKeeper(NodeRuntime& runtime, LocalStores& stores) : runtime_(runtime), stores_(stores) {}

    void on(const NodeId& from, const wire::GossipDigest& gossip);
    void on(const NodeId& from, const wire::LossTable& table);
    void tick();
    [[nodiscard]] Instant wake_at() const;

  private:
    NodeRuntime& runtime_;
    LocalStores& stores_;
    Instant next_store_;
};

}  // namespace dynamo
