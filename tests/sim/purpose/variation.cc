#include "tests/sim/purpose/variation.h"

#include <algorithm>
#include <sstream>

#include "libdynamo/base/check.h"
#include "tests/sim/recording.h"

namespace dynamo::sim {
namespace {

enum class Varied : std::uint8_t { delays, times, seed };

Varied varied_in(unsigned number) {
    constexpr unsigned nearest = 30;
    return number <= nearest ? Varied::delays : static_cast<Varied>(number % 3);
}

void move_steps(Recording& recording, Random random) {
    // From 1 ms to 256 ms: some cases turn on one round trip, others on a timeout.
    const std::uint64_t max_us = std::uint64_t{1000} << random.below(9);
    const auto move = [&](Duration& at) {
        const Duration by = Duration(random.below(2 * max_us)) - Duration(max_us);
        at = std::clamp(at + by, Duration{0}, std::max(at, recording.setup.chaos));
    };
    for (Operation& operation : recording.plan.operations) move(operation.at);
    for (Strike& strike : recording.plan.strikes) move(strike.at);
}

std::string vary_recording(const Scenario& scenario, unsigned number) {
    Recording recording;
    std::istringstream in(scenario.steps);
    const std::string wrong = from_text(in, recording);
    DYN_CHECK(wrong.empty());
    recording.setup.network.delay_salt = number;
    if (varied_in(number) == Varied::times) move_steps(recording, Random(number));
    if (varied_in(number) == Varied::seed) recording.setup.seed += number;
    return scenario.heading + to_text(recording);
}

/// Sets `name=value` in the line that begins with "cluster".
std::string with_setting(const std::string& script, const std::string& name, unsigned value) {
    const std::string setting = " " + name + "=";
    std::istringstream in(script);
    std::string text;
    for (std::string line; std::getline(in, line); text += line + "\n") {
        if (!line.starts_with("cluster")) continue;
        if (const auto old = line.find(setting); old != std::string::npos)
            line.erase(old, line.find(' ', old + 1) - old);
        const std::size_t end = line.find_last_not_of(" #", line.find('#')) + 1;
        line.insert(end, setting + std::to_string(value));
    }
    return text;
}

}  // namespace

Scenario variation_of(const Scenario& scenario, unsigned number) {
    if (scenario.is_recording) return *parse_scenario(vary_recording(scenario, number));
    const std::string name = varied_in(number) == Varied::seed ? "seed" : "delay_salt";
    return *parse_scenario(with_setting(scenario.text, name, number));
}

}  // namespace dynamo::sim
