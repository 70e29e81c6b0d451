// The order of a consistent key's version and one from a dump.
//
// A loaded version gets a new round, because fencing tokens have to rise. That round is later than
// those of all existing dumps. So the clock also keeps the *origin*, the round that the version had
// before, and its *source*, the cluster that was dumped.
//
// Rounds order only the versions of one source: they can be years ahead of any clock. Timestamps
// order all others, and no version replaces one that has followed it here.
//
//     held                            the version from the dump replaces it if
//     ──────────────────────────────  ─────────────────────────────────────────────────────
//     of the same source              its round is higher
//     written here, or of another     its timestamp is later, and no load has brought it or a
//     source                          later version of its source before
//
// Threads: thread-safe
#pragma once

#include <cstdint>

#include "libdynamo/version/siblings.h"

namespace dynamo {

/// The source of a dump that returns to its own cluster.
inline constexpr std::uint64_t own_source = 8;
/// Returns the number of any other source.
[[nodiscard]] std::uint64_t other_source(BytesView cluster_id);

/// Notes the source in the state that is sent. Without it, rounds and timestamps have to agree.
void name_source(Object& given, std::uint64_t source);
/// Notes that the version is a register's, although a dump has replaced its dot (successor.h).
void note_real_round(Object& given);
[[nodiscard]] bool is_of_other_source(const Object& given);

/// Returns whether the newest version of `given` is later than that of `held`, which may be empty.
[[nodiscard]] bool replaces_register(const Object& given, const Object& held);

/// Returns the clock entries for the version that is loaded from `given` in this round.
[[nodiscard]] Clock origin_marks(const Object& given, std::uint64_t round);

}  // namespace dynamo
