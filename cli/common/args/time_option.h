// Reads a date in an option, such as dyn-load --at.
#pragma once

#include <cstdint>
#include <string>

#include "dynamo/error.h"

namespace dynamo::cli {

/// Reads "2026-12-28", "2026-12-28 14:30" or "2026-12-28T14:30:05.250Z". Without Z or an offset it
/// is local time. Returns milliseconds since 1970.
[[nodiscard]] Result<std::int64_t> time_from_text(const std::string& text);

}  // namespace dynamo::cli
