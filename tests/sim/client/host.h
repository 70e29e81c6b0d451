// A client's machine: it runs a program with the real library, in simulated time.
//
//     program ─► Client, Watch, update, ClusterLock ─► Session ─► Channel ─► Host ─► Network
//                └──────────────── libdynamo ─────────────────┘   └─ system.cc ─┘
//
// A connection is a stream: it loses nothing and keeps the order, and after a cut it delivers all
// that it holds. What was sent before a close still arrives, as it does behind a proxy.
//
// Threads: one
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "libdynamo/client/channel/channel.h"
#include "tests/sim/client/fiber.h"
#include "tests/sim/cluster.h"

namespace dynamo::sim {

class Host {
  public:
    using Events = std::vector<Channel::Event>;

    /// It takes the next end of the network. The program begins at once.
    Host(World& world, Cluster& cluster, std::function<void()> program);
    /// Lets the program run to its end, with every connection refused.
    ~Host();
    Host(const Host&) = delete;
    Host& operator=(const Host&) = delete;

    /// Returns the host whose program is running.
    [[nodiscard]] static Host& current();
    [[nodiscard]] bool has_ended() const { return fiber_.has_ended(); }
    [[nodiscard]] bool is_stopping() const { return is_stopping_; }
    /// Its library takes the daemons for old ones, and so behaves like an old library.
    void send_no_deadlines() { hides_clocks_ = true; }
    /// Its wall clock is ahead by so much.
    void set_clock_error(WallMs error_ms) { clock_error_ms_ = error_ms; }

    // For the program.
    [[nodiscard]] WallMs clock_error_ms() const { return clock_error_ms_; }
    [[nodiscard]] std::atomic<std::int64_t>& cluster_offset_ms() { return cluster_offset_ms_; }
    [[nodiscard]] Instant now() const { return world_.timeline.now() + ahead_; }
    [[nodiscard]] Random& random() { return random_; }
    /// Returns after this time, or as soon as there are events.
    void wait(Duration time, const Events* events = nullptr);
    /// Returns the number of the connection. `events` gets what becomes of it.
    [[nodiscard]] unsigned connect(const std::string& address, EndpointIndex endpoint,
                                   Events& events);
    [[nodiscard]] bool send(unsigned connection, const wire::Frames& frames);
    [[nodiscard]] bool is_open(unsigned connection) const {
        return connections_.contains(connection);
    }
    void close(unsigned connection) { connections_.erase(connection); }

    // For the world around it.
    /// A packet of one of its connections has reached the other end.
    void deliver(const Packet& packet);
    void on_stopped(unsigned node);
    /// Something on the way resets the connections to this node; the node does not notice.
    void reset(unsigned node);

  private:
    struct Connection {
        unsigned node = 0;
        EndpointIndex endpoint = 0;
        Events* events = nullptr;
        bool is_connected = false;
    };
    void resume();
    void at_node(const Packet& packet);
    void answer(unsigned node, unsigned connection, std::string_view signal);
    void tell(unsigned connection, Channel::Event::Kind kind, wire::Frames frames = {});

    World& world_;
    Cluster& cluster_;
    unsigned end_;
    Random random_;
    std::map<unsigned, Connection> connections_;
    std::map<unsigned, std::uint64_t> runs_;  ///< by connection: the process run that accepted it
    unsigned last_connection_ = 0;
    const Events* awaited_ = nullptr;
    std::uint64_t waits_ = 0;
    Duration ahead_{0};
    WallMs clock_error_ms_ = 0;
    std::atomic<std::int64_t> cluster_offset_ms_ = 0;
    bool is_stopping_ = false;
    bool hides_clocks_ = false;
    Fiber fiber_;
};

}  // namespace dynamo::sim
