// Decides what a load or a restore merges into one key.
//
// Clocks order two states only until tombstone GC has compacted one of them. After that a plain
// merge keeps a replaced value as a sibling. But the dumps of one cluster are states of one line of
// history. So if the key holds only what such dumps have brought, the later state replaces the
// earlier one. What clients, salvages or a third cluster have brought is never replaced that way.
//
// Threads: thread-safe
// Errors:  bad_request for bytes that are not a state
#pragma once

#include <cstdint>
#include <string>

#include "libdynamo/archive/load_history.h"

namespace dynamo {

/// A key of the cluster that is loaded.
struct LoadTarget {
    KeyState held;
    bool latest_only = false;
    bool is_consistent = false;
    std::int64_t now_ms = 0;
};

struct LoadStep {
    enum class Doubt : std::uint8_t {
        none,
        may_undo_delete,  ///< a value arrives whose tombstone may be gone
        unordered,        ///< both states stay, although one may have replaced the other
    };
    KeyState state;  ///< to merge
    bool changes = false;
    Doubt doubt = Doubt::none;
};

[[nodiscard]] Result<LoadStep> load_step(const LoadTarget& target, const KeyState& record,
                                         const LoadOrder& order);

/// Returns the source of a dump for this cluster (libdynamo/version/loaded_register.h).
[[nodiscard]] std::uint64_t register_source(const DumpHead& dump, const std::string& cluster_id);
/// Returns the state with what a strongly consistent key needs to order it. `as_read`: of its
/// record.
[[nodiscard]] KeyState register_state(const KeyState& state, const KeyState& as_read,
                                      std::uint64_t source);

/// Returns the tombstone of a strongly consistent key that has this fencing token.
[[nodiscard]] KeyState state_with_token(std::uint64_t token, std::int64_t wall_ms);

/// For a key that the dump lacks: returns whether an older dump may have brought its value.
[[nodiscard]] bool is_left_over(const LoadTarget& target, const LoadOrder& order);

/// Returns whether the state was read from a strongly consistent key.
[[nodiscard]] bool is_register_state(const KeyState& state);

/// Returns a state that replaces the held one by new versions with the values and expiries of
/// `dumped`. A put would get the TTL of a prefix. `node`: id of a member; `birth`: random.
[[nodiscard]] Result<KeyState> restored_state(const LoadTarget& target, const Got& dumped,
                                              const std::string& node, std::uint64_t birth);

/// Returns a tombstone for exactly the versions of `read`. It has the time of the newest one, so a
/// later write also survives where the last write wins.
[[nodiscard]] Result<KeyState> deleted_state(const KeyState& read, const std::string& node,
                                             std::uint64_t birth);

}  // namespace dynamo
