// Makes sure that the members learn of a change that was staged at this node. The operator's next
// command may go to any of them, and a commit there would leave out what has not arrived.
//
//     ring state, Ping  ──►  each member
//                       ◄──  Pong: the last change of this node that it knows
//
// Both are sent again until a member confirms: a message can be lost, and a node at a new address
// is ignored at first (whereabouts.h). Members that are down are left to gossip. A member that is
// still saving the change answers once more when it has.
//
// Threads: event loop only
#pragma once

#include <map>
#include <set>

#include "daemon/node/membership/membership.h"
#include "daemon/node/runtime/background_part.h"
#include "daemon/node/runtime/failure_detector.h"

namespace dynamo {

class Announcer final : public BackgroundPart {
  public:
    Announcer(NodeRuntime& runtime, Membership& members, FailureDetector& detector)
        : runtime_(runtime),
          members_(members),
          detector_(detector),
          started_(runtime.now.instant) {}

    /// Stages a change, and asks the members to confirm it.
    [[nodiscard]] Result<wire::StageReply> stage(const wire::StageRequest& request);
    /// Returns whether a member that may be up has not confirmed yet.
    [[nodiscard]] bool is_announcing() const { return !awaited_.empty(); }

    [[nodiscard]] wire::Pong answer(const NodeId& from, const wire::Ping& ping) const;
    void on(const wire::PeerEnvelope& from, const wire::Ping& ping);
    void on(const NodeId& from, const wire::Pong& pong);
    void on_saved() override;
    /// The node's address refuses connections.
    void unreachable(const NodeId& node) { awaited_.erase(node); }
    void tick() override;
    [[nodiscard]] Instant wake_at() const override {
        return is_announcing() && !is_unsaved_ ? asks_again_ : Instant::max();
    }

  private:
    [[nodiscard]] std::uint64_t last_change_of(const NodeId& issuer) const;
    [[nodiscard]] bool is_down(const NodeId& node) const;
    void begin();
    void ask();
    void give_up();

    NodeRuntime& runtime_;
    Membership& members_;
    FailureDetector& detector_;
    Instant started_;
    std::set<NodeId> awaited_;
    std::map<NodeId, wire::Ping> answered_early_;  ///< while a change was being saved
    bool is_unsaved_ = false;                      ///< the change that was staged last
    Instant staged_at_;
    Instant asks_again_;
};

}  // namespace dynamo
