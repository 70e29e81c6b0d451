// Helpers for plain files: read and replace small ones, write, create directories and measure
// space.
//
// Threads: thread-safe
// Errors:  storage or storage_full, with the path and the system's error text
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "dynamo/error.h"
#include "libdynamo/base/bytes.h"
#include "libdynamo/os/descriptor.h"

namespace dynamo {

/// Returns "cannot DOING PATH: No such file or directory", with the error code that fits `number`.
[[nodiscard]] Error system_error(std::string_view doing, const std::filesystem::path& path,
                                 int number);

/// Creates `directory` (mode 0700) unless it exists, and checks that files in it can be listed,
/// read and created.
[[nodiscard]] Result<void> prepare_directory(const std::filesystem::path& directory);

/// Returns the names of a directory's entries, in no order.
[[nodiscard]] Result<std::vector<std::string>> names_in(const std::filesystem::path& directory);

/// Returns the content of a small file, or nothing when it does not exist.
[[nodiscard]] Result<std::optional<Bytes>> read_small_file(const std::filesystem::path& path);

/// Replaces a file so that a crash leaves either the old or the new content. Returns when the new
/// content is on the disk.
[[nodiscard]] Result<void> replace_file(const std::filesystem::path& path, BytesView content);
/// The same without the sync of the directory. Until that, power loss can bring the old file back.
[[nodiscard]] Result<void> put_in_place(const std::filesystem::path& path, BytesView content);

/// Makes the names in a directory durable.
[[nodiscard]] Result<void> sync_directory(const std::filesystem::path& directory);

/// Returns how many bytes this user may still write there.
[[nodiscard]] Result<std::uint64_t> free_bytes_at(const std::filesystem::path& directory);

/// Returns the size of the whole disk, free or not.
[[nodiscard]] Result<std::uint64_t> disk_bytes_at(const std::filesystem::path& directory);

/// Writes all of `bytes` at `offset`; returns false with errno set when that fails. Adds the number
/// of bytes written to `taken`.
[[nodiscard]] bool write_all(int descriptor, BytesView bytes, off_t offset,
                             std::size_t* taken = nullptr);

}  // namespace dynamo
