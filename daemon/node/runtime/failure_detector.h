// The failure detector tracks which peers answer this node; no other node shares this view (paper
// section 4.8.3).
//
//     healthy ──(no answer to this or any later request, or connection refused)──► suspected
//        ▲                                                                            │
//        └───────────────────────(an answer, or a new process run)────────────────────┘
//
// A peer's own requests prove nothing: it may not hear this node. Nor does its silence count while
// a slow commit of this node has held the request back.
//
// Only peers that are suspected or late are probed; without traffic no node needs to know whether a
// peer is up. Suspicions are not gossiped and do not change the ring.
//
// Shape:   knows members only; the node itself and unknown nodes count as healthy, unless the ring
//          marks them lost
// Threads: event loop only, but for on_sent()
#pragma once

#include <array>
#include <map>
#include <optional>
#include <set>

#include "daemon/node/runtime/background_part.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class FailureDetector final : public BackgroundPart {
  public:
    explicit FailureDetector(NodeRuntime& runtime) : runtime_(runtime) {}

    [[nodiscard]] bool healthy(const NodeId& node) const;
    /// Something arrived from the node. Returns true if that ends a suspicion.
    bool heard(const NodeId& node, bool is_answer = true);
    /// The same for a healthy node whose run and state are as they were; otherwise it returns false
    /// and changes nothing. Shards may take steps meanwhile.
    [[nodiscard]] bool heard_as_before(const wire::PeerEnvelope& from, bool is_answer, Instant now);
    /// A request sent at `asked` is unanswered: the node is suspected, unless it has answered
    /// since. Returns whether it is suspected after the call.
    bool silent_since(const NodeId& node, Instant asked);
    /// A healthy node is late with an answer. Probes it, unless it has just answered or been
    /// probed. `is_congested`: the probe will wait in a queue too, so the node gets more time.
    void check(const NodeId& node, bool is_congested);
    /// Probes the node, unless that has just been done. Returns when the probe was sent.
    Instant probe(const NodeId& node);
    void on(const NodeId& node, const wire::Pong& pong);
    /// Returns when the last probe was sent that the node has answered. What was sent to it before
    /// has arrived, or is lost.
    [[nodiscard]] Instant reached_at(const NodeId& node) const;
    /// The messages of a shard's loop iteration have left. `stepped`: the time of the shard's last
    /// step. Each shard may call it for itself while the others take steps.
    void on_sent(unsigned shard, Instant stepped, Instant sent);
    /// The node's address refuses connections.
    void unreachable(const NodeId& node);
    /// One late answer makes a node suspected. Returns when that was, as long as the first probe
    /// may still be answered in time.
    [[nodiscard]] std::optional<Instant> first_probe_of(const NodeId& node) const;
    /// Returns the microseconds since the node was last heard; -1 if it never was.
    [[nodiscard]] std::int64_t silence_us(const NodeId& node) const;
    /// Returns the time since the last suspicion of the node has ended; none if none has.
    [[nodiscard]] std::optional<Duration> healthy_for(const NodeId& node) const;

    /// Returns the process run that the node's envelopes name; 0 if unknown.
    [[nodiscard]] std::uint64_t run_of(const NodeId& node) const;
    void set_run(const NodeId& node, std::uint64_t run);
    /// Returns whether the node is about to be stopped, by its last message: other nodes are
    /// preferred.
    [[nodiscard]] bool drained(const NodeId& node) const;
    /// The rule for choosing a coordinator: it answers, is not drained, and its disk is neither
    /// full nor stuck.
    [[nodiscard]] bool takes_writes(const NodeId& node) const {
        return healthy(node) && !drained(node);
    }
    void set_drained(const NodeId& node, bool drained);
    /// Returns whether an operator has drained the node, by its last gossip.
    [[nodiscard]] bool is_stop_announced(const NodeId& node) const;
    void set_stop_announced(const NodeId& node, bool is);
    /// By the node's last message.
    [[nodiscard]] Pressure pressure_of(const NodeId& node) const;
    [[nodiscard]] bool is_any_saturated() const { return !saturated_.empty(); }
    void set_pressure(const NodeId& node, const Pressure& pressure);

    /// Drops nodes that the ring no longer names.
    void on_peers() override;
    void on_new_ring() override { on_peers(); }
    /// Probes the suspected members whose probe is due.
    void tick() override;
    [[nodiscard]] Instant wake_at() const override;

  private:
    struct Peer {
        bool ever_heard = false;
        Instant last_heard;
        Instant last_answer;
        Instant last_probe;
        std::uint64_t last_probe_id = 0;
        Instant reached_at;
        Instant congested_until;
        std::optional<Instant> first_probe;  ///< of a node that is suspected for its silence
        std::uint64_t run = 0;
        bool drained = false;
        bool is_stop_announced = false;
        std::optional<Instant> healthy_since;
        Pressure pressure;
    };
    /// When the messages of a shard have left.
    struct Departures {
        Instant last;
        /// The last slow commit has held back what was asked between these two times.
        Instant stall_began;
        Instant stall_ended;
    };
    /// Returns whether a slow commit has left the peer less than the replica timeout to answer.
    [[nodiscard]] bool was_held_back(Instant asked) const;
    /// Returns the entry of another member; null for the node itself and for unknown nodes.
    Peer* peer(const NodeId& node);
    void send_probe(const NodeId& node, Peer& known);
    void suspect(const NodeId& node, const char* why);

    NodeRuntime& runtime_;
    std::map<NodeId, Peer> peers_;
    std::map<NodeId, Instant> suspects_;  ///< by node: when it is probed next
    std::set<NodeId> saturated_;
    std::array<Departures, most_shards> departures_{};
};

}  // namespace dynamo
