// Counting: clients that add to one counter while the faults go on, and how much it holds at the
// end.
//
//     acknowledged additions  ≤  total  ≤  additions that were sent
//
// A delete takes what it has seen off the upper bound, and only later additions count for the lower
// one. Old states of the counter that are loaded change neither.
//
// The ledger knows writes by their values, which subtotals do not keep, so the counter is left out
// there. It also does not see which copies may be lost: runs that lose any do not count.
//
// Threads: one
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "tests/sim/checkers.h"
#include "tests/sim/cluster.h"

namespace dynamo::sim {

class Counting {
  public:
    Counting(World& world, Cluster& cluster) : world_(world), cluster_(cluster) {}

    /// Arranges for the additions of the setup.
    void schedule();
    /// After the healing.
    void check(const Scene& scene);

  private:
    void add(std::uint64_t number, Random random);
    void ask(std::uint64_t id, Random& random, wire::ClientRequest request);
    void hear(const wire::Reply& reply);
    void dump_or_load(std::uint64_t id, Random random);

    World& world_;
    Cluster& cluster_;
    std::uint64_t sent_ = 0;
    std::uint64_t acknowledged_ = 0;
    std::uint64_t deleted_ = 0;         ///< additions that the delete has seen, at least
    bool is_deleting_ = false;          ///< the delete is sent, and not acknowledged
    std::set<std::uint64_t> counting_;  ///< additions that no delete can have seen
    std::vector<Bytes> dumps_;
};

}  // namespace dynamo::sim
