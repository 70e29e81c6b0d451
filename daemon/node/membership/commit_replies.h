// Holds the reply to a commit until the members use the new ring. Each saves it first, and the
// operator's next command may go to any of them: a put there has to follow a new rule.
//
//     Ping  ──►  each member that is up
//           ◄──  Pong, whose envelope names its ring; again when it has saved (announcer.h)
//
// The ring is chosen in any case, so the reply leaves after one replica timeout at the latest.
//
// Threads: event loop only
#pragma once

#include <set>
#include <vector>

#include "daemon/node/membership/vote.h"

namespace dynamo {

class CommitReplies final : public BackgroundPart {
  public:
    CommitReplies(NodeRuntime& runtime, const FailureDetector& detector)
        : runtime_(runtime), detector_(detector) {}

    void add(Vote::Outcome outcome);
    /// A member has answered under this ring version.
    void on_pong(const NodeId& from, std::uint64_t ring);
    void unreachable(const NodeId& node) { awaited_.erase(node); }
    void stop_waiting() { awaited_.clear(); }
    /// Returns the outcomes whose replies may leave.
    [[nodiscard]] std::vector<Vote::Outcome> take_due();
    [[nodiscard]] Instant wake_at() const override;

  private:
    NodeRuntime& runtime_;
    const FailureDetector& detector_;
    std::vector<Vote::Outcome> held_;
    std::set<NodeId> awaited_;
    std::uint64_t announced_ = 0;  ///< ring version that `awaited_` have to reach
    Instant deadline_;
};

}  // namespace dynamo
