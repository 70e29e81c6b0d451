// Sizes and durations as people write them, for the daemon and the tools alike.
//
// Threads: thread-safe
// Errors:  nothing is returned for another form, or on overflow
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "dynamo/error.h"

namespace dynamo {

/// Parses "100", "64MiB", "4 MB" or "1.5G" as bytes.
[[nodiscard]] std::optional<std::uint64_t> size_in(std::string_view text);
/// Parses "400ms", "1h30m", "1h 30m" or "1w".
[[nodiscard]] std::optional<std::chrono::microseconds> duration_in(std::string_view text);

/// Parses "500ms", "1h30m" or "1w"; a number without a unit is in seconds and can have a fraction.
[[nodiscard]] Result<std::chrono::milliseconds> duration_from_text(
    const std::string& text, std::chrono::hours longest = std::chrono::hours(24));

}  // namespace dynamo
