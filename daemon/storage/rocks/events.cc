#include "daemon/storage/rocks/events.h"

#include <fcntl.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>

#include "daemon/fs/descriptors.h"
#include "daemon/fs/durable.h"
#include "daemon/fs/files.h"
#include "daemon/storage/format/table_files.h"
#include "daemon/storage/rocks/files/directory.h"
#include "libdynamo/base/check.h"

namespace dynamo::rocks {
namespace {

/// Much shorter than --replica-timeout.
constexpr std::chrono::microseconds max_delay = std::chrono::milliseconds(50);
constexpr auto warning_interval = std::chrono::minutes(10);
/// An error counts as trouble for so long, and the max delay when it has lasted so long.
constexpr auto trouble_time = std::chrono::seconds(10);

/// Returns 0 up to `usual`, and 1 from `worst` on.
double excess(std::uint64_t amount, std::uint64_t usual, std::uint64_t worst) {
    return static_cast<double>(std::clamp(amount, usual, worst) - usual) /
           static_cast<double>(worst - usual);
}

/// The library charges memtables to the cache, but lets them grow beyond it. Its own remedy
/// (allow_stall) would block the loop.
bool fill_their_memory(std::uint64_t immutable_memtables, std::uint64_t bytes,
                       std::uint64_t cache_bytes) {
    // A tiny cache would refuse a few large values in a row, however fast the disk is.
    constexpr std::uint64_t min_bytes = 16U << 20;
    // One flush is no backlog. Without any, only the next write would begin one.
    if (immutable_memtables < 2) return false;
    // The writes that are under way need a memtable before the library's limit.
    return bytes >= std::max(cache_bytes, min_bytes) || immutable_memtables + 2 >= max_memtables;
}

class WarningLog final : public rocksdb::Logger {
  public:
    explicit WarningLog(std::shared_ptr<Events> events)
        : Logger(rocksdb::WARN_LEVEL), events_(std::move(events)) {}

    void Logv(const char* /*format*/, va_list /*arguments*/) override {}
    [[gnu::format(printf, 3, 0)]] void Logv(rocksdb::InfoLogLevel level, const char* format,
                                            va_list arguments) override {
        constexpr std::size_t max_line_bytes = 1024;
        if (level < rocksdb::WARN_LEVEL || level > rocksdb::FATAL_LEVEL) return;
        std::array<char, max_line_bytes> line{};
        (void)std::vsnprintf(line.data(), line.size(), format, arguments);
        const std::string text = line.data();
        // That is how each close ends a compaction.
        if (text.contains("Shutdown in progress") || text.contains("Manual compaction paused"))
            return;
        events_->warn_rarely(format, "RocksDB: " + text.substr(0, text.find('\n')));
    }

  private:
    std::shared_ptr<Events> events_;
};

}  // namespace

std::shared_ptr<rocksdb::Logger> log_into(std::shared_ptr<Events> events) {
    return std::make_shared<WarningLog>(std::move(events));
}

std::unexpected<Error> Events::failed(const rocksdb::Status& status, std::string_view doing) {
    Error error = error_of(status, doing, options_.directory);
    if (error.code == Code::corrupt) give_up(error);
    const std::lock_guard hold(lock_);
    last_error_ = error.message;
    last_error_at_ = Clock::now();
    return std::unexpected(std::move(error));
}

void Events::give_up(const Error& error) {
    const std::lock_guard hold(lock_);
    if (broken_) return;
    broken_ = error;
    is_broken_ = true;
    if (error.code != Code::corrupt) return;
    // A full disk has room for a name. If it is lost all the same, the damage is met again.
    const Descriptor file(open_file(options_.directory / damage_file, O_WRONLY | O_CREAT));
    (void)write_all(file.get(), error.message, 0);
}

std::optional<Error> Events::broken() const {
    if (!is_broken_) return std::nullopt;
    const std::lock_guard hold(lock_);
    return broken_;
}

std::string Events::trouble() const {
    const std::lock_guard hold(lock_);
    const auto now = Clock::now();
    if (!last_error_.empty() && (is_stopped_ || now < last_error_at_ + trouble_time))
        return last_error_;
    if (stalled_since_ && now >= *stalled_since_ + trouble_time)
        return "stalls writes, because its flushes or compactions are far behind";
    return {};
}

void Events::warn_rarely(const std::string& kind, const std::string& text) {
    const std::lock_guard hold(lock_);
    const auto [last, is_first] = warned_at_.try_emplace(kind);
    if (!is_first && Clock::now() < last->second + warning_interval) return;
    last->second = Clock::now();
    if (options_.log) options_.log(StorageNotice::warning, text);
}

void Events::OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* status) {
    // No new log could be made. If the memtable has a drop, the library's next attempt would fail
    // an assertion (its fix 12796).
    if (reason == rocksdb::BackgroundErrorReason::kMemTable && has_drop_in_memtable_)
        end_process(options_.directory, status->IsNoSpace() ? ENOSPC : EIO);
    const bool is_compaction = reason == rocksdb::BackgroundErrorReason::kCompaction;
    const std::string doing = is_compaction ? "compact" : "write to";
    const Error error = failed(*status, doing).error();
    using enum rocksdb::Status::Severity;
    if (!status->IsNoSpace() || status->severity() >= kFatalError) return give_up(error);
    warn_rarely(doing, error.message);
    if (is_compaction) {
        // Only CompactFiles() reports an error of the manifest with this reason. The library's
        // recovery from that would fail an assertion.
        if (!status->ToString().contains(table_suffix)) give_up(error);
        // The library would wait until the input fits once more, though deletes shrink the output.
        *status = rocksdb::Status::OK();
    } else if (status->severity() == kHardError) {
        is_stopped_ = true;
    }
}

void Events::OnErrorRecoveryEnd(const rocksdb::BackgroundErrorRecoveryInfo& recovery) {
    if (!recovery.new_bg_error.ok()) return;
    const std::lock_guard hold(lock_);
    is_stopped_ = false;
    last_error_.clear();
}

void Events::OnFlushCompleted(rocksdb::DB* database, const rocksdb::FlushJobInfo& /*job*/) {
    ++flushes_;
    measure_backlog(*database);
    measure_levels(*database);
}

void Events::OnCompactionCompleted(rocksdb::DB* database,
                                   const rocksdb::CompactionJobInfo& /*job*/) {
    end_compaction(*database);
}

void Events::OnTableFileCreated(const rocksdb::TableFileCreationInfo& file) {
    if (file.reason == rocksdb::TableFileCreationReason::kCompaction)
        output_bytes_ += file.file_size;
}

void Events::end_compaction(rocksdb::DB& database) {
    output_bytes_ = 0;
    measure_levels(database);
}

std::uint64_t Events::compaction_bytes() const {
    const std::uint64_t all = max_output_bytes_;
    return all - std::min(all, output_bytes_.load());
}

/// The files of level 0 overlap, so they are compacted together, and with all of the next level.
void Events::measure_levels(rocksdb::DB& database) {
    rocksdb::ColumnFamilyMetaData store;
    database.GetColumnFamilyMetaData(&store);
    const rocksdb::Options settings = database.GetOptions();
    const std::uint64_t next = property(database, rocksdb::DB::Properties::kBaseLevel);
    DYN_CHECK(next < store.levels.size());
    const std::uint64_t top_bytes =
        settings.write_buffer_size + store.levels[0].size + store.levels[next].size;
    // Any other compaction takes files until it is beyond the max, and one file may bring as much.
    max_output_bytes_ = std::min(store.size + settings.write_buffer_size,
                                 std::max(top_bytes, 2 * settings.max_compaction_bytes));
}

void Events::measure_backlog(rocksdb::DB& database) {
    using Properties = rocksdb::DB::Properties;
    constexpr std::uint64_t usual_pending_bytes = std::uint64_t{16} << 30;
    const std::uint64_t memtables = property(database, Properties::kNumImmutableMemTable);
    const std::uint64_t pending_bytes =
        property(database, Properties::kEstimatePendingCompactionBytes);
    std::string files;
    database.GetProperty(Properties::kNumFilesAtLevelPrefix + "0", &files);
    const bool is_saturated = fill_their_memory(
        memtables, property(database, Properties::kCurSizeAllMemTables), options_.cache_bytes);
    is_saturated_ = is_saturated;
    const double backlog =
        std::max({is_saturated ? 1 : excess(memtables, 1, 3),
                  excess(number_from<std::uint64_t>(files).value_or(0), 20, 40),
                  excess(pending_bytes, usual_pending_bytes, 4 * usual_pending_bytes)});
    delay_ = std::chrono::duration_cast<std::chrono::microseconds>(max_delay * backlog);
    if (backlog > 0)
        warn_rarely("backlog", "compaction in " + options_.directory.string() +
                                   " is behind, so writes are slowed; if this lasts, the node "
                                   "needs a faster disk, more cores or a larger --cache-size");
    const std::lock_guard hold(lock_);
    if (backlog < 1)
        stalled_since_.reset();
    else if (!stalled_since_)
        stalled_since_ = Clock::now();
}

}  // namespace dynamo::rocks
