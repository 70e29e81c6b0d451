// Whether a scenario does its job: it passes, and all that its purpose names holds.
//
//     fails without a bug, or names no purpose ──► broken: a person has to look
//     misses a bug, a mark or an event         ──► stale: renewal.h finds it another timing
//
// Threads: one; it forks
#pragma once

#include <string>
#include <vector>

#include "tests/sim/purpose/play.h"

namespace dynamo::sim {

struct Review {
    std::string failure;    ///< empty unless it is broken
    bool violates = false;  ///< the failure is the violation of a rule
    std::vector<Purpose::Find> missed_bugs;
    std::vector<std::string> misses;  ///< in words: those bugs, and the marks and events

    [[nodiscard]] bool is_good() const { return failure.empty() && misses.empty(); }
};

/// Unless the options are plain, it only has to run to its end without a failure.
[[nodiscard]] Review review(const Scenario& scenario, const PlayOptions& options = {});
/// Returns whether the scenario fails with the bug.
[[nodiscard]] bool finds(const Scenario& scenario, const Purpose::Find& find);

}  // namespace dynamo::sim
