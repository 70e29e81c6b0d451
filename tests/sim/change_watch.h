// A client that watches all keys while faults strike (libdynamo/watch/follower.h), and what it must
// have been told in the end: every write that W nodes acknowledged, and the last state of each key.
//
// Its requests go over the network; of the answers some are lost.
//
// Threads: one
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "libdynamo/watch/follower.h"
#include "tests/sim/checkers.h"
#include "tests/sim/cluster.h"

namespace dynamo::sim {

class ChangeWatch {
  public:
    ChangeWatch(World& world, Cluster& cluster) : world_(world), cluster_(cluster) {}

    void begin();
    /// While the client is busy with something else, the nodes keep the changes for it.
    void set_busy(bool is_busy) { is_busy_ = is_busy; }
    /// Ends the watch. Another one continues where its token says.
    void resume();
    /// After the healing: all that it was not told is a violation.
    void finish(const Scene& scene);

  private:
    struct Reading {
        Follower::Look look;
        unsigned tries = 0;
    };
    void follow_from(const std::optional<WatchPlace>& place);
    void step();
    void ask_nodes();
    void read_keys();
    void read(Reading reading);
    void list_keys();
    /// Sends a request; `done` gets no answer if there is none in time.
    using Done = std::function<void(const wire::ClientReply* reply)>;
    void ask(unsigned node, wire::ClientRequest body, Done done);
    void on_reply(const wire::Reply& reply);
    void answered(std::uint64_t id, const wire::ClientReply* reply);
    void on_state(const Reading& reading, const wire::GetReply& reply);
    void check(const Bytes& key);

    World& world_;
    Cluster& cluster_;
    std::optional<Follower> follower_;
    std::uint64_t ring_ = 0;
    bool is_busy_ = false;
    bool is_ending_ = false;
    std::uint64_t steps_ = 0;
    std::uint64_t asked_ = std::uint64_t{1} << 41;
    std::map<std::uint64_t, Done> open_;
    std::size_t reading_ = 0;  ///< keys that are being read
    Instant begun_ = Instant::max();
    struct Told {
        std::uint64_t state = 0;  ///< that was reported last
        WriteSet covered;         ///< by the states that were read
    };
    std::map<Bytes, Told> told_;
};

}  // namespace dynamo::sim
