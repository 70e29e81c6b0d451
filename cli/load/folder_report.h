// dyn-load --verify DIR: reads all dumps of a folder, and lists its chains and their gaps.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "cli/common/io/exit.h"

namespace dynamo::cli {

using MaxAge = std::optional<std::chrono::milliseconds>;

/// Both return the exit code.
[[nodiscard]] int verify_folder(const std::string& path, MaxAge max_age, const Reporter& reporter);
[[nodiscard]] int verify_age(std::int64_t began_ms, MaxAge max_age, const Reporter& reporter);

}  // namespace dynamo::cli
