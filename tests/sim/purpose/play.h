// One run of a scenario, be it a script or a recording.
//
// Threads: any; a run owns all it touches
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tests/sim/purpose/purpose.h"
#include "tests/sim/verdict.h"

namespace dynamo::sim {

struct PlayOptions {
    Bug bug = Bug::none;
    unsigned loops = 1;  ///< of a script that does not say
    bool trace = false;

    /// Whether the scenario runs as it is written. Only then does its purpose apply.
    [[nodiscard]] bool is_plain() const { return bug == Bug::none && loops == 1; }
};

struct Played {
    std::string failure;  ///< a violation, or a line that did not come true; empty: none
    std::optional<Violation> violation;
    Marks marks;
    /// Events that did not happen: those of the purpose, or one that a script has waited for.
    std::vector<std::string> unseen;
};

[[nodiscard]] Played play(const Scenario& scenario, const PlayOptions& options);

}  // namespace dynamo::sim
