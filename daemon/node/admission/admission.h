// Decides when a request about a key begins, and refuses what cannot be done in time. It is the
// only place that does so, and it comes before anything is read or written.
//
//     arrives ──► the loop keeps up, enough owners have room, nothing waits ──► begins
//        │                                                                        ▲
//        └──► waits (fair_queue.h) ── the loop has time, and the owners room ─────┘
//        └────────┴──► "overloaded; not applied"
//
// Enough are as many as its quorum needs, so the slowest owner decides nothing (backlog/windows.h).
// Reads and writes wait apart: a full disk queue is no reason to refuse a read.
//
// Threads: event loop only
// Errors:  busy, which is always "not applied"
#pragma once

#include <array>
#include <optional>
#include <vector>

#include "daemon/node/admission/fair_queue.h"

namespace dynamo {

class Admission {
  public:
    /// What has made this node refuse requests.
    struct Shedding {
        wire::Bottleneck bottleneck = wire::Bottleneck::none;
        NodeId node;  ///< whose disk or processor it is, or where the link leads
        Instant last_refusal;
    };

    /// The `shards` of a node divide the memory for waiting requests.
    Admission(OperationServices& services, unsigned shards);

    /// Returns whether the request may begin now. Otherwise it is taken: it waits, or is refused.
    [[nodiscard]] bool admits(const Origin& origin, wire::ClientRequest& request, Duration timeout);
    /// Returns a request that has waited and may begin now.
    [[nodiscard]] std::optional<WaitingRequest> take_next();
    /// Returns whether take_next() is worth a call.
    [[nodiscard]] bool may_have_next() const { return may_have_next_; }

    /// The loop has work; call it every few messages. Returns whether it has had some for so long
    /// that it is behind. All requests wait then, so that the loop can empty its sockets: what lies
    /// there cannot be refused, and nobody knows its age.
    bool on_work(Instant now);
    /// The loop has done all that had arrived and could begin.
    void on_work_done();
    /// The loop has found out why it is behind.
    void on_held_up(wire::Bottleneck bottleneck) { loop_bottleneck_ = bottleneck; }
    /// The loop has hardly slept. Syncs and answers are then late for lack of processor time.
    void on_processor_busy(Instant now);
    /// An owner or the disk has answered.
    void on_room() { may_have_next_ = waiting() > 0; }
    /// Its reads are dropped. A client may send a write and go.
    void on_gone(ClientHandle client) { reads_.drop(client); }
    void on_stop();
    void tick();
    [[nodiscard]] Instant wake_at() const;

    [[nodiscard]] std::size_t waiting() const { return reads_.size() + writes_.size(); }
    /// Returns how many requests have begun.
    [[nodiscard]] std::uint64_t admitted() const { return admitted_; }
    /// Returns what has lately kept the loop from keeping up.
    [[nodiscard]] wire::Bottleneck loop_bottleneck() const;
    [[nodiscard]] const Shedding& shedding() const { return shedding_; }

  private:
    /// Makes the request wait, or refuses it.
    void hold(const Origin& origin, wire::ClientRequest& request, const Position& position,
              Duration timeout);
    /// Returns a node without whose room the request cannot begin; none if it can.
    [[nodiscard]] NodeId awaited_node(const Origin& origin, const wire::ClientRequest& request,
                                      const Position& position) const;
    [[nodiscard]] NodeId awaited_owner(std::uint16_t partition, Traffic traffic,
                                       std::size_t needed) const;
    [[nodiscard]] NodeId awaited_coordinator(std::uint16_t partition) const;
    void refuse(const WaitingRequest& request, FairQueue::Verdict verdict);

    OperationServices& services_;
    bool has_own_loop_;  ///< the shard is one of several
    FairQueue reads_;
    FairQueue writes_;
    bool is_turn_of_reads_ = false;
    bool may_have_next_ = false;
    std::optional<Instant> works_since_;
    bool is_loop_behind_ = false;
    wire::Bottleneck loop_bottleneck_ = wire::Bottleneck::processor;
    Instant loop_is_limit_until_;
    Instant processor_is_busy_until_;
    std::uint64_t admitted_ = 0;
    Instant next_look_ = Instant::max();
    Shedding shedding_;
};

/// Returns for example "the disk of n2 is the limit".
[[nodiscard]] std::string cause_of(const Admission::Shedding& shedding, const NodeRuntime& runtime);

}  // namespace dynamo
