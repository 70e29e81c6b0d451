// Variations of a scenario: the same setup, steps and purpose, with another timing.
//
// The first ones stay near the original, which has reached its case once:
//
//     1 to 30     each packet has another delay
//     then in turn  the same | also each step is moved a little | also another seed
//
// A script has no times to move. The seed decides who owns what, and what the clients draw.
//
// Threads: plain values
#pragma once

#include "tests/sim/purpose/purpose.h"

namespace dynamo::sim {

/// `number` begins at 1. The steps of the scenario must be well-formed.
[[nodiscard]] Scenario variation_of(const Scenario& scenario, unsigned number);

}  // namespace dynamo::sim
