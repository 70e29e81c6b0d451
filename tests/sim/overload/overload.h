// Plays a load on machines of limited speed, and checks what came of it.
//
//     prepare ─► measure ─► limit ─► the phases of the shape ─► check ─► hints arrive ─► no limit
//
// Clients send at a rate, whatever the answers. overload_setup.h has the shapes, machines.h says
// where the speeds come from, and overload_checks.cc has the thresholds.
//
// Threads: one
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "tests/sim/client/host.h"
#include "tests/sim/overload/overload_checks.h"
#include "tests/sim/overload/released_sender.h"

namespace dynamo::sim {

/// It has to live as long as the timeline runs.
class Overload {
  public:
    Overload(World& world, Cluster& cluster, const OverloadSetup& setup);
    /// Call it once.
    void play();

  private:
    struct Step {
        Duration lasts{0};
        double load = 0;  ///< to the capacity
    };
    [[nodiscard]] std::vector<Step> steps() const;
    void plan_requests();
    /// Gives the client requests at this rate, from `from` on.
    void plan(std::size_t client, Instant from, Duration lasts, double per_second);
    [[nodiscard]] Bytes key_for(unsigned bytes, std::uint64_t number) const;
    void start_clients();
    void set_limits(double speed);
    /// Runs the timeline, and watches the queues meanwhile.
    LoadPhase watch_for(Duration time);
    /// The last node has by now been given what it missed in the outage.
    void check_hints_of(const LoadPhase& outage);
    void await_all_hints();
    [[nodiscard]] Process& last_node();

    World& world_;
    Cluster& cluster_;
    OverloadSetup setup_;
    Machines machines_;
    LoadLog log_;
    std::string prefix_;  ///< of its keys
    Random random_;
    std::uint64_t keys_ = 0;
    std::vector<LoadRequests> clients_;  ///< the small client is the last
    LongestQueue longest_queue_;
    std::vector<std::unique_ptr<ReleasedSender>> released_;
    std::vector<std::unique_ptr<Host>> hosts_;  ///< last: their programs use the above
};

}  // namespace dynamo::sim
