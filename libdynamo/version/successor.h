// Makes a state that replaces an older one when it is merged, although it has not seen all of it.
//
// A cluster forgets deletes and old actors. A copy that is fed with its states would keep what they
// had replaced.
//
// Threads: thread-safe
#pragma once

#include "libdynamo/version/siblings.h"

namespace dynamo {

/// Returns a state that shows what `now` shows, alone and when merged with `before`. An empty `now`
/// gives a tombstone. Only the dots and times of `before` are read. New dots are of `actor`, from
/// the counter `wall_ms` on. `is_new`: `now` is not what `before` was made from.
[[nodiscard]] Object successor(const Object& before, Object now, bool is_new, const Actor& actor,
                               WallMs wall_ms);

}  // namespace dynamo
