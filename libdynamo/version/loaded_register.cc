#include "libdynamo/version/loaded_register.h"

#include <algorithm>

namespace dynamo {
namespace {

/// The round of the last loaded version, and its origin.
constexpr Actor loaded_actor{register_actor.node, 3};
constexpr Actor origin_actor{register_actor.node, 4};

std::uint64_t origin_round(const Object& object) {
    const Sibling& version = *newest(object);
    const std::uint64_t round = object.clock.top(register_actor);
    // An incremental dump makes up a tombstone for a key that is gone.
    if (round == 0 || (version.tombstone && version.dot.actor != register_actor))
        return std::max(round, static_cast<std::uint64_t>(std::max<WallMs>(version.wall_ms, 1)));
    return object.clock.top(loaded_actor) == round
               ? std::max<std::uint64_t>(object.clock.top(origin_actor), 1)
               : round;
}

}  // namespace

bool replaces_register(const Object& given, const Object& held) {
    if (held.siblings.empty()) return true;
    const Sibling& version = *newest(given);
    return version.dot.actor == register_actor ? origin_round(given) > origin_round(held)
                                               : version.wall_ms > newest(held)->wall_ms;
}

Clock origin_marks(const Object& given, std::uint64_t round) {
    Clock marks;
    marks.add(loaded_actor, {1, round});
    marks.add(origin_actor, {1, origin_round(given)});
    return marks;
}

}  // namespace dynamo
