// Options for opening a storage engine.
//
// Shape:   sizes in bytes
// Threads: value type; `log` is called from any thread of the engine, one call at a time
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>

namespace dynamo {

/// Added to the name of a store's directory: damaged files that cost rows are kept there.
inline constexpr std::string_view damaged_files_suffix = ".damaged-files";

class RowRules;

inline constexpr std::uint64_t least_cache_bytes = 1u << 20;

/// Severity of an engine's message.
enum class StorageNotice : std::uint8_t { info, warning, error };

/// Which files a rebuild of a store writes anew; it links the others.
enum class Rebuild : std::uint8_t { damaged_files, all_files };
struct Rebuilt {
    std::size_t rewritten_tables = 0;
    std::size_t incomplete_tables = 0;
    std::size_t damaged_rows = 0;
    /// It may hold rows that were erased, so the node may drop all (RowRules::outdated).
    bool is_outdated = false;
};

struct StorageOptions {
    std::string engine = "bdb";       ///< "bdb", "rocksdb" or "memory"
    std::filesystem::path directory;  ///< the engine's own; created when its parent exists
    std::uint64_t cache_bytes = 64u << 20;
    /// Memory for rows before the engine (buffer.h); 0: there is no buffer.
    std::uint64_t buffer_bytes = 0;
    /// Most that a buffer's journals hold; less with little memory or on a small disk.
    std::uint64_t journal_bytes = 1u << 30;
    std::uint16_t partitions = 256;     ///< whose files are created at once with a new directory
    std::uint16_t first_partition = 0;  ///< those before it are left out
    unsigned stores = 1;                ///< that share the space of the disk, with this one
    std::uint32_t page_bytes = 8192;    ///< of tables that are created from now on: 512 to 65536
    /// A checkpoint starts after this much log; it limits what a recovery has to replay.
    std::uint64_t checkpoint_bytes = 256u << 20;
    /// Disk space reserved for a recovery on a full disk, besides the size of a log file; 0: none.
    /// Nothing is reserved on a disk with less than 8 times as much free.
    std::uint64_t ballast_bytes = 8u << 20;
    /// When a read takes this long, further ones are done several at a time. A page that the system
    /// has in its memory takes 10 microseconds.
    std::chrono::microseconds slow_read{50};
    /// A table that has not been written for so long is stored without gaps.
    std::chrono::seconds at_rest_after{3600};
    /// Required by an engine with files, and lives longer than it.
    const RowRules* rules = nullptr;
    /// Receives one line for the daemon's log; empty: messages are dropped.
    std::function<void(StorageNotice, std::string)> log;
};

}  // namespace dynamo
