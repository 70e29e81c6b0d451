// The congestion windows of a shard: for each peer, and for its own disk. They are the backpressure
// between nodes.
//
//     in flight, in windows    0 ──────── 1 ──────────── 4 ──────────── 8 ─────────►
//                                has room       full       far behind      overfull
//
// A request begins only if enough owners have room (admission/admission.h). An owner that is far
// behind coordinates no writes if another can. One that is overfull is sent only what a quorum
// cannot do without, so a slow owner delays nobody.
//
// A peer that is late is sent a probe, which waits for no disk. While it answers those, it is not
// suspected. If it answers a probe and names no bottleneck, what it has left unanswered is lost.
//
// Shape:   a window is forgotten when its peer has been silent for twice max_silence()
// Threads: event loop only
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <utility>

#include "daemon/node/backlog/base_round_trip.h"
#include "daemon/node/backlog/congestion_window.h"
#include "daemon/node/backlog/disk_backlog.h"
#include "daemon/node/runtime/background_part.h"
#include "daemon/node/runtime/failure_detector.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

/// Requests whose answers keep their order.
enum class Traffic : std::uint8_t { reads, writes, forwards };

class Windows final : public BackgroundPart {
  public:
    Windows(NodeRuntime& runtime, FailureDetector& failure_detector, unsigned shards);

    void sent(const NodeId& node, Traffic traffic, std::uint64_t id, std::size_t bytes);
    /// An answer counts here even if its request has ended long ago.
    void answered(const NodeId& node, Traffic traffic, std::uint64_t id);
    void refused(const NodeId& node, Traffic traffic, std::uint64_t id);
    void on_unreachable(const NodeId& node);
    /// A round has ended. Returns whether the disk has made room.
    bool follow_disk(Instant now);
    void lower_sync_time_to(Duration time) { disk_.lower_sync_time_to(time); }
    /// Writes that have begun, and have not sent their values yet, had the cost `before` and now
    /// have `after`. They count for every owner, or any number of them could begin at once.
    void announce(std::size_t before, std::size_t after) { announced_ += after - before; }

    /// Returns whether so little is in flight that every window has room.
    [[nodiscard]] bool is_calm() const {
        return in_flight_ + announced_ + own_backlog() <= disk_.window().min_size() &&
               !runtime_.load.is_saturated && !failure_detector_.is_any_saturated();
    }
    // For this node itself, these are about its disk.
    [[nodiscard]] bool has_room(const NodeId& node, Traffic traffic) const;
    [[nodiscard]] bool is_far_behind(const NodeId& node) const;
    [[nodiscard]] bool is_overfull(const NodeId& node, Traffic traffic) const;

    /// Returns whether the peer has answered no write for too long, and a fallback can replace it.
    [[nodiscard]] bool is_bypassed(const NodeId& node, std::uint16_t partition) const;
    /// Returns whether a write that was sent then is most likely still queued: no later one has
    /// been answered, and the peer is making progress.
    [[nodiscard]] bool is_queued(const NodeId& node, Instant sent) const;
    /// Returns whether it may still be queued, with so much else that second copies would hurt.
    [[nodiscard]] bool is_costly_to_repeat(const NodeId& node, Instant sent) const;
    /// Returns the cost of the hints that may be on their way to the peer.
    [[nodiscard]] std::size_t share_of_hints(const NodeId& node) const;

    /// Returns how long a message may wait behind others.
    [[nodiscard]] Duration queueing() const { return runtime_.options.replica_timeout / 4; }
    /// Returns how long the last write has taken at a peer or at the disk.
    [[nodiscard]] Duration write_time() const {
        return std::max(last_write_took_, disk_.window().last_round_trip());
    }
    [[nodiscard]] const DiskBacklog& disk() const { return disk_; }

    void tick() override;
    [[nodiscard]] Instant wake_at() const override { return next_look_; }

  private:
    struct Peer {
        explicit Peer(const CongestionWindow& first) : windows{first, first, first} {}
        std::array<CongestionWindow, 3> windows;  ///< by Traffic
        BaseRoundTrip distance;
        Duration sync_time{0};  ///< as it was last told
        [[nodiscard]] std::size_t in_flight() const {
            std::size_t cost = 0;
            for (const CongestionWindow& window : windows) cost += window.in_flight();
            return cost;
        }
        [[nodiscard]] CongestionWindow& of(Traffic traffic) {
            return windows[std::to_underlying(traffic)];
        }
        [[nodiscard]] const CongestionWindow& of(Traffic traffic) const {
            return windows[std::to_underlying(traffic)];
        }
    };
    /// How many windows are in flight.
    struct Fill {
        double by_cost = 0;
        double by_age = 0;  ///< 1 if the oldest message is due, and 1 more for each queueing()
    };
    /// `planned`: cost that is about to be added.
    [[nodiscard]] Fill fill_of(const NodeId& node, Traffic traffic, std::size_t planned) const;
    [[nodiscard]] std::size_t own_backlog() const {
        return disk_.window().in_flight() + runtime_.unsynced.cost();
    }
    [[nodiscard]] const Peer& peer_of(const NodeId& node) const;
    /// Returns how long an answer may take.
    [[nodiscard]] Duration allowed(const Peer& peer, const Pressure& pressure) const;
    /// Returns for how long the peer may answer nothing. The window must not be empty.
    [[nodiscard]] Duration max_silence(const NodeId& node, const Peer& peer,
                                       const CongestionWindow& window) const;
    [[nodiscard]] bool is_stalled(const NodeId& node, const Peer& peer) const;
    /// Returns whether a queue explains that the peer is silent.
    [[nodiscard]] bool is_congested(const NodeId& node, const Peer& peer) const;
    void follow_sync_time(const NodeId& node, Peer& peer) const;
    void forget_lost(const NodeId& node, Peer& peer);
    /// Returns whether anything is still in flight to the peer.
    bool look_after(const NodeId& node, Peer& peer);
    void look_soon(Instant now);

    NodeRuntime& runtime_;
    FailureDetector& failure_detector_;
    std::size_t max_light_cost_;
    Peer new_peer_;
    std::map<NodeId, Peer> peers_;
    DiskBacklog disk_;
    std::size_t in_flight_ = 0;  ///< to all peers
    std::size_t announced_ = 0;
    Duration last_write_took_{0};
    Instant next_look_ = Instant::max();
};

}  // namespace dynamo
