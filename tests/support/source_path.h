// Finds the files that tests read in the checkout.
#pragma once

#include <filesystem>

namespace dynamo {

/// Returns the absolute path of a file such as "tests/golden/wire".
[[nodiscard]] std::filesystem::path source_path(const char* relative);

}  // namespace dynamo
