// Many runs: over a range of seeds, on several threads, and over all planted bugs.
//
// Threads: starts its own, joins them before it returns
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "tests/sim/simulation.h"

namespace dynamo::sim {

struct Range {
    std::uint64_t first = 1;
    std::uint64_t last = 0;
};

struct Batch {
    Range seeds;
    unsigned jobs = 1;
    Bug bug = Bug::none;
    bool check_determinism = false;  ///< one seed in twenty runs twice
    std::size_t stop_after = 1;      ///< failing seeds
    std::string only_with = {};      ///< only seeds whose setup is described with this text
};

struct Failure {
    std::uint64_t seed = 0;
    Violation violation;
};

struct Summary;
/// Told of how far it is now and then.
using Progress = std::function<void(const Summary&)>;

struct Summary {
    std::uint64_t runs = 0;
    std::vector<Failure> failures;         ///< by seed
    std::vector<std::uint64_t> differing;  ///< seeds whose two runs had different traces
    Marks marks;
    std::uint64_t ok = 0;
    std::uint64_t failed = 0;
    std::uint64_t unknown = 0;
    std::uint64_t events = 0;
    std::uint64_t traces = 0;  ///< the sum of their hashes, which a refactoring must not change
    Duration slowest_convergence{0};
    double seconds = 0;
};

[[nodiscard]] Setup setup_of(std::uint64_t seed, Bug bug);
[[nodiscard]] Summary run_all(const Batch& batch, const Progress& progress = {});

/// Makes a failed check of the core name the seed in which it happened.
void name_seed_on_abort();
/// Returns the seed in which a child process has aborted since the last call; 0 if it was in none.
std::uint64_t take_aborted_seed();

}  // namespace dynamo::sim
