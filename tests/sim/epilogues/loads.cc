// Dumps of another cluster are loaded in any order, while clients write the key.
#include <algorithm>
#include <array>
#include <string>
#include <variant>

#include "libdynamo/version/loaded_register.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/sim/epilogues/epilogue.h"

namespace dynamo::sim {
namespace {

constexpr unsigned dumped_versions = 3;
constexpr unsigned load_steps = 8;

Bytes dumped_value(std::uint64_t number) { return "dumped" + std::to_string(number); }

std::string wrong_load(std::uint64_t number, const Bytes& value, const Bytes& expected) {
    return "after the load of " + dumped_value(number) + " the key has " + value + " instead of " +
           expected;
}

Bytes dumped_state(std::uint64_t number, std::uint64_t round, WallMs wall_ms) {
    Object object;
    object.clock.add(register_actor, {1, round});
    object.siblings.push_back({{register_actor, round}, false, wall_ms, dumped_value(number)});
    name_source(object, other_source("another cluster"));
    return wire::encode(object);
}

}  // namespace

void Epilogue::load_dumps() {
    // Rounds are ahead after a burst of changes before each dump, and after a forced removal.
    constexpr std::array<std::uint64_t, 3> leads_ms = {0, 600'000, std::uint64_t{1} << 40};
    const std::uint64_t lead_ms = leads_ms.at(random_.below(leads_ms.size()));
    const WallMs clock_error_ms = random_.chance(0.3) ? 3'600'000 : 0;
    const Bytes key = consistent_key("loaded");
    const WallMs dumped_ms = time_at(any_owner(key)) - 10'000 + clock_error_ms;
    const auto round_of = [&](std::uint64_t number) {
        return static_cast<std::uint64_t>(dumped_ms) + number * (lead_ms + 1);
    };
    std::uint64_t newest = 0;
    bool is_written_here = false;
    Bytes expected;
    for (unsigned step = 0; step < load_steps && !world_.verdict.failed(); ++step) {
        if (step > 0 && random_.chance(0.3)) {
            expected = "written" + std::to_string(step);
            is_written_here = true;
            insist(any_owner(key), wire::PutRequest{.key = key, .value = expected});
            continue;
        }
        const std::uint64_t number = 1 + random_.below(dumped_versions);
        // The clock of the source has gone back between its writes.
        const WallMs wall_ms = dumped_ms - static_cast<WallMs>(number);
        insist(any_owner(key),
               wire::MergeRequest{key, dumped_state(number, round_of(number), wall_ms)});
        // Only a version that is new here, and later by its timestamp, replaces a client's write.
        if (number > newest && (!is_written_here || clock_error_ms > 0)) {
            newest = number;
            expected = dumped_value(number);
            is_written_here = false;
        }
        const Bytes value = value_at(any_owner(key), key);
        if (value != expected)
            world_.verdict.fail(rule::loads, key, wrong_load(number, value, expected));
    }
    world_.marks.hit(Mark::consistent_key_loaded);
    // A member of an older release neither follows the tokens of a dump nor passes their lead on.
    if (!world_.setup.old_member) check_tokens_go_on(round_of(newest));
}

/// Also for a lock that the dumps do not have, and after a restart of all nodes.
void Epilogue::check_tokens_go_on(std::uint64_t loaded_round) {
    world_.run_for(std::chrono::seconds(2));
    if (random_.chance(0.5)) {
        for (unsigned node = 0; node < cluster_.size(); ++node) cluster_.process(node).kill();
        for (unsigned node = 0; node < cluster_.size(); ++node) cluster_.process(node).start();
    }
    const Bytes key = consistent_key("lock" + std::to_string(random_.below(100)));
    insist(any_owner(key), wire::PutRequest{.key = key, .value = "held"});
    const auto got = insist(any_owner(key), wire::GetRequest{key});
    if (got && std::get<wire::GetReply>(*got).versions.at(0).counter <= loaded_round)
        world_.verdict.fail(rule::winner, key, "a fencing token is below one of the dump");
}

}  // namespace dynamo::sim
