// Error codes of the store, what each means for a write, and the exit code of the tools.
//
// Shape:   a code is a small stable number, also used on the wire; codes are only added
// Threads: value type
// Errors:  none
#pragma once

#if __cplusplus <= 202002L
#error libdynamo needs C++23: compile with -std=c++23, or use the C interface in dynamo.h
// A missing header stops the compiler, where #error would let a hundred other errors follow.
#include <libdynamo needs C++23>
#endif

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "dynamo/extension.h"

namespace dynamo {

/// What went wrong. The numbers are those of the wire protocol and never change their meaning.
enum class Code : std::uint16_t {
    ok = 0,
    bad_request = 1,      ///< malformed, or a field outside its range
    too_large = 2,        ///< key, value or context over the cluster's limit
    bad_context = 3,      ///< no context token, a damaged one, or one of another key
    unknown_op = 4,       ///< the daemon does not know this operation
    conflict = 10,        ///< several differing siblings; nothing was written
    exists = 11,          ///< `if_absent` was set and the key has a value
    stale_plan = 12,      ///< the ring or the staged changes differ from those of the plan
    quorum_not_met = 20,  ///< sent, but too few nodes answered in time
    timed_out = 21,       ///< sent, and no answer came in time
    cancelled = 22,       ///< by the caller; Error::applied says whether it had been sent
    unreachable = 30,     ///< nothing was sent: no daemon could be reached
    not_joined = 31,      ///< the daemon is not a member of a cluster yet
    too_few_nodes = 32,   ///< fewer healthy nodes than W or R; nothing was sent to any node
    busy = 33,            ///< too many requests at the daemon; try again
    wrong_cluster = 40,   ///< the daemon belongs to another cluster
    holds_data = 41,      ///< no longer used: the ring changes while data is stored
    object_full = 42,     ///< one more sibling would exceed the object's limits
    refused = 43,         ///< refused by another safety rule; the message names it
    storage = 50,         ///< the storage engine failed
    storage_full = 51,    ///< the disk is full: writes are refused until there is space
    corrupt = 52,         ///< a checksum did not match
    internal = 53,        ///< a defect of the daemon
    lost = 54,           ///< not found, but its partition may have lost writes: see dyn-repair lost
    not_permitted = 60,  ///< not authenticated or not allowed
};

/// Whether a failed write may have taken effect. For reads it is always `no`.
enum class Applied : std::uint8_t { no, maybe, yes };

/// An error: what failed, where, and what to do next.
///
/// `message` is one line for people, without a full stop at its end. `node` names the node that
/// reported the error ("n2" or an address); it is empty when the request never left this process.
struct Error {
    Code code = Code::internal;
    std::string message;
    std::string node = {};
    Applied applied = Applied::no;
    Extension extension = {};
};

template <typename T>
using Result = std::expected<T, Error>;

/// Returns the stable lower-case name of a code ("quorum_not_met"); "unknown" for other numbers.
[[nodiscard]] std::string_view name_of(Code code);

/// Returns whether the same request may succeed later without a change by the caller.
[[nodiscard]] bool is_retryable(Code code);

/// Returns the exit code of a tool: 0 done, 2 usage, 3 conflict, 4 may be applied, 5 not applied, 6
/// refused, 8 storage, 9 not permitted (the table in dyn(1)).
[[nodiscard]] int exit_code_of(Code code);

/// Returns "no", "maybe" or "yes".
[[nodiscard]] std::string_view name_of(Applied applied);

/// Returns an error from a function of type Result<T>.
[[nodiscard]] inline std::unexpected<Error> fail(Code code, std::string message,
                                                 Applied applied = Applied::no) {
    return std::unexpected(Error{code, std::move(message), {}, applied});
}

}  // namespace dynamo
