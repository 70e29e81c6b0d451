#include "daemon/storage/rocks/database.h"

#include <rocksdb/cache.h>
#include <rocksdb/file_checksum.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/merge_operator.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/table_properties_collectors.h>
#include <rocksdb/write_buffer_manager.h>
#include <sys/resource.h>

#include <algorithm>
#include <cerrno>
#include <system_error>

#include "daemon/fs/files.h"
#include "daemon/fs/hidden_cause.h"
#include "daemon/storage/format/checkpoint_note.h"
#include "daemon/storage/format/high_water.h"
#include "daemon/storage/rocks/files/sorted_table.h"

namespace dynamo::rocks {
namespace {

constexpr std::uint64_t mebibyte = 1U << 20;
constexpr std::string_view bad_block_text = " has a block that the disk cannot read";

/// The library wraps errors of the system in others, also in "Corruption", and keeps only the text.
bool mentions(const rocksdb::Status& status, int number) {
    return status.ToString().contains(std::generic_category().message(number));
}

bool has_system_error(const rocksdb::Status& status) {
    return status.ToString().contains("IO error") || mentions(status, EIO);
}

class CommitCounter final : public rocksdb::AssociativeMergeOperator {
  public:
    bool Merge(const rocksdb::Slice& /*key*/, const rocksdb::Slice* before,
               const rocksdb::Slice& added, std::string* sum,
               rocksdb::Logger* /*log*/) const override {
        Commits commits = Commits::decode(view_of(added));
        if (before != nullptr) commits.count += Commits::decode(view_of(*before)).count;
        *sum = commits.encode();
        return true;
    }
    [[nodiscard]] const char* Name() const override { return "DynamoCommits"; }
};

/// Without this the library would keep a log file without limit.
class NoLog final : public rocksdb::Logger {
  public:
    NoLog() : Logger(rocksdb::InfoLogLevel::NUM_INFO_LOG_LEVELS) {}
    void Logv(const char* /*format*/, va_list /*arguments*/) override {}
    void Logv(rocksdb::InfoLogLevel /*level*/, const char* /*format*/,
              va_list /*arguments*/) override {}
};

/// Memtables, indexes and filters all count towards the cache.
void set_memory(rocksdb::Options& settings, std::uint64_t cache_bytes) {
    constexpr int filter_bits = 10;
    constexpr double share_for_indexes = 0.75;
    constexpr double share_for_memtable_filter = 0.02;
    rocksdb::BlockBasedTableOptions tables;
    tables.block_cache = rocksdb::NewLRUCache(cache_bytes, 1, false, share_for_indexes);
    tables.cache_index_and_filter_blocks = true;
    // The libraries of all supported systems read this variant, and so does files/sorted_table.cc.
    tables.format_version = written_table_format;
    tables.checksum = rocksdb::kXXH3;
    tables.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
    tables.index_block_restart_interval = 1;
    settings.compression = rocksdb::kLZ4Compression;
    tables.partition_filters = true;
    // A read may ask each of these files.
    tables.pin_l0_filter_and_index_blocks_in_cache = true;
    tables.filter_policy.reset(rocksdb::NewBloomFilterPolicy(filter_bits));
    tables.optimize_filters_for_memory = true;
    settings.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
    settings.write_buffer_manager =
        std::make_shared<rocksdb::WriteBufferManager>(0, tables.block_cache);
    settings.memtable_whole_key_filtering = true;
    settings.memtable_prefix_bloom_size_ratio = share_for_memtable_filter;
    settings.allow_concurrent_memtable_write = false;
}

/// A compaction needs room for its output. On a small disk, small files keep that at an eighth.
void set_sizes(rocksdb::Options& settings, const StorageOptions& options) {
    constexpr std::uint64_t files_per_compaction = 12;
    const std::uint64_t room =
        disk_bytes_at(options.directory).value_or(UINT64_MAX) / options.stores / 8;
    const std::uint64_t max_file_bytes =
        std::clamp(room / files_per_compaction, mebibyte, 128 * mebibyte);
    settings.write_buffer_size = std::clamp(options.cache_bytes / 3, mebibyte, max_file_bytes);
    settings.target_file_size_base = std::min(
        std::clamp(settings.write_buffer_size, 8 * mebibyte, 32 * mebibyte), max_file_bytes / 2);
    settings.max_compaction_bytes = files_per_compaction * settings.target_file_size_base;
    settings.max_bytes_for_level_base = 4 * settings.write_buffer_size;
}

void set_compaction(rocksdb::Options& settings) {
    constexpr int never = 1 << 20;
    constexpr std::size_t max_erased_in_a_row = 4096;
    settings.level_compaction_dynamic_level_bytes = true;
    // Some files of level 0 are small ones that wait for a merge (compactor.h).
    settings.level0_file_num_compaction_trigger = 8;
    // Each scan has to pass them.
    settings.table_properties_collector_factories.push_back(
        rocksdb::NewCompactOnDeletionCollectorFactory(max_erased_in_a_row, max_erased_in_a_row));
    // The library would stall the writing thread, which is the loop. Backlog slows the writers.
    settings.level0_slowdown_writes_trigger = settings.level0_stop_writes_trigger = never;
    settings.soft_pending_compaction_bytes_limit = settings.hard_pending_compaction_bytes_limit = 0;
    settings.max_write_buffer_number = max_memtables;
    // One thread flushes, and one compacts. Before 8.7 a flush that fails can delete the file of
    // another one.
    settings.max_background_jobs = 2;
}

}  // namespace

Result<std::optional<std::uint64_t>> acknowledged_commits(const std::filesystem::path& directory) {
    const auto loaded = CheckpointNote::load(directory);
    if (!loaded) return std::unexpected(loaded.error());
    const CheckpointNote note = loaded->value_or(CheckpointNote{});
    const auto mark = HighWater::read(directory / high_water_file, boot_name());
    if (!mark) return std::unexpected(mark.error());
    if (!*mark && note.horizon != closed_horizon) return std::nullopt;
    return std::max(mark->value_or(0), note.commits);
}

Result<std::uint64_t> check_commits(rocksdb::DB& database, const std::filesystem::path& directory) {
    Bytes value;
    const rocksdb::Status status = database.Get({}, commits_key, &value);
    if (!status.ok() && !status.IsNotFound())
        return std::unexpected(error_of(status, "read", directory));
    const Commits found = status.ok() ? Commits::decode(value) : Commits{};
    const auto acknowledged = acknowledged_commits(directory);
    if (!acknowledged) return std::unexpected(acknowledged.error());
    const std::uint64_t least = acknowledged->value_or(0);
    if (found.count != found.last || found.last < least)
        return fail(Code::corrupt, "data was lost: " + directory.string() + " has " +
                                       std::to_string(found.count) + " commits, but " +
                                       std::to_string(std::max(least, found.last)) +
                                       " were acknowledged");
    if (!*acknowledged)
        return fail(Code::corrupt, (directory / high_water_file).string() +
                                       " is damaged, so it is unknown whether the log is complete");
    return found.last;
}

/// These features have given wrong results or lost rows in some version from 7.8 to 9.10, so none
/// may be turned on before RocksDB's HISTORY.md was read for it:
///
///     reads          MultiGet, async_io, row_cache, kBlockCacheTier, kBinarySearchWithFirstKey
///     prefixes       prefix_extractor, whole_key_filtering = false, insert hints of memtables
///     the log        recycle_log_file_num, wal_compression, manual_wal_flush,
///                    track_and_verify_wals_in_manifest
///     flushes        atomic_flush, a second column family, a second thread that flushes
///     compactions    change_level, preclude_last_level_data_seconds, ingested files, blob files
///     files          block_align, which spoils the checksum that the scrub compares
///
/// scan_watch.h needs a scan to read one block at a time: no readahead_size, direct I/O or mmap.
rocksdb::Options settings_for(const StorageOptions& options, rocksdb::Env& environment) {
    constexpr rlim_t max_open_tables = 8192;
    rocksdb::Options settings;
    set_memory(settings, options.cache_bytes);
    set_sizes(settings, options);
    set_compaction(settings);
    settings.env = &environment;
    settings.merge_operator = std::make_shared<CommitCounter>();
    settings.info_log = std::make_shared<NoLog>();
    settings.stats_dump_period_sec = settings.stats_persist_period_sec = 0;
    settings.file_checksum_gen_factory = rocksdb::GetFileChecksumGenCrc32cFactory();
    // The manifest is written anew at each change, which heals damage that nothing would read.
    settings.max_manifest_file_size = 1;
    rlimit files{};
    (void)getrlimit(RLIMIT_NOFILE, &files);
    settings.max_open_files =
        static_cast<int>(std::min(files.rlim_cur / 4 / options.stores, max_open_tables));
    // A node has to start on a full disk.
    settings.allow_fallocate = false;
    settings.avoid_flush_during_recovery = true;
    settings.avoid_unnecessary_blocking_io = true;
    settings.bytes_per_sync = mebibyte;
    return settings;
}

Result<std::unique_ptr<rocksdb::DB>> open_to_read(const rocksdb::Options& settings,
                                                  const std::filesystem::path& directory) {
    rocksdb::DB* opened = nullptr;
    const rocksdb::Status status = rocksdb::DB::OpenForReadOnly(settings, directory, &opened);
    if (status.ok()) return std::unique_ptr<rocksdb::DB>(opened);
    Error error = error_of(status, "open", directory);
    // What it says of a manifest or a footer that makes no sense.
    if (!has_system_error(status)) error.code = Code::corrupt;
    return std::unexpected(std::move(error));
}

std::uint64_t property(rocksdb::DB& database, const std::string& name) {
    std::uint64_t number = 0;
    database.GetIntProperty(name, &number);
    return number;
}

rocksdb::Status flush_memtables(rocksdb::DB& database) {
    rocksdb::FlushOptions how;
    how.allow_write_stall = true;
    return database.Flush(how);
}

rocksdb::IOStatus bad_block_in(const std::string& path) {
    return rocksdb::IOStatus::IOError(path + std::string(bad_block_text));
}

Error error_of(const rocksdb::Status& status, std::string_view doing,
               const std::filesystem::path& directory) {
    const bool is_missing = status.IsPathNotFound() || mentions(status, ENOENT);
    Code code = Code::storage;
    if (status.IsNoSpace() || mentions(status, EDQUOT))
        code = Code::storage_full;
    else if ((is_missing && !mentions(status, EIO)) || status.ToString().contains(bad_block_text) ||
             (status.IsCorruption() && !has_system_error(status)))
        code = Code::corrupt;
    std::string message =
        "cannot " + std::string(doing) + " " + directory.string() + ": " + status.ToString();
    // For a missing table file the library tries LevelDB's name, and reports that one.
    if (const std::size_t at = message.find(".ldb:"); at != std::string::npos)
        message.replace(at, table_suffix.size(), table_suffix);
    for (const int number : {ENOSPC, EDQUOT, EACCES})
        if (mentions(status, number)) message += hidden_cause(directory, number);
    return {code, std::move(message)};
}

}  // namespace dynamo::rocks
