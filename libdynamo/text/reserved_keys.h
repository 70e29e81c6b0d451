// Keys that describe the cluster that has them. Listings and dumps leave them out.
#pragma once

#include <string_view>

namespace dynamo {

/// The id of another cluster follows: which of its dumps were loaded (archive/load_history.h).
inline constexpr std::string_view load_history_prefix = ".dyn-load/";

/// `prefix`: of the listing, which may ask for such keys.
[[nodiscard]] inline bool is_reserved_key(std::string_view key, std::string_view prefix = {}) {
    return key.starts_with(load_history_prefix) && !prefix.starts_with(load_history_prefix);
}

/// Keys with this prefix are always strongly consistent; dyn-lock uses them.
inline constexpr std::string_view lock_prefix = ".lock/";

/// An update holds a lock with this prefix for a moment.
inline constexpr std::string_view update_lock_prefix = ".lock/.update/";
/// Returns whether it is such a lock, and the prefix does not ask for those.
[[nodiscard]] inline bool is_hidden(std::string_view key, std::string_view prefix) {
    return (key.starts_with(update_lock_prefix) && !prefix.starts_with(update_lock_prefix)) ||
           is_reserved_key(key, prefix);
}

}  // namespace dynamo
