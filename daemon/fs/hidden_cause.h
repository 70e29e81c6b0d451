// Finds what the text of an errno does not say: whether a disk lacks space or inodes, that a file
// belongs to another user, and what to do.
//
// Threads: any
#pragma once

#include <filesystem>
#include <string>

namespace dynamo {

/// Returns the cause and the next step, beginning with "; ", or nothing. `path`: the file that has
/// failed, which need not exist, or its directory.
[[nodiscard]] std::string hidden_cause(const std::filesystem::path& path, int error_number);

}  // namespace dynamo
