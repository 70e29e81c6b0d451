// A write that reaches a node outside its key's preference list is forwarded to an owner, over one
// hop and at most once (paper section 4.5).
//
//     client ──► this node ──ForwardRequest(id, run)──► an owner: coordinates as for its own client
//     client ◄── this node ◄──────ForwardReply(id)────── it
//
// A forward that the owner may have executed is never sent again: its outcome is unknown and is
// reported so. The owner executes each id once, and only if the forward names its present run. So a
// late copy cannot repeat a write that was superseded since. If the forward names an earlier run,
// that run may have executed it, so the refusal says "may be applied". If it names no run, it was
// not executed.
//
// A forward has the client's deadline in the steady time of the owner, which each reply shows. The
// first forward to a run has a deadline that has passed, and is sent again after the refusal. So
// has the first forward of a resend: a call cannot afford a second attempt in doubt, and its first
// one has often failed at this very owner.
//
// Threads: event loop only
#pragma once

#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "daemon/node/services/operation_services.h"

namespace dynamo {

/// The steady clocks of the owners that have answered a forward.
struct OwnerClock {
    std::uint64_t run = 0;
    RemoteClock clock;
};
using OwnerClocks = std::map<NodeId, OwnerClock>;

/// The forwarding side: a write that an owner coordinates for a client of this node.
class Forward final : public Operation {
  public:
    Forward(OperationServices& service, OwnerClocks& clocks, std::uint64_t id, Origin origin,
            wire::ClientRequest request, NodeId owner, Instant deadline);

    void start() override;
    void on_reply(const NodeId& from, const wire::ForwardReply& reply);
    void on_unreachable(const NodeId& node) override;
    void on_timer() override;
    [[nodiscard]] bool outdated() const override { return was_refused_; }
    void begin_again(std::uint64_t id) override;
    [[nodiscard]] Instant wake_at() const override;
    [[nodiscard]] bool finished() const override { return finished_; }

  private:
    /// Returns whether the present forward only finds out if the owner answers.
    [[nodiscard]] bool is_trial() const { return origin_.attempt.is_resend() && !sent_again_; }
    void send();
    void give_up(const std::string& why);

    OperationServices& services_;
    OwnerClocks& clocks_;
    std::uint64_t id_;
    Origin origin_;
    wire::ClientRequest request_;
    NodeId owner_;
    Instant deadline_;
    std::uint64_t named_run_ = 0;
    std::uint64_t sent_deadline_us_ = 0;
    Instant sent_at_;
    Instant probed_at_;         ///< or sent, before the first probe
    bool was_refused_ = false;  ///< and is sent again under a new id
    bool sent_again_ = false;
    bool finished_ = false;
};

/// The owner's side: remembers which forwards were already executed.
class SeenForwards {
  public:
    /// Returns true the first time that this run of `from` sends `id`. An id that is too far behind
    /// the newest ones to be remembered counts as seen.
    bool first_time(const NodeId& from, std::uint64_t run, std::uint64_t id);

  private:
    struct Window {
        std::set<std::uint64_t> ids;
        std::uint64_t forgotten = 0;  ///< ids up to this one are not remembered
    };
    /// By node, run and shard: the ids of different shards arrive in no order.
    std::map<std::tuple<NodeId, std::uint64_t, std::uint64_t>, Window> windows_;
};

}  // namespace dynamo
