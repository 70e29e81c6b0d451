// The calls that have changed a register lately, so that a resent change is applied exactly once.
//
//     forgotten_ms            calls
//     ────────────┤  (id, began, round, result) (id, began, round, result) ...
//
// The list is a part of the register's value, so it is chosen with it. A call that is not in the
// list was not applied, if it began after `forgotten_ms`: the latest beginning of a call that was
// dropped. Otherwise its outcome is unknown. All attempts of a call name the same beginning, so a
// wrong clock makes outcomes unknown, but none wrong (daemon/node/runtime/forgotten_calls.h).
//
// A call replaces the last one of its lane, which has returned (libdynamo/wire/call_lanes.h). So
// the list grows with the callers, and not with their changes.
//
// Shape:   four big-endian numbers for each call; for `calls_kept_for` or longer, if there is room
// Threads: thread-safe
#pragma once

#include <chrono>
#include <optional>
#include <span>

#include "libdynamo/base/time.h"
#include "libdynamo/wire/attempt.h"
#include "libdynamo/wire/register_messages.h"

namespace dynamo {

/// Longer than the default timeout of a call.
inline constexpr std::chrono::milliseconds calls_kept_for{3000};
/// Each round writes the whole list.
inline constexpr std::size_t max_listed_calls = 1024;

/// What the caller of a change is told.
struct CallResult {
    std::uint64_t round = 0;  ///< of the value that it made
    std::int64_t number = 0;  ///< the total after an addition; otherwise 1 if there was a value
};

[[nodiscard]] std::optional<CallResult> find_call(const wire::RegisterValue& value,
                                                  const wire::Attempt& attempt);
struct ListedCall {
    wire::Attempt attempt;
    CallResult result;
};
/// Also drops the calls that are too old or too many.
void add_calls(wire::RegisterValue& value, std::span<const ListedCall> added, WallMs now);
/// Returns what `forgotten_ms` is without any of the calls.
[[nodiscard]] WallMs last_call_ms(const wire::RegisterValue& value);

}  // namespace dynamo
