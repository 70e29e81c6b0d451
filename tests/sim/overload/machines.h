// The disks, links and processors of a cluster: sets their speed, and reads their meters.
//
// A run names a capacity in requests, not in bytes. So the load first runs at that rate without a
// limit, and then all get the speed that the busiest one has needed for it.
//
// Threads: one
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"
#include "tests/sim/overload/overload_setup.h"

namespace dynamo::sim {

/// Totals of all nodes at one instant.
struct Meters {
    Instant at;
    std::uint64_t link_bytes = 0;  ///< between nodes
    std::uint64_t processor_work = 0;
    std::uint64_t receiving_work = 0;  ///< the part of it that receives clients' requests
    std::uint64_t suspicions = 0;
    std::vector<std::uint64_t> work = {};  ///< of each resource that is the limit
};

struct LongestQueue {
    Duration wait{0};
    std::string name;  ///< "the disk of n2"
};

class Machines {
  public:
    Machines(const World& world, Cluster& cluster, OverloadSetup::Limit limit)
        : world_(world), cluster_(cluster), limit_(limit) {}

    [[nodiscard]] Meters read_meters();
    /// Returns the work a second of the resource that was busiest between the two.
    [[nodiscard]] static double needed_speed(const Meters& from, const Meters& to);
    /// Of the node's disk, its processor, or the links that lead to it. 0: no limit.
    void set_speed(unsigned node, double work_per_second);
    [[nodiscard]] LongestQueue longest_queue();

  private:
    [[nodiscard]] std::vector<Resource*> limits_of(unsigned node);

    const World& world_;
    Cluster& cluster_;
    OverloadSetup::Limit limit_;
};

}  // namespace dynamo::sim
