// Opens a storage engine by its name, and rebuilds a store that is too damaged to open.
//
// Threads: thread-safe; the result has one owner at a time
// Errors:  bad_request (no such engine, an option out of its range), refused (a newer format, files
//          of another program), storage_full, corrupt (damage, or the end of the log is missing),
//          storage (everything else, with the path and the system's error text)
#pragma once

#include <memory>

#include "daemon/storage/options.h"
#include "daemon/storage/storage.h"

namespace dynamo {

/// Recovers what the last process left, and returns when every committed row can be read.
[[nodiscard]] Result<std::unique_ptr<Storage>> open_storage(const StorageOptions& options);

/// Makes a new store in `target` from all that is left of one that open_storage() has found
/// damaged. The old one is not changed, but they may share files.
[[nodiscard]] Result<Rebuilt> rebuild_storage(const StorageOptions& options,
                                              const std::filesystem::path& target, Rebuild how);

}  // namespace dynamo
