// What a copy checks before it writes: whether the target can hold the source, and what it has now.
//
// Threads: thread-safe
// Errors:  refused, with the rule of the target that is in the way
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "dynamo/admin.h"

namespace dynamo::recipes {

/// Returns the differing values that have not expired, the oldest first. Of equal values it takes
/// the one that expires last.
[[nodiscard]] std::vector<const Version*> live_versions(const std::vector<Version>& versions,
                                                        std::int64_t now_ms);

/// Compares what readers get of a key: values and expiries, and no clocks.
[[nodiscard]] bool has_same_values(const RingView& ring, std::string_view key,
                                   const std::vector<Version>& left,
                                   const std::vector<Version>& right, std::int64_t now_ms);

enum class TargetState : std::uint8_t {
    absent,
    same,
    partial,  ///< some siblings of the source and nothing else, as an interrupted copy leaves it
    other,
};
[[nodiscard]] TargetState compare_target(const RingView& ring, std::string_view to,
                                         const Got& source, const Got& target);

/// Returns whether additions may have made the value: it is a counter, or a whole number in a
/// strongly consistent key, which has no mark for counters.
[[nodiscard]] bool is_total(const RingView& ring, std::string_view key, const Got& got);
/// For a source of which is_total() holds. Returns whether the target may have the total of an
/// earlier move, and the source only what was added since.
[[nodiscard]] bool may_have_earlier_total(const RingView& ring, std::string_view to,
                                          const Got& source, const Got& target);

/// Refuses siblings and counters for a kind of key that has none.
[[nodiscard]] Result<void> check_target_kind(const RingView& ring, std::string_view to,
                                             const Got& source);
/// Also refuses a held lock, and a value that the TTL of the target's prefix would make expire.
[[nodiscard]] Result<void> check_copy(const RingView& ring, std::string_view from,
                                      std::string_view to, const Got& source);
/// Returns false if check_copy() passes every key that these prefixes can have.
[[nodiscard]] bool may_refuse_keys(const RingView& ring, const std::string& from,
                                   const std::string& to);

}  // namespace dynamo::recipes
