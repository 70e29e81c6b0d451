#include "tests/sim/overload/overload_setup.h"

namespace dynamo::sim {
namespace {

/// The ledger keeps every value, so a higher rate has to do with smaller ones.
unsigned large_value_bytes(const OverloadSetup& burst) { return burst.times > 3 ? 4000 : 8000; }

/// Where each request takes few of many links or processors, a low capacity would make a single
/// message take tens of milliseconds.
unsigned capacity_for(const OverloadSetup& burst, unsigned nodes) {
    if (burst.limit == OverloadSetup::Limit::link) return 40 * nodes;
    if (burst.limit == OverloadSetup::Limit::disk) return 100;
    return burst.requests == OverloadSetup::Requests::get ? 300 : 150;
}

OverloadSetup draw_burst(unsigned nodes, Random& random) {
    using Limit = OverloadSetup::Limit;
    using Requests = OverloadSetup::Requests;
    constexpr std::array limits = {Limit::disk, Limit::link, Limit::processor};
    OverloadSetup burst;
    burst.limit = limits[random.below(limits.size())];
    if (random.chance(0.3)) burst.requests = Requests::consistent;
    // Gets write nothing, and the library's need no link between nodes.
    if (burst.limit == Limit::processor && random.chance(0.4)) burst.requests = Requests::get;
    burst.capacity = capacity_for(burst, nodes);
    burst.released = random.chance(0.35);
    // To refuse all attempts of released clients at the higher rate takes a whole processor.
    if (random.chance(0.5) && !(burst.released && burst.limit == Limit::processor))
        burst.times = 10;
    if (random.chance(0.3)) burst.bytes = large_value_bytes(burst);
    return burst;
}

OverloadSetup draw_slow_syncs(const OverloadSetup& burst, Random& random) {
    OverloadSetup slow{.shape = OverloadSetup::Shape::slow_syncs,
                       .limit = OverloadSetup::Limit::none,
                       .released = burst.released};
    // A smaller change is harder to tell from a queue, above all if no sync is light.
    if (random.chance(0.5)) {
        slow.slow_sync_ms = static_cast<unsigned>(60 + random.below(140));
        slow.bytes = large_value_bytes(burst);
    }
    return slow;
}

}  // namespace

OverloadSetup draw_overload(std::uint64_t number, unsigned nodes, Random& random) {
    using Shape = OverloadSetup::Shape;
    OverloadSetup drawn = draw_burst(nodes, random);
    switch (number % 8) {
        case 1:
            return {.shape = Shape::hints, .limit = OverloadSetup::Limit::none};
        case 3:
            return {.shape = Shape::slow_owner, .bytes = drawn.bytes, .released = drawn.released};
        case 5:
            return draw_slow_syncs(drawn, random);
        case 7:
            drawn.bytes = large_value_bytes(drawn);
            drawn.clients = 1;
            drawn.small_client = true;
            return drawn;
        default:
            return drawn;
    }
}

}  // namespace dynamo::sim
