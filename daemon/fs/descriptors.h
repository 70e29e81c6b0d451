// Reserved file descriptors for files that the store cannot do without.
//
// Clients and tables can use up every descriptor. The next file of the log, the ring and a vote
// must still be opened: if the log cannot continue, the process ends. So a few descriptors are kept
// in reserve, and released one by one when the system has none left.
//
// Shape:   8 per process
// Threads: thread-safe
// Errors:  as open(2): -1 with errno set
#pragma once

#include <sys/types.h>

#include <filesystem>

namespace dynamo {

/// Like open(2), but closed on exec and never interrupted.
[[nodiscard]] int open_file(const std::filesystem::path& path, int flags, mode_t mode = 0600);

/// Like open_file(); uses a reserved descriptor when there is no other.
[[nodiscard]] int open_needed_file(const std::filesystem::path& path, int flags,
                                   mode_t mode = 0600);

/// Reserves descriptors again for those that were used, as far as the system has some. Cheap when
/// none was used.
void keep_descriptors_aside();

}  // namespace dynamo
