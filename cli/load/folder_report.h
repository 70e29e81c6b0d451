// dyn-load --verify DIR: reads all dumps of a folder, and lists its chains and their gaps.
#pragma once

#include <string>

#include "cli/common/io/exit.h"

namespace dynamo::cli {

/// Returns the exit code.
[[nodiscard]] int verify_folder(const std::string& path, const Reporter& reporter);

}  // namespace dynamo::cli
