// Loads the engine on RocksDB (daemon/storage/rocks). It is a module of its own, because that
// library would add milliseconds to the start of each tool, and need not be installed.
//
//     PREFIX/sbin/dynamod, PREFIX/bin/dyn ──► PREFIX/lib/dynamo/rocksdb-VERSION.so
//
// The interface is not stable, so a program loads only the module of its own version.
//
// Threads: thread-safe
// Errors:  bad_request if it cannot be loaded
#pragma once

#include <memory>

#include "daemon/storage/options.h"
#include "daemon/storage/salvage/remains.h"

namespace dynamo {

struct RocksModule {
    // As in daemon/storage/open.h.
    Result<std::unique_ptr<Storage>> (*open)(const StorageOptions& options);
    Result<Rebuilt> (*rebuild)(const StorageOptions& options, const std::filesystem::path& target,
                               Rebuild how);
    /// Reads a store that is not open, and changes no file. The rules must live longer.
    Result<Remains> (*remains)(const StorageOptions& options, const SkipUnreadable& skip);
};

[[nodiscard]] Result<const RocksModule*> load_rocks_module();

}  // namespace dynamo
