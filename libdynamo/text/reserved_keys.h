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

}  // namespace dynamo
