// Sizes and durations as people write them, for the daemon and the tools alike.
//
// Threads: thread-safe
// Errors:  nothing is returned for another form, or on overflow
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

namespace dynamo {

/// Parses "100", "64MiB", "4 MB" or "1.5G" as bytes.
[[nodiscard]] std::optional<std::uint64_t> size_in(std::string_view text);
/// Parses "400ms", "1h30m", "1h 30m" or "1w".
[[nodiscard]] std::optional<std::chrono::microseconds> duration_in(std::string_view text);

}  // namespace dynamo
