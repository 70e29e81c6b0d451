// The faults that are aimed at clients with the real library (Fault::hold and those after it).
//
// Threads: one
#pragma once

#include <vector>

#include "tests/sim/cluster.h"
#include "tests/sim/ring_changes.h"

namespace dynamo::sim {

/// Appends the strikes of a run, by its seed.
void plan_caller_strikes(const Setup& setup, std::vector<Strike>& plan);

class CallerFaults {
  public:
    CallerFaults(World& world, Cluster& cluster, RingChanges& changes)
        : world_(world), cluster_(cluster), changes_(changes) {}

    void strike(const Strike& strike);
    /// Nothing that was arranged happens any more.
    void end() { is_over_ = true; }

  private:
    void later(Duration wait, std::function<void()> event);
    void hold(const Strike& strike);
    void cut(unsigned from, unsigned to, Duration lasts);
    void mute(const Strike& strike);
    void reset(const Strike& strike);
    void skew(const Strike& strike);
    void renew_machines();

    World& world_;
    Cluster& cluster_;
    RingChanges& changes_;
    bool is_over_ = false;
};

}  // namespace dynamo::sim
