// The processor of a node: what each step costs, and the sockets in which frames wait for it.
//
//     peers ───► one queue ─────────────┐
//     clients ─► a queue each, in turns ┴─► drain ─► receive ─► serve ─► send
//
// Each cost moves the clock of the process ahead of the timeline. The messages of a turn leave, and
// the next turn begins, when the timeline has caught up. All loops of a node share one processor.
//
// Threads: one
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>

#include "tests/sim/capacity/resource.h"
#include "tests/sim/network.h"
#include "tests/sim/timeline.h"

namespace dynamo::sim {

class Processor {
  public:
    explicit Processor(const Timeline& timeline) : timeline_(timeline) {}

    [[nodiscard]] Resource& resource() { return resource_; }
    /// Returns how far the clock of the process is ahead of the timeline.
    [[nodiscard]] Duration backlog() const { return resource_.backlog(timeline_.now()); }

    /// Reads a client's request, and perhaps refuses it: a tenth of the cost of serving it.
    void receive_request(std::size_t bytes);
    /// Steps the node for a request that was received, or for a message of a peer.
    void serve(std::size_t bytes);
    void send(std::size_t bytes);
    /// Returns the part of the total work that went to receive_request().
    [[nodiscard]] std::uint64_t receiving_work() const { return receiving_work_; }

    void enqueue(const Packet& packet);
    /// Takes the frames of one turn, by the limits of daemon/shell/loop.cc.
    void drain(const std::function<void(const Packet&)>& take, bool is_behind);
    [[nodiscard]] bool has_input() const { return !peers_.empty() || !turns_.empty(); }
    /// Returns for how long the oldest frame has waited.
    [[nodiscard]] Duration longest_wait() const;
    void drop_input();

  private:
    struct Waiting {
        Instant since;
        Packet packet;
    };
    /// The end of the network, and the number of the connection there.
    using Connection = std::pair<unsigned, unsigned>;

    [[nodiscard]] bool goes_on(std::size_t taken, Duration backlog_before) const;
    [[nodiscard]] Packet next_of_clients();

    const Timeline& timeline_;
    Resource resource_;
    std::uint64_t receiving_work_ = 0;
    Instant clients_left_at_;
    std::deque<Waiting> peers_;
    std::map<Connection, std::deque<Waiting>> clients_;  ///< none is empty
    std::deque<Connection> turns_;                       ///< each of `clients_` once
};

}  // namespace dynamo::sim
