// Tells what the directory of an engine is: of another release, of another program, incomplete, or
// ready.
//
// A new environment counts only when all its files are there. The library needs five syncs to
// create one file durably, so 256 files would delay the first start by seconds on a slow disk.
// Created together without a sync, they need one wait at the end. After a crash in between, the
// file `being-made` is still there, and the next open starts over; no data can be lost then.
//
// Threads: one owner at a time
// Errors:  refused (a newer format, files of another program), corrupt (damaged format file),
//          storage, storage_full
#pragma once

#include <filesystem>
#include <string_view>

#include "daemon/storage/storage.h"

namespace dynamo {

inline constexpr std::string_view format_file = "format";

enum class BdbFormat { ready, to_be_made };

/// Version of a directory whose log has no journal: what releases before journals in the log read.
inline constexpr unsigned format_without_journals = 1;
/// The directory has the files of RocksDB. Its line says "bdb" all the same: older releases would
/// take any other for damage.
inline constexpr unsigned format_with_rocksdb = 9;
inline constexpr unsigned newest_format = format_with_rocksdb;

struct StoredFormat {
    unsigned version = 0;  ///< without format_with_named_calls; 0: the file is missing or damaged
    bool has_named_calls = false;
};
[[nodiscard]] Result<StoredFormat> read_format(const std::filesystem::path& directory);
/// Returns the version. It is also 0 after a read error, so that is no proof of damage.
[[nodiscard]] unsigned format_of(const std::filesystem::path& directory);
/// Replaces that version; returns when that is on the disk. `adds_calls`: also add
/// format_with_named_calls, which otherwise stays as it is.
[[nodiscard]] Result<void> set_format(const std::filesystem::path& directory, unsigned version,
                                      bool adds_calls = false);
/// Writes the file without reading it, for an owner that knows both parts.
[[nodiscard]] Result<void> write_format(const std::filesystem::path& directory,
                                        StoredFormat format);
/// False also after a read error.
[[nodiscard]] bool has_named_calls(const std::filesystem::path& directory);
/// Takes format_with_named_calls off the version. No record may have calls.
[[nodiscard]] Result<void> clear_named_calls(const std::filesystem::path& directory);

/// Returns the name of the engine whose files are there; empty if there are none.
[[nodiscard]] std::string_view engine_in(const std::filesystem::path& directory);

/// Returns whether the store is damaged if the file of that name is missing. The other files are
/// written again at each start, or only belong to what is in memory.
[[nodiscard]] bool holds_data(std::string_view name);

/// Reads the directory's format; removes what an interrupted creation left.
[[nodiscard]] Result<BdbFormat> look_at_format(const std::filesystem::path& directory);

/// Called before and after the files are created. finish_making() returns when all of them are on
/// the disk.
[[nodiscard]] Result<void> begin_making(const std::filesystem::path& directory);
[[nodiscard]] Result<void> finish_making(const std::filesystem::path& directory,
                                         unsigned version = format_without_journals);

}  // namespace dynamo
