// Tells a bad block from a read error that passes, and from a disk that fails everywhere.
//
// A block of 4 KiB is bad if each read of it fails for ten seconds, while each read of another
// block succeeds: one of the same file, or of the same directory if the file has no other data.
// All these reads bypass the kernel's cache. A bad block is damage. It reads as zeros, so checksums
// find it, and it heals like any other. No other read error is proof of damage.
//
// A file with a bad block gets a mark, which outlasts the process if the file system has extended
// attributes. In a marked file the proof takes a tenth of a second. No content is ever changed.
//
// Threads: thread-safe
// Errors:  storage, with the path and the system's error text
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>

#include "dynamo/error.h"
#include "libdynamo/base/bytes.h"

namespace dynamo {

/// The kernel reads so much or nothing, and O_DIRECT needs memory that is aligned to it.
inline constexpr std::size_t disk_block_bytes = 4096;

struct RepeatedRead {
    Bytes bytes;  ///< fewer than requested only at the end of the file, or after a stop
    bool has_bad_block = false;
};

/// Each bad block may take the disk many seconds, so a caller that has no use for the rest stops.
enum class AtBadBlock : std::uint8_t { stop, go_on };

/// Repeats a read that has failed, block by block. It waits while one block fails alone, until the
/// block is read or is proven bad. It fails at once if the disk also fails elsewhere.
[[nodiscard]] Result<RepeatedRead> repeat_read(const std::filesystem::path& path,
                                               std::uint64_t offset, std::size_t size,
                                               AtBadBlock then);

/// For a thread that must not stall. From now on, its repeat_read() fails if it has found a bad
/// block and is not finished after that time. Other threads, such as that of a rebuild at the
/// start, read to the end.
void limit_repeated_reads_of_this_thread(std::chrono::milliseconds limit);

/// Returns whether the file has the mark. Such a file has to be replaced: a write to a part of the
/// bad block would fail too.
[[nodiscard]] bool has_bad_block(const std::filesystem::path& path);
/// Gives the file the mark, as repeat_read() does after a proof.
void mark_bad_block(const std::filesystem::path& path);

}  // namespace dynamo
