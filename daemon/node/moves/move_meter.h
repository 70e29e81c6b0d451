// Measures what a ring change brings to this node, for the time left and for the next plan.
//
//     notes "move-rate"   u64 bytes per second, u64 ring version
//
// It reads the counters of the parts that store records and registers. No decision of the node
// relies on it.
//
// Nobody counts the registers of a partition beforehand. But they move in the order of their keys'
// hashes, so the share that has arrived tells the size of the rest.
//
// Shape:   it wakes no loop; a move does that often enough
// Threads: event loop only
// Errors:  those of storage are ignored
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <utility>

#include "daemon/node/runtime/background_part.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class MoveMeter final : public BackgroundPart {
  public:
    struct LastMove {
        std::uint64_t rate = 0;  ///< bytes of records per second; 0: none was measured
        std::uint64_t ring = 0;  ///< the version at its end
    };

    /// `registers_left` returns RegisterCopies::partitions_left() of all shards together.
    MoveMeter(NodeRuntime& runtime, std::function<double()> registers_left)
        : runtime_(runtime), registers_left_(std::move(registers_left)) {}

    /// Call it at start, when the registers follow the ring.
    void start();
    void on_ring() override;
    void tick() override;

    /// Returns the bytes of records and registers per second that have arrived in the last seconds.
    [[nodiscard]] std::uint64_t recent_rate() const;
    /// Return the bytes of registers that the present change has brought, and will still bring.
    [[nodiscard]] std::uint64_t register_bytes_done() const;
    [[nodiscard]] std::uint64_t register_bytes_left() const;
    /// Returns how fast data has arrived in the last change that was large enough to tell, while no
    /// operator had set a limit here.
    [[nodiscard]] const LastMove& last_move() const { return last_move_; }

  private:
    struct Reading {
        Instant at;
        std::uint64_t record_bytes = 0;
        std::uint64_t register_bytes = 0;
        [[nodiscard]] std::uint64_t bytes() const { return record_bytes + register_bytes; }
    };
    struct Move {
        Reading first;
        Reading last_arrival;
        std::deque<Reading> recent;  ///< about one a second, the oldest first; never empty
        double registers_left = 0;   ///< in partitions, at the last of these readings
        double registers_done = 0;   ///< likewise
        std::uint64_t unlimited_record_bytes = 0;
        std::uint64_t unlimited_register_bytes = 0;
        Duration unlimited_time{};
    };
    [[nodiscard]] Reading read_counters() const;
    void note_arrivals(Move& move, const Reading& now) const;
    void finish(Move& move);

    NodeRuntime& runtime_;
    std::function<double()> registers_left_;
    std::optional<Move> move_;  ///< while any partition of the ring moves
    LastMove last_move_;
};

}  // namespace dynamo
