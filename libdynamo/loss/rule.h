// The rule of loss: after which faults a partition may lack an acknowledged write.
//
// Nodes apply it to what has happened (daemon/node/runtime/losses.h), and ok_to_stop() to what an
// operator is about to do. A partition is lost in four cases:
//
//   1. An owner has lost its copy, and in one list of owners too few others are whole.
//   2. A fallback has lost hints, and W is 1.
//   3. A fallback has lost hints, and an owner or another fallback has lost data too before the
//      partition was healed. A hint may be one of the W copies of a write, and nobody can count
//      the hints that are gone.
//   4. W owners have lost their copies before the partition was healed, one after the other. The
//      first was restored without a write that was only a hint, and the last had received it.
//
// Threads: thread-safe
#pragma once

#include <cstddef>

#include "libdynamo/base/time.h"
#include "libdynamo/wire/loss_messages.h"

namespace dynamo {

/// Returns whether `whole` of a list's owners have each write that `write_quorum` of them stored.
[[nodiscard]] bool covers_writes(std::size_t whole, std::size_t owners, std::size_t write_quorum);
/// The same for each value of a strongly consistent key, which a majority has stored.
[[nodiscard]] bool covers_registers(std::size_t whole, std::size_t owners);

/// Returns whether a hint can have counted towards W. `nodes` includes those that are leaving.
[[nodiscard]] constexpr bool has_fallbacks(std::size_t nodes, std::size_t copies) {
    return nodes > copies;
}
[[nodiscard]] constexpr bool hint_may_be_only_copy(std::size_t write_quorum) {
    return write_quorum == 1;
}

/// Returns whether case 4 holds. A single fault is a matter of case 1.
[[nodiscard]] constexpr bool may_have_held_all_copies(std::size_t owners,
                                                      std::size_t write_quorum) {
    return owners >= 2 && owners >= write_quorum;
}

/// Returns the entry to merge when an owner has lost records.
[[nodiscard]] wire::Loss lost_copy(const wire::Loss& known, WallMs now);
/// Returns the entry to merge when a fallback has lost hints. `fallback` is its index among the
/// nodes.
[[nodiscard]] wire::Loss lost_hints(const wire::Loss& known, WallMs now, std::size_t fallback);
/// Returns the later time of each field, with the loss that follows from case 3.
[[nodiscard]] wire::Loss merged_loss(const wire::Loss& known, const wire::Loss& other);

}  // namespace dynamo
