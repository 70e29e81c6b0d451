// A client that retries as the released libraries do, which know no overload and have no budget.
//
//     busy     it tries every node, owners first, pauses, and tries them all again until its
//              deadline. The pause doubles from 20 ms to 500 ms.
//     silence  after a quarter of its timeout it sends the request to the next node too. A put
//              waits for the deadline of its attempt first, and goes as a resend.
//
// It has one connection to each node. The latency of a success counts from the attempt that had it.
//
// Threads: one
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <vector>

#include "tests/sim/overload/load.h"

namespace dynamo::sim {

class ReleasedSender {
  public:
    /// Schedules the requests.
    ReleasedSender(World& world, Cluster& cluster, LoadLog& log, LoadRequests& requests);
    ReleasedSender(const ReleasedSender&) = delete;
    ReleasedSender& operator=(const ReleasedSender&) = delete;
    ~ReleasedSender() = default;

  private:
    struct Retried {
        LoadRequest* request = nullptr;
        std::uint64_t id = 0;
        std::vector<unsigned> nodes = {};
        std::size_t attempts = 0;
        std::uint64_t latest = 0;  ///< the attempt that decides when the next one is sent; 0: none
        std::set<std::uint64_t> in_doubt = {};  ///< attempts without a refusal
        bool was_busy = false;
        Duration back_off{0};
        Error last_error = {};

        [[nodiscard]] bool is_open() const { return request->state == LoadRequest::State::open; }
        [[nodiscard]] Instant deadline() const { return request->begins + load_timeout; }
    };
    struct Sent {
        Retried* call = nullptr;
        Instant at;
        bool is_resend = false;
    };
    void begin(LoadRequest& request);
    void send(Retried& call);
    /// Returns for how long an attempt that is sent now may make a version.
    [[nodiscard]] Duration window_of(const Retried& call) const;
    [[nodiscard]] wire::Request request_of(const Retried& call, const Process& to) const;
    void deliver(const Packet& packet);
    void take(std::uint64_t id, const wire::ClientReply& reply);
    void take_error(Retried& call, std::uint64_t id, const wire::ErrorReply& reply);
    void retry(Retried& call);
    void give_up(Retried& call);

    World& world_;
    Cluster& cluster_;
    LoadLog& log_;
    unsigned end_;
    std::deque<Retried> calls_;
    std::map<std::uint64_t, Sent> sent_;  ///< by the id of the attempt
};

}  // namespace dynamo::sim
