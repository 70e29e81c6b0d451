#include "tests/sim/purpose/play.h"

#include <sstream>

#include "tests/sim/recording.h"
#include "tests/sim/scenario.h"

namespace dynamo::sim {

Played play(const Scenario& scenario, const PlayOptions& options) {
    const std::vector<Event> events =
        options.is_plain() ? scenario.purpose.sees : std::vector<Event>{};
    if (!scenario.is_recording) return run_script(scenario.steps, options, events);
    Played played;
    Recording recording;
    std::istringstream in(scenario.steps);
    if (const std::string wrong = from_text(in, recording); !wrong.empty()) {
        played.failure = "line " + wrong;
        return played;
    }
    recording.setup.bug = options.bug;
    const Outcome outcome = run(recording.setup, recording.plan,
                                options.trace ? Trace::Mode::print : Trace::Mode::hash, events);
    if (outcome.violation) played.failure = describe(*outcome.violation);
    played.violation = outcome.violation;
    played.marks = outcome.marks;
    played.unseen = outcome.unseen;
    return played;
}

}  // namespace dynamo::sim
