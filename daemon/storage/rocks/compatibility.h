// What depends on the version of RocksDB: 7.8 on Debian 12, and 9.10 on Debian 13.
//
// Threads: thread-safe
// Errors:  refused; no file is changed
#pragma once

#include <rocksdb/options.h>
#include <rocksdb/version.h>

#include <filesystem>
#include <utility>

#include "dynamo/error.h"

namespace dynamo::rocks {

inline constexpr std::pair library_version{ROCKSDB_MAJOR, ROCKSDB_MINOR};
/// See scan_watch.h.
inline constexpr bool iterators_report_errors = library_version >= std::pair{8, 7};

/// Fails if this version of the library can lose rows in a way that the engine does not guard.
[[nodiscard]] Result<void> check_library();

/// Fails if a table file is intact, but the library does not read its format. The library would
/// call that damage, and only when a request needs the file.
[[nodiscard]] Result<void> check_table_formats(const rocksdb::Options& settings,
                                               const std::filesystem::path& directory);

}  // namespace dynamo::rocks
