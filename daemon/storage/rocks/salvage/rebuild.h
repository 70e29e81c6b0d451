// Makes a new store of a damaged one, or hands its rows to dyn-repair salvage.
//
//     intact table files ─────────── hard links, at their levels ───► new store
//     damaged ones, and the logs ─── the rows that they decide ─────► new files on top of those
//
// So a rebuild reads the whole store, but needs room only for the damaged files and the logs.
//
// Shape:   one table is in memory at a time
// Threads: one owner at a time
// Errors:  those of storage. A rebuild fails if anything cannot be read; the old store is unchanged
#pragma once

#include "daemon/storage/salvage/rocks_module.h"

namespace dynamo::rocks {

// As in RocksModule.
[[nodiscard]] Result<Remains> remains_of(const StorageOptions& options, const SkipUnreadable& skip);
[[nodiscard]] Result<Rebuilt> rebuild(const StorageOptions& options,
                                      const std::filesystem::path& target, Rebuild how);

}  // namespace dynamo::rocks
