// What a scenario is for. Each has at least one of these lines, and fails if one does not hold:
//
//     finds late_change_made          with this planted bug (bugs.txt) it must fail
//     finds learnt_from_one 7 an ack  the same, by the rule that begins so (verdict.h)
//     hits hint delivered             without a bug it must hit this mark (marks.h)
//     sees starts while unreadable    without a bug this event must happen: a mark of its own
//                                     (event.h)
//
// The other lines are a script (scenario.h) or a recording (recording.h).
//
// Threads: plain values
// Errors:  what is wrong with a line is said with its number
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "tests/sim/bugs.h"
#include "tests/sim/marks.h"
#include "tests/sim/purpose/event.h"

namespace dynamo::sim {

struct Purpose {
    struct Find {
        Bug bug = Bug::none;
        std::string rule;  ///< empty: any failure
    };
    std::vector<Find> finds;
    std::vector<Mark> hits;
    std::vector<Event> sees;
};

struct Scenario {
    std::string text;
    Purpose purpose;
    /// The text with empty lines in place of those of the purpose.
    std::string steps;
    /// Only its comments and the lines of the purpose.
    std::string heading;
    bool is_recording = false;
};

[[nodiscard]] std::expected<Scenario, std::string> parse_scenario(const std::string& text);
[[nodiscard]] std::expected<Scenario, std::string> read_scenario(const std::string& file);

}  // namespace dynamo::sim
