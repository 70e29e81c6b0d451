// What one receiver has been sent and has not answered yet, and how much of that it may be.
//
//     sent ──► [ oldest … newest ] ──► an answer ends its message, and all that are older
//
// A receiver answers in order. So all that was on its way when a message left has been done within
// that message's round trip. The window holds what the receiver does at this rate in the time that
// an answer may take, whether its disk, its link or its processor sets the rate. It grows only in
// steps that the receiver has been seen to take.
//
// The least window is added to that, so senders that share a receiver get equal parts in the end.
//
// Shape:   sizes are costs (runtime/unsynced.h); a message always fits into a window that has room
// Threads: value type
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "libdynamo/base/time.h"

namespace dynamo {

class CongestionWindow {
  public:
    static constexpr std::size_t least = 2U << 10;

    /// Before the first answer.
    static constexpr std::size_t initial = 24U << 10;

    /// The shards of a node fill the same links and disk, so they share the first and the least
    /// window.
    explicit CongestionWindow(std::size_t first_size, unsigned shards = 1)
        : min_size_(least / shards), first_size_(first_size / shards), learnt_(first_size_) {}

    struct Sample {
        Duration took;
        std::size_t in_flight = 0;  ///< when the message was sent, with itself
        Duration sending{0};        ///< over which time all that was sent
    };

    void sent(std::uint64_t id, std::size_t cost, Instant now);
    /// Returns none if the message is not in the window.
    [[nodiscard]] std::optional<Sample> answered(std::uint64_t id, Instant now);
    /// `allowed`: the time that an answer may take. `unqueued`: what it may take without a queue.
    /// `reserved`: the cost for which requests that have begun keep room in this window.
    void learn(const Sample& sample, Duration allowed, Duration unqueued = Duration{0},
               std::size_t reserved = 0);
    /// Each answer takes much longer from now on, so more is in flight at the same rate.
    void widen();
    /// It was refused, which may overtake the answers to others, and says nothing about the rate.
    void refused(std::uint64_t id);
    /// The messages that were sent before that time are lost, which says nothing about the rate.
    void forget_before(Instant sent);
    /// The messages are lost, or the receiver is stuck. In that case it must not get as many again.
    void give_up();

    [[nodiscard]] bool empty() const { return messages_.empty(); }
    /// Returns whether no message has been answered that was sent after that time.
    [[nodiscard]] bool holds(Instant sent) const { return !empty() && oldest_sent() <= sent; }
    /// Returns whether nothing has been answered since much was given up.
    [[nodiscard]] bool is_stuck() const { return learnt_ == 0; }
    [[nodiscard]] std::size_t in_flight() const { return in_flight_; }
    [[nodiscard]] std::size_t size() const { return min_size_ + learnt_; }
    [[nodiscard]] std::size_t min_size() const { return min_size_; }
    [[nodiscard]] Duration last_round_trip() const { return last_round_trip_; }

    // These need a window that is not empty.

    [[nodiscard]] std::uint64_t oldest_id() const { return messages_.front().id; }
    [[nodiscard]] std::size_t oldest_cost() const { return messages_.front().cost; }
    [[nodiscard]] Instant oldest_sent() const { return messages_.front().sent; }
    /// Returns since when the receiver has owed an answer and has given none.
    [[nodiscard]] Instant silent_since() const;

  private:
    struct Message {
        std::uint64_t id = 0;
        std::size_t cost = 0;
        std::size_t in_flight = 0;
        Instant sent;
        Duration sending{0};
    };

    std::deque<Message> messages_;
    std::size_t in_flight_ = 0;
    std::size_t min_size_;
    std::size_t first_size_;
    std::size_t learnt_;
    Instant last_answer_;
    Duration last_round_trip_{0};
};

}  // namespace dynamo
