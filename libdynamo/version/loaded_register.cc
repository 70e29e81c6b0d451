#include "libdynamo/version/loaded_register.h"

#include <algorithm>

#include "libdynamo/base/hash.h"

namespace dynamo {
namespace {

/// The round of the last loaded version, and its origin.
constexpr Actor loaded_actor{register_actor.node, 3};
constexpr Actor origin_actor{register_actor.node, 4};
/// Only in a state that is being loaded. The counter is its source.
constexpr Actor named_source_actor{register_actor.node, 5};
/// There too: a dump has given the version another dot, but its round is the top of the clock.
constexpr Dot real_round_mark{{register_actor.node, 6}, 1};

/// A stored clock has an entry for each source that was loaded, with position_in_source().
Actor source_actor(std::uint64_t source) { return {register_actor.node, source}; }

std::uint64_t round_of(const Object& object) { return object.clock.top(register_actor); }
std::uint64_t source_of(const Object& given) { return given.clock.top(named_source_actor); }

bool is_loaded(const Object& object) {
    return round_of(object) != 0 && object.clock.top(loaded_actor) == round_of(object);
}

/// An ordinary key has no rounds, and an incremental dump makes up a tombstone for a key that is
/// gone. Only timestamps order those.
bool has_round(const Object& object) {
    return newest(object)->dot.actor == register_actor || object.clock.covers(real_round_mark);
}

/// Returns a number that rises with the versions of one source. It is odd for a version without a
/// round of its own.
std::uint64_t position_in_source(const Object& given) {
    return 2 * round_of(given) + (has_round(given) ? 0 : 1);
}

std::uint64_t origin_round(const Object& object) {
    const Sibling& version = *newest(object);
    const std::uint64_t round = round_of(object);
    if (round == 0 || (version.tombstone && !has_round(object)))
        return std::max(round, static_cast<std::uint64_t>(std::max<WallMs>(version.wall_ms, 1)));
    return is_loaded(object) ? std::max<std::uint64_t>(object.clock.top(origin_actor), 1) : round;
}

bool was_loaded_from_other_than(const Object& held, std::uint64_t source) {
    return std::ranges::any_of(held.clock.entries(), [&](const Clock::Entry& entry) {
        return entry.actor.node == register_actor.node && entry.actor.birth >= own_source &&
               entry.actor.birth != source;
    });
}

bool replaces_from_other_source(const Object& given, const Object& held) {
    const bool is_later = newest(given)->wall_ms > newest(held)->wall_ms;
    const std::uint64_t held_origin = held.clock.top(origin_actor);
    if (!has_round(given))
        return is_later && (is_loaded(held) || origin_round(given) > held_origin);
    const std::uint64_t loaded_position = held.clock.top(source_actor(source_of(given)));
    if (position_in_source(given) <= loaded_position) return false;
    const bool follows_no_round = loaded_position % 2 != 0;
    if (follows_no_round || was_loaded_from_other_than(held, source_of(given))) return is_later;
    // A release before 0.18 may have loaded the key. It notes no source, and only the first origin.
    const std::uint64_t round = loaded_position != 0 ? round_of(given) : origin_round(given);
    return round > held_origin && (is_loaded(held) || is_later);
}

}  // namespace

std::uint64_t other_source(BytesView cluster_id) {
    constexpr unsigned unused_bits = 24;
    return own_source + 1 + (checksum(cluster_id) >> unused_bits);
}

void name_source(Object& given, std::uint64_t source) {
    given.clock.add({named_source_actor, source});
}

void note_real_round(Object& given) { given.clock.add(real_round_mark); }

bool is_of_other_source(const Object& given) { return source_of(given) > own_source; }

bool replaces_register(const Object& given, const Object& held) {
    if (held.siblings.empty()) return true;
    if (is_of_other_source(given)) return replaces_from_other_source(given, held);
    const WallMs later_by_ms = newest(given)->wall_ms - newest(held)->wall_ms;
    if (!has_round(given)) return later_by_ms > 0;
    if (source_of(given) != own_source)
        return origin_round(given) > origin_round(held) && (is_loaded(held) || later_by_ms >= 0);
    // An origin may be a round of another cluster, but every version has got one of this cluster.
    if (!is_loaded(held) || was_loaded_from_other_than(held, own_source))
        return round_of(given) > round_of(held);
    const bool follows_no_round = held.clock.top(source_actor(own_source)) % 2 != 0;
    return follows_no_round ? later_by_ms > 0 : origin_round(given) > origin_round(held);
}

Clock origin_marks(const Object& given, std::uint64_t round) {
    // The origin of a version that its source had loaded is a round of a third cluster.
    const bool takes_round = is_of_other_source(given) && has_round(given);
    Clock marks;
    marks.add(loaded_actor, {1, round});
    marks.add(origin_actor, {1, takes_round ? round_of(given) : origin_round(given)});
    if (source_of(given) >= own_source)
        marks.add(source_actor(source_of(given)), {1, position_in_source(given)});
    return marks;
}

}  // namespace dynamo
