#include "tests/sim/purpose/review.h"

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>

#include "libdynamo/base/check.h"

namespace dynamo::sim {

/// The run has a process of its own, because some bugs make a check of the core end it.
bool finds(const Scenario& scenario, const Purpose::Find& find) {
    constexpr int found_status = 10;
    static_cast<void>(std::fflush(stdout));
    const pid_t child = fork();
    if (child == 0) {
        // The message of a check that fails would look like a failure of the test.
        static_cast<void>(std::signal(SIGABRT, SIG_DFL));
        close(STDERR_FILENO);
        const Played played = play(scenario, {.bug = find.bug});
        const bool is_by_rule = played.violation && played.violation->rule.starts_with(find.rule);
        _exit((find.rule.empty() ? !played.failure.empty() : is_by_rule) ? found_status : 0);
    }
    int status = 0;
    const bool has_ended = child > 0 && waitpid(child, &status, 0) == child;
    DYN_CHECK(has_ended);
    if (WIFSIGNALED(status)) return WTERMSIG(status) == SIGABRT && find.rule.empty();
    return WEXITSTATUS(status) == found_status;
}

Review review(const Scenario& scenario, const PlayOptions& options) {
    const Purpose& purpose = scenario.purpose;
    const Played played = play(scenario, options);
    Review result;
    result.failure = played.failure;
    result.violates = played.violation.has_value();
    if (!result.failure.empty()) return result;
    for (const std::string& event : played.unseen)
        result.misses.push_back("does not see: " + event);
    if (!options.is_plain()) return result;
    if (purpose.finds.empty() && purpose.hits.empty() && purpose.sees.empty())
        result.failure = "does not say what it is for: add a line with 'finds', 'hits' or 'sees'";
    for (const Mark mark : purpose.hits)
        if (played.marks.of(mark) == 0)
            result.misses.push_back("does not hit: " +
                                    std::string(mark_names[static_cast<std::size_t>(mark)]));
    for (const Purpose::Find& find : purpose.finds) {
        if (finds(scenario, find)) continue;
        result.missed_bugs.push_back(find);
        result.misses.push_back("does not find: " + std::string(name_of(find.bug)));
    }
    return result;
}

}  // namespace dynamo::sim
