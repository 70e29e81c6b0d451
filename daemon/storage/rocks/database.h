// How RocksDB is set up, and what its results mean.
//
// Threads: thread-safe
#pragma once

#include <rocksdb/db.h>

#include <memory>
#include <optional>

#include "daemon/storage/options.h"
#include "daemon/storage/rocks/files/keys.h"

namespace dynamo::rocks {

/// While this file is there, the store does not open: it has to be rebuilt.
inline constexpr std::string_view damage_file = "damaged";
/// CheckpointNote::horizon of a store that was closed with all rows in its tables.
inline constexpr std::uint64_t closed_horizon = 1;
/// The library fails or stalls writes when all but one of them wait for a flush.
inline constexpr unsigned max_memtables = 8;

[[nodiscard]] inline BytesView view_of(const rocksdb::Slice& slice) { return slice.ToStringView(); }

/// Returns how many commits the store must have; none if the files that tell it are damaged.
[[nodiscard]] Result<std::optional<std::uint64_t>> acknowledged_commits(
    const std::filesystem::path& directory);
/// Returns the number of the last commit; corrupt if one is missing that was acknowledged.
[[nodiscard]] Result<std::uint64_t> check_commits(rocksdb::DB& database,
                                                  const std::filesystem::path& directory);

/// `environment` is that of file_system.h.
[[nodiscard]] rocksdb::Options settings_for(const StorageOptions& options,
                                            rocksdb::Env& environment);
/// Changes no file.
[[nodiscard]] Result<std::unique_ptr<rocksdb::DB>> open_to_read(
    const rocksdb::Options& settings, const std::filesystem::path& directory);

[[nodiscard]] std::uint64_t property(rocksdb::DB& database, const std::string& name);
/// Returns when the table files have all commits so far.
[[nodiscard]] rocksdb::Status flush_memtables(rocksdb::DB& database);

/// Returns the status for a file with a bad block (daemon/fs/bad_blocks.h).
[[nodiscard]] rocksdb::IOStatus bad_block_in(const std::string& path);
/// Returns corrupt only for damage, and never for an error that may pass.
[[nodiscard]] Error error_of(const rocksdb::Status& status, std::string_view doing,
                             const std::filesystem::path& directory);

}  // namespace dynamo::rocks
