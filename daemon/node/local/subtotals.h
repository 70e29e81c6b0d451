// How a node adds to its own subtotal of a counter (libdynamo/version/counter.h).
//
// Threads: thread-safe
// Errors:  refused: the key has a value that is no counter, or the number would be too large
#pragma once

#include "dynamo/error.h"
#include "libdynamo/version/siblings.h"

namespace dynamo {

/// Makes `added` the next subtotal of its actor: the last one, if there is one, plus its own value.
/// It ends when the counter does, if that has an end. Returns what it replaces.
[[nodiscard]] Result<Clock> next_subtotal(const Object& object, const Actor& actor, WallMs now,
                                          Sibling& added);

}  // namespace dynamo
