// Looks for keys with a prefix in everything that the nodes of a ring store.
//
// Hints come first, at all nodes: one that is delivered meanwhile is then found at its owner.
//
// Threads: one owner
// Errors:  those of the first node that does not answer: it may store a key
#pragma once

#include <cstddef>
#include <set>
#include <string>

#include "dynamo/admin.h"

namespace dynamo {

/// The search ends with this many keys.
inline constexpr std::size_t max_found_keys = 1000;

[[nodiscard]] Result<std::set<std::string>> stored_with_prefix(Admin& admin, const RingView& ring,
                                                               const std::string& prefix);

}  // namespace dynamo
