// Splits a state that is too large for one request into states whose merge is that state.
//
//     whole    clock {a1..a3, b1, c1}   siblings a3 b1 c1
//     pieces   clock {c1}               siblings c1
//              clock {b1}               siblings b1
//              clock {a1..a3}           siblings a3
//
// No piece covers a sibling of another one, which it would replace. Only the last piece covers the
// versions that were replaced, so a merge that stops half way has removed nothing.
//
// Threads: thread-safe
#pragma once

#include <cstddef>
#include <vector>

#include "libdynamo/base/bytes.h"

namespace dynamo {

/// Returns the encoded pieces, in the order in which they have to be merged. Each has at most
/// `max_value_bytes` of values, or a single value. Bytes that are no state come back as they are.
[[nodiscard]] std::vector<Bytes> split_state(Bytes state, std::size_t max_value_bytes);

}  // namespace dynamo
