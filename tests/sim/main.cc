// dyn-sim: whole clusters of the real node core, in simulated time, under every fault.
#include <sys/wait.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <csignal>
#include <cstdio>
#include <fstream>
#include <set>
#include <string>
#include <thread>

#include "daemon/node/runtime/options.h"
#include "tests/sim/nemesis.h"
#include "tests/sim/purpose/renewal.h"
#include "tests/sim/purpose/review.h"
#include "tests/sim/recording.h"
#include "tests/sim/runner.h"
#include "tests/sim/shrink.h"

namespace {

using namespace dynamo;
using namespace dynamo::sim;

struct Arguments {
    std::string replay;
    std::string shrink;
    std::string output;
    std::string seeds;
    std::string only_with;
    unsigned jobs = std::max(1u, std::thread::hardware_concurrency());
    unsigned loops = 1;
    bool trace = false;
    bool keep_going = false;
    bool check_determinism = false;
    bool require_marks = false;
    std::string plant;
    std::string found_before;
    bool planted = false;
    bool list_planted = false;
    std::vector<std::string> scenarios;
    std::vector<std::string> to_renew;
    unsigned max_tries = 10000;
};

unsigned long long long_of(std::uint64_t value) { return value; }

std::string with_plant(Bug bug) {
    return bug == Bug::none ? "" : " --plant " + std::string(name_of(bug));
}

void print_violation(std::uint64_t seed, const Violation& violation) {
    std::printf("seed %llu violates: %s\n", long_of(seed), violation.rule.c_str());
    if (!violation.key.empty()) std::printf("  key   %s\n", violation.key.c_str());
    std::printf("  seen  %s\n", violation.text.c_str());
}

/// The smallest run that still fails, as a scenario.
std::string shrunk(const Setup& setup, const Violation& violation) {
    Recording small{setup, shrink(setup, violation, 600)};
    const Outcome outcome = run(setup, small.plan);
    std::string text = "# Found by seed " + std::to_string(setup.seed) + ", made small.\n";
    if (outcome.violation) text += "# " + outcome.violation->text + "\n";
    for (const Strike& strike : small.plan.strikes) text += "#   " + describe(strike) + "\n";
    if (setup.bug != Bug::none) text += "finds " + std::string(name_of(setup.bug)) + "\n";
    return text + to_text(small);
}

/// The whole recipe: what failed, how to see it again, and the smallest run that still does.
void print_recipe(std::uint64_t seed, Bug bug, const Violation& violation) {
    const Setup setup = setup_of(seed, bug);
    print_violation(seed, violation);
    std::printf("  setup %s\n", describe(setup).c_str());
    std::printf("  again dyn-sim --replay %llu%s\n", long_of(seed), with_plant(bug).c_str());
    // Shrinking can take many minutes, and a pipe would hold back the seed until then.
    (void)std::fflush(stdout);
    std::printf("  small (dyn-sim --scenario FILE --trace):\n%s", shrunk(setup, violation).c_str());
}

void print_marks(const Marks& marks) {
    for (std::size_t i = 0; i < mark_names.size(); ++i)
        std::printf("  %10llu  %s\n", long_of(marks.of(static_cast<Mark>(i))),
                    std::string(mark_names[i]).c_str());
}

void print_outcome(const Outcome& outcome) {
    std::printf(
        "%llu events, %llu ok, %llu failed, %llu unknown, replicas identical after %.1f s, "
        "trace %016llx\n",
        long_of(outcome.events), long_of(outcome.ok), long_of(outcome.failed),
        long_of(outcome.unknown), std::chrono::duration<double>(outcome.convergence).count(),
        long_of(outcome.trace_hash));
}

int replay(std::uint64_t seed, Bug bug) {
    const Setup setup = setup_of(seed, bug);
    std::printf("seed %llu: %s\n", long_of(seed), describe(setup).c_str());
    const Outcome outcome = run(setup, plan_of(setup), Trace::Mode::print);
    print_outcome(outcome);
    if (!outcome.violation) return 0;
    print_violation(seed, *outcome.violation);
    return 1;
}

int shrink_one(std::uint64_t seed, Bug bug, const std::string& output) {
    const Setup setup = setup_of(seed, bug);
    const Outcome outcome = run(setup, plan_of(setup));
    if (!outcome.violation) {
        std::fprintf(stderr, "dyn-sim: seed %llu violates nothing\n", long_of(seed));
        return 2;
    }
    const std::string text = shrunk(setup, *outcome.violation);
    if (output.empty()) {
        std::fputs(text.c_str(), stdout);
        return 0;
    }
    std::ofstream file(output);
    if (file << text << std::flush) return 0;
    std::fprintf(stderr, "dyn-sim: cannot write %s\n", output.c_str());
    return 2;
}

/// Prints what is wrong with it. Returns whether it does its job.
bool review_file(const std::string& file, const PlayOptions& options) {
    const auto scenario = read_scenario(file);
    if (!scenario) {
        std::printf("%s: %s\n", file.c_str(), scenario.error().c_str());
        return false;
    }
    const Review result = review(*scenario, options);
    if (result.is_good()) std::printf("%s: as told\n", file.c_str());
    if (!result.failure.empty()) std::printf("%s: %s\n", file.c_str(), result.failure.c_str());
    for (const std::string& miss : result.misses)
        std::printf("%s: is stale (try --renew): it %s\n", file.c_str(), miss.c_str());
    return result.is_good();
}

int run_scenarios(const Arguments& arguments, Bug bug) {
    int failed = 0;
    for (const std::string& file : arguments.scenarios)
        failed += !review_file(file, {bug, arguments.loops, arguments.trace});
    return failed == 0 ? 0 : 1;
}

int renew_scenarios(const Arguments& arguments) {
    int failed = 0;
    for (const std::string& file : arguments.to_renew) failed += !renew(file, arguments.max_tries);
    return failed == 0 ? 0 : 1;
}

std::size_t marks_hit(const Marks& marks) {
    std::size_t hit = 0;
    for (std::size_t i = 0; i < mark_names.size(); ++i) hit += marks.of(static_cast<Mark>(i)) > 0;
    return hit;
}

void print_progress(const Summary& summary) {
    std::string failed;
    for (const Failure& failure : summary.failures) failed += " " + std::to_string(failure.seed);
    std::fprintf(stderr, "%llu runs, %.0f per second, %zu of %zu marks hit, %zu violations%s%s\n",
                 long_of(summary.runs), static_cast<double>(summary.runs) / summary.seconds,
                 marks_hit(summary.marks), mark_names.size(), summary.failures.size(),
                 failed.empty() ? "" : ":", failed.c_str());
}

int run_many(const Arguments& arguments, Range seeds, Bug bug) {
    Batch batch{seeds, arguments.jobs, bug, arguments.check_determinism,
                arguments.keep_going ? SIZE_MAX : 1};
    batch.only_with = arguments.only_with;
    const Summary summary = run_all(batch, print_progress);
    if (summary.runs == 0) {
        std::fprintf(stderr, "dyn-sim: no setup has '%s'; --replay prints one as its first line\n",
                     arguments.only_with.c_str());
        return 2;
    }
    std::printf("%llu runs in %.1f s (%.0f per second), %llu events, traces %016llx\n",
                long_of(summary.runs), summary.seconds,
                static_cast<double>(summary.runs) / summary.seconds, long_of(summary.events),
                long_of(summary.traces));
    std::printf("operations: %llu ok, %llu failed, %llu unknown; slowest convergence %.1f s\n",
                long_of(summary.ok), long_of(summary.failed), long_of(summary.unknown),
                std::chrono::duration<double>(summary.slowest_convergence).count());
    print_marks(summary.marks);
    for (const std::uint64_t seed : summary.differing)
        std::printf("seed %llu: two runs, two traces\n", long_of(seed));
    if (summary.failures.size() > 1)
        for (const Failure& failure : summary.failures)
            print_violation(failure.seed, failure.violation);
    if (!summary.failures.empty())
        print_recipe(summary.failures.front().seed, bug, summary.failures.front().violation);
    int result = summary.failures.empty() && summary.differing.empty() ? 0 : 1;
    for (std::size_t i = 0; arguments.require_marks && i < mark_names.size(); ++i) {
        const auto mark = static_cast<Mark>(i);
        // Overloads have seeds and scenarios of their own.
        if (mark == Mark::burst_refused || mark == Mark::slow_machines_served) continue;
        if (summary.marks.of(mark) > 0) continue;
        std::printf("never hit: %s\n", std::string(mark_names[i]).c_str());
        result = 1;
    }
    return result;
}

void print_found(const PlantedBug& bug, const std::string& by) {
    std::printf("found: %s %s\n", std::string(bug.name).c_str(), by.c_str());
}

/// Otherwise one real fault would seem to find every bug.
bool passes_without_bug(std::uint64_t seed) {
    if (run_all({{seed, seed}, 1, Bug::none, false, 1}).failures.empty()) return true;
    std::printf("seed %llu fails without the bug too\n", long_of(seed));
    return false;
}

/// Runs these seeds until one finds the bug.
bool find_by_seeds(const PlantedBug& bug, const Arguments& arguments, Range seeds) {
    const Summary summary = run_all({seeds, arguments.jobs, bug.bug, false, 1});
    if (summary.failures.empty()) return false;
    const std::uint64_t seed = summary.failures.front().seed;
    if (!passes_without_bug(seed)) return false;
    std::printf("violates %s\n", summary.failures.front().violation.rule.c_str());
    print_found(bug, std::to_string(seed));
    return true;
}

bool find_by_scenarios(const PlantedBug& bug, const Arguments& arguments) {
    return std::ranges::any_of(arguments.scenarios, [&](const std::string& file) {
        const auto scenario = read_scenario(file);
        if (!scenario || !finds(*scenario, {bug.bug, {}}) || !play(*scenario, {}).failure.empty())
            return false;
        std::printf("%s could say: finds %s\n", file.c_str(), std::string(bug.name).c_str());
        return true;
    });
}

bool find_as_before(const PlantedBug& bug, const Arguments& arguments) {
    std::ifstream in(arguments.found_before);
    std::string name;
    for (std::uint64_t seed = 0; in >> name >> seed;)
        if (name == bug.name) return find_by_seeds(bug, arguments, {seed, seed});
    return false;
}

/// True when the planted bug is found: as before, or by a scenario, or by seeds. A scenario comes
/// first because it finds the bug again after any change of the simulator.
bool find_planted(const PlantedBug& bug, const Arguments& arguments) {
    const bool found = find_as_before(bug, arguments) || find_by_scenarios(bug, arguments) ||
                       find_by_seeds(bug, arguments, {1, bug_seeds});
    if (!found) std::printf("NOT FOUND: %s\n", std::string(bug.name).c_str());
    std::fflush(stdout);
    return found;
}

/// --scenario alone checks that they are found.
std::set<Bug> bugs_named_by(const std::vector<std::string>& files) {
    std::set<Bug> bugs;
    for (const std::string& file : files)
        if (const auto scenario = read_scenario(file))
            for (const Purpose::Find& find : scenario->purpose.finds) bugs.insert(find.bug);
    return bugs;
}

/// Each in a process of its own: some make the core's own checks fail, which ends the process.
int run_planted(const Arguments& arguments) {
    int missed = 0;
    const std::set<Bug> named = bugs_named_by(arguments.scenarios);
    for (const PlantedBug& bug : planted_bugs) {
        if (arguments.plant.empty() ? named.contains(bug.bug) : arguments.plant != bug.name)
            continue;
        std::fflush(stdout);
        const pid_t child = fork();
        if (child == 0) _exit(find_planted(bug, arguments) ? 0 : 1);
        int status = 0;
        if (child < 0 || waitpid(child, &status, 0) != child) return 1;
        if (!WIFSIGNALED(status) || WTERMSIG(status) != SIGABRT) {
            missed += status != 0;
            continue;
        }
        std::printf("a check of the core has found %s\n", std::string(bug.name).c_str());
        if (const std::uint64_t seed = take_aborted_seed(); seed != 0) {
            missed += !passes_without_bug(seed);
            print_found(bug, std::to_string(seed));
        }
    }
    return missed == 0 ? 0 : 1;
}

bool parse_range(const std::string& text, Range& range) {
    const std::size_t dots = text.find("..");
    if (dots == std::string::npos) return false;
    try {
        range = {std::stoull(text.substr(0, dots)), std::stoull(text.substr(dots + 2))};
    } catch (const std::exception&) {
        return false;
    }
    return range.first <= range.last;
}

int dispatch(const Arguments& arguments) {
    Bug bug = Bug::none;
    if (!arguments.plant.empty()) {
        const auto named = bug_named(arguments.plant);
        if (!named) {
            std::fprintf(stderr, "dyn-sim: no planted bug is called %s; see --list-planted\n",
                         arguments.plant.c_str());
            return 2;
        }
        bug = *named;
    }
    if (arguments.list_planted) {
        for (const PlantedBug& one : planted_bugs)
            std::printf("%-30s breaks: %s\n", std::string(one.name).c_str(),
                        std::string(one.breaks).c_str());
        return 0;
    }
    if (arguments.planted) return run_planted(arguments);
    if (!arguments.to_renew.empty()) return renew_scenarios(arguments);
    if (!arguments.scenarios.empty()) return run_scenarios(arguments, bug);
    if (!arguments.seeds.empty()) {
        Range range;
        if (!parse_range(arguments.seeds, range)) {
            std::fprintf(stderr, "dyn-sim: --seeds wants a range such as 1..500\n");
            return 2;
        }
        return run_many(arguments, range, bug);
    }
    if (!arguments.shrink.empty())
        return shrink_one(std::stoull(arguments.shrink), bug, arguments.output);
    return replay(std::stoull(arguments.replay), bug);
}

}  // namespace

int main(int argc, char** argv) {
    Arguments arguments;
    CLI::App app{"Simulates whole clusters of the real node core under every fault", "dyn-sim"};
    auto* seeds = app.add_option("--seeds", arguments.seeds, "run a range of seeds, A..B");
    app.add_option("--jobs", arguments.jobs, "threads for --seeds and --planted")
        ->check(CLI::Range(1u, 256u));
    app.add_option("--with", arguments.only_with,
                   "with --seeds: only those whose setup has this text");
    app.add_flag("--keep-going", arguments.keep_going, "with --seeds: do not stop at the first");
    app.add_flag("--check-determinism", arguments.check_determinism,
                 "with --seeds: run one in twenty twice and compare the traces");
    app.add_flag("--require-marks", arguments.require_marks,
                 "with --seeds: fail when something that should happen sometimes never did");
    auto* replays =
        app.add_option("--replay", arguments.replay, "run one seed and print all that happens")
            ->check(CLI::NonNegativeNumber);
    auto* shrinks =
        app.add_option("--shrink", arguments.shrink, "make a seed that fails a small scenario")
            ->check(CLI::NonNegativeNumber);
    app.add_option("-o,--output", arguments.output, "with --shrink: the scenario's file");
    auto* scenario = app.add_option("--scenario", arguments.scenarios,
                                    "run scenario files; each must do what it is for")
                         ->check(CLI::ExistingFile);
    app.add_flag("--trace", arguments.trace, "with --scenario: print all that happens");
    app.add_option("--loops", arguments.loops, "with --scenario: shards of most nodes")
        ->check(CLI::Range(1u, most_shards));
    auto* renews = app.add_option("--renew", arguments.to_renew,
                                  "rewrite those of these scenarios that miss what they are for")
                       ->check(CLI::ExistingFile);
    app.add_option("--tries", arguments.max_tries, "with --renew: variations of each scenario")
        ->capture_default_str();
    auto* planted = app.add_flag("--planted", arguments.planted,
                                 "find every planted bug that no --scenario names");
    auto* list = app.add_flag("--list-planted", arguments.list_planted, "list the planted bugs");
    app.add_option(
           "--found-before", arguments.found_before,
           "with --planted: try first what this file has of the lines that began with 'found: '")
        ->check(CLI::ExistingFile);
    app.add_option("--plant", arguments.plant, "run with this planted bug");
    try {
        app.parse(argc, argv);
        const auto modes = seeds->count() + replays->count() + shrinks->count() + planted->count() +
                           list->count() + (renews->count() > 0 ? 1 : 0) +
                           (scenario->count() > 0 && planted->count() == 0 ? 1 : 0);
        if (modes != 1)
            throw CLI::ValidationError(
                "give one of --seeds, --replay, --shrink, --scenario, --renew, --planted, "
                "--list-planted");
    } catch (const CLI::ParseError& error) {
        return app.exit(error) == 0 ? 0 : 2;
    }
    name_seed_on_abort();
    return dispatch(arguments);
}
