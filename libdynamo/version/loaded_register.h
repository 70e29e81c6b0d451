// The order of a consistent key's version and one from a dump.
//
// A loaded version gets a new round, because fencing tokens have to rise. That round is later than
// those of all existing dumps. So the clock also keeps the *origin*, the round in which a client
// wrote the version, and dumps are ordered by that. Rounds are close to wall times.
//
// Threads: thread-safe
#pragma once

#include "libdynamo/version/siblings.h"

namespace dynamo {

/// Returns whether the newest version of `given` is later than that of `held`, which may be empty.
[[nodiscard]] bool replaces_register(const Object& given, const Object& held);

/// Returns the clock entries for the version that is loaded from `given` in this round.
[[nodiscard]] Clock origin_marks(const Object& given, std::uint64_t round);

}  // namespace dynamo
