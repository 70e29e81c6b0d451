#include "tests/sim/purpose/renewal.h"

#include <cstdio>
#include <fstream>

#include "tests/sim/purpose/review.h"
#include "tests/sim/purpose/variation.h"

namespace dynamo::sim {
namespace {

void report_on(const std::string& file, const std::string& text) {
    std::printf("%s: %s\n", file.c_str(), text.c_str());
    static_cast<void>(std::fflush(stdout));
}

bool write_scenario(const std::string& file, const Scenario& scenario) {
    std::ofstream out(file);
    if (out << scenario.text << std::flush) return true;
    report_on(file, "cannot be written");
    return false;
}

bool search_variations(const std::string& file, const Scenario& scenario, Review last,
                       unsigned max_tries) {
    bool has_violated = false;
    for (unsigned number = 1; number <= max_tries; ++number) {
        const Scenario variation = variation_of(scenario, number);
        // Most variations miss the same bug as the last one, and then cost only one run.
        if (!last.missed_bugs.empty() && !finds(variation, last.missed_bugs.front())) continue;
        const Review result = review(variation);
        if (result.is_good()) {
            report_on(file, "renewed by variation " + std::to_string(number));
            return write_scenario(file, variation) && !has_violated;
        }
        if (result.failure.empty()) last = result;
        if (result.violates && !has_violated && write_scenario(file + ".violation", variation))
            report_on(file + ".violation", result.failure);
        has_violated = has_violated || result.violates;
    }
    report_on(file, "none of " + std::to_string(max_tries) + " variations does its job; it " +
                        last.misses.front());
    return false;
}

}  // namespace

bool renew(const std::string& file, unsigned max_tries) {
    const auto scenario = read_scenario(file);
    if (!scenario) {
        report_on(file, scenario.error());
        return false;
    }
    const Review result = review(*scenario);
    if (result.is_good()) return true;
    if (result.failure.empty()) return search_variations(file, *scenario, result, max_tries);
    report_on(file, "is not renewed, because it fails: " + result.failure);
    return false;
}

}  // namespace dynamo::sim
