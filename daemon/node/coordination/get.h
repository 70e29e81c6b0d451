// A get operation, from a client's request to the last late answer (paper sections 4.5 and 5).
//
//     asked ──► R answered ──► replied ──► all answered, or silent long enough ──► read repair
//       │
//       └── R cannot be reached, or the deadline ──► error
//
// If its client reads many large values at once, it may have to wait before it asks (ReadTurns).
//
// Threads: event loop only
// Errors:  too_few_nodes, quorum_not_met, bad_request, busy, storage, lost
#pragma once

#include "daemon/node/coordination/read_round.h"

namespace dynamo {

/// Answers a client that asks R owners itself (paper section 6.4). Returns false if this node has
/// to coordinate the get.
[[nodiscard]] bool answer_with_own_copy(OperationServices& services, const Origin& origin,
                                        const wire::GetRequest& request);

class Get final : public Operation {
  public:
    Get(OperationServices& service, std::uint64_t id, Origin origin, wire::GetRequest request,
        Instant deadline);
    /// Answers with the merged state itself, and not with values.
    Get(OperationServices& service, std::uint64_t id, Origin origin, wire::StateRequest request,
        Instant deadline);

    void start() override;
    void on_turn() override;
    void on(const NodeId& from, const wire::ReadReply& reply) override;
    void on_unreachable(const NodeId& node) override;
    void on_timer() override;
    void on_undone(const Error& error) override;
    void on_ring() override;
    [[nodiscard]] bool outdated() const override;
    void begin_again(std::uint64_t id) override;
    [[nodiscard]] Instant wake_at() const override;
    [[nodiscard]] bool finished() const override { return finished_; }

  private:
    void advance();
    void reply();
    void give_up(Error error);
    void end_reply();

    OperationServices& services_;
    std::uint64_t id_;
    Origin origin_;
    wire::GetRequest request_;
    bool wants_state_ = false;
    Position position_;
    Instant started_;
    Instant deadline_;
    Trace trace_;
    std::optional<ReadRound> round_;  ///< none while it waits for large reads before it
    std::size_t held_ = 0;            ///< bytes of a large value, see ReadTurns
    bool replied_ = false;
    bool finished_ = false;
};

}  // namespace dynamo
