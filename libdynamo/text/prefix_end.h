// The upper bound of the keys with a prefix.
//
// Threads: any
#pragma once

#include <string>
#include <string_view>

namespace dynamo {

/// Returns the first key after all that begin with `prefix`; empty if there is none.
[[nodiscard]] inline std::string prefix_end(std::string_view prefix) {
    std::string key(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
    if (!key.empty()) key.back() = static_cast<char>(static_cast<unsigned char>(key.back()) + 1);
    return key;
}

/// Returns the lower of two upper bounds; an empty one is no bound.
[[nodiscard]] inline std::string lower_end(std::string_view one, std::string_view other) {
    return std::string(one.empty() || (!other.empty() && other < one) ? other : one);
}

}  // namespace dynamo
