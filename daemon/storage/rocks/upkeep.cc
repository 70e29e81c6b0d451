// How RocksStorage opens and closes, and what it does between transactions.
#include <unistd.h>

#include "daemon/fs/durable.h"
#include "daemon/storage/format/format.h"
#include "daemon/storage/rocks/storage.h"

namespace dynamo::rocks {
namespace {

/// Writes have paused if there is less than this in each call of tidy() for so long.
constexpr std::uint64_t calm_bytes = 64U << 10;
constexpr auto calm_time = std::chrono::seconds(5);
constexpr std::uint64_t min_reclaimed_bytes = 1U << 20;

template <typename Value>
bool has_ended(const std::future<Value>& work) {
    return work.valid() && work.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

Result<void> create(const StorageOptions& options) {
    if (auto begun = begin_making(options.directory); !begun) return begun;
    rocksdb::Options settings = settings_for(options);
    settings.create_if_missing = true;
    rocksdb::DB* opened = nullptr;
    const rocksdb::Status status = rocksdb::DB::Open(settings, options.directory, &opened);
    std::unique_ptr<rocksdb::DB>(opened).reset();
    if (!status.ok()) return std::unexpected(error_of(status, "create", options.directory));
    if (auto saved = CheckpointNote{.horizon = closed_horizon}.save(options.directory); !saved)
        return saved;
    return finish_making(options.directory, format_with_rocksdb);
}

}  // namespace

Result<std::unique_ptr<Storage>> RocksStorage::open(const StorageOptions& options) {
    auto storage = std::make_unique<RocksStorage>(options);
    auto started = storage->prepare();
    if (started) started = storage->start();
    if (!started) return std::unexpected(started.error());
    return storage;
}

RocksStorage::RocksStorage(const StorageOptions& options)
    : options_(options),
      ballast_(options.directory, options.ballast_bytes),
      events_(std::make_shared<Events>(options)),
      notes_(*options.rules) {}

/// Looks before anything is written: a recovery would delete the log behind a damaged place.
Result<void> RocksStorage::prepare() {
    const std::filesystem::path& directory = options_.directory;
    if (auto ready = prepare_directory(directory); !ready) return ready;
    const auto format = look_at_format(directory);
    if (!format) return std::unexpected(format.error());
    if (*format == BdbFormat::to_be_made)
        if (auto made = create(options_); !made) return made;
    if (const auto damage = read_small_file(directory / damage_file); damage && *damage)
        return fail(Code::corrupt,
                    (*damage)->empty() ? directory.string() + " is damaged" : **damage);
    // The last process may have left commits in the system's memory alone.
    if (auto synced = sync_files(directory, &holds_data); !synced)
        return std::unexpected(synced.error());
    const auto found = open_to_read(settings_for(options_), directory);
    const auto commits = found ? check_commits(**found, directory) : std::unexpected(found.error());
    if (!commits) return std::unexpected(commits.error());
    commits_ = *commits;
    return {};
}

Result<void> RocksStorage::start() {
    ballast_.release_if_full();
    const auto mark_file = options_.directory / high_water_file;
    if (!HighWater::read(mark_file, {})) (void)::unlink(mark_file.c_str());
    auto mark = HighWater::open(mark_file, boot_name());
    if (!mark) return std::unexpected(mark.error());
    high_water_ = std::move(*mark);
    if (auto begun = high_water_->begin(commits_); !begun) return begun;
    rocksdb::Options settings = settings_for(options_);
    settings.listeners.push_back(events_);
    rocksdb::DB* opened = nullptr;
    const rocksdb::Status status = rocksdb::DB::Open(settings, options_.directory, &opened);
    database_.reset(opened);
    if (!status.ok()) return events_->failed(status, "open");
    if (auto loaded = notes_.load(*this, commits_); !loaded) return loaded;
    if (auto saved = save_notes(notes_.committed(), false); !saved) return saved;
    ballast_.lay();
    syncer_.emplace(LogSyncer::EngineLog{[this] { return logged_bytes_.load(); },
                                         [this] { return sync_log(); }, [] { return false; }},
                    *high_water_, commits_);
    return {};
}

RocksStorage::~RocksStorage() {
    if (!syncer_) return;
    is_closing_ = true;
    syncer_.reset();
    flush_ = {};
    compaction_ = {};
    auto closed = sync_log();
    // Also if the tables take nothing any more: a rebuild needs the notes.
    if (closed) closed = save_notes(notes_.committed(), false);
    if (closed) closed = write_tables(true);
    if (!closed && !broken()) events_->notice(StorageNotice::warning, closed.error().message);
    database_.reset();
}

Result<void> RocksStorage::write_tables(bool closes) {
    VitalNotes vital = notes_.committed();
    rocksdb::FlushOptions how;
    how.allow_write_stall = true;
    if (const rocksdb::Status status = database_->Flush(how); !status.ok())
        return events_->failed(status, "write to");
    if (auto saved = high_water_->save(vital.commits); !saved) return saved;
    return save_notes(std::move(vital), closes);
}

Result<void> RocksStorage::save_notes(VitalNotes vital, bool closes) {
    const std::lock_guard hold(note_lock_);
    if (vital.commits < noted_commits_) return {};
    noted_commits_ = vital.commits;
    return CheckpointNote{.commits = noted_commits_,
                          .horizon = closes ? closed_horizon : 0,
                          .vital = std::move(vital)}
        .save(options_.directory);
}

std::uint64_t RocksStorage::property(const std::string& name) const {
    std::uint64_t number = 0;
    database_->GetIntProperty(name, &number);
    return number;
}

Result<Usage> RocksStorage::usage() {
    const auto free = free_bytes_at(options_.directory);
    if (!free) return std::unexpected(free.error());
    const std::uint64_t pending = property(rocksdb::DB::Properties::kCurSizeAllMemTables);
    return Usage{.stored_bytes = property(rocksdb::DB::Properties::kTotalSstFilesSize) + pending,
                 .free_bytes = *free - std::min(*free, pending),
                 .pending_bytes = pending,
                 .checkpoints = events_->flushes(),
                 .sync_time = syncer_->sync_time()};
}

Result<bool> RocksStorage::tidy(const Upkeep& upkeep) {
    events_->look(*database_);
    if (!upkeep.is_short) ballast_.lay();
    if (has_ended(flush_))
        if (auto flushed = flush_.get(); !flushed) {
            is_flush_due_ = true;
            return std::unexpected(flushed.error());
        }
    if (!flush_.valid() && std::exchange(is_flush_due_, false))
        flush_ = std::async(std::launch::async, [this] { return write_tables(false); });
    reclaim_space(upkeep.is_short);
    return false;
}

/// Only further writes would compact what was replaced or erased last. To compact everything costs
/// a fixed multiple of the writes and drops since the last time, unless the disk is full.
void RocksStorage::reclaim_space(bool is_short) {
    const auto now = std::chrono::steady_clock::now();
    const std::uint64_t logged = logged_bytes_;
    if (logged - std::exchange(tidied_at_bytes_, logged) >= calm_bytes || compaction_.valid())
        busy_at_ = now;
    if (has_ended(compaction_)) (void)compaction_.get();
    if (compaction_.valid()) return;
    const std::uint64_t stored = property(rocksdb::DB::Properties::kTotalSstFilesSize);
    const std::uint64_t written = logged - compacted_at_bytes_;
    const bool is_worth_it =
        is_short ? written > 0 : written >= std::max(stored / 2, min_reclaimed_bytes);
    if (dropped_bytes_ < std::max(stored / 8, min_reclaimed_bytes) &&
        !(is_worth_it && now - busy_at_ >= calm_time))
        return;
    compacted_at_bytes_ = logged;
    dropped_bytes_ = 0;
    compaction_ = std::async(std::launch::async, [this] {
        rocksdb::CompactRangeOptions how;
        how.exclusive_manual_compaction = false;
        how.allow_write_stall = true;
        how.canceled = &is_closing_;
        return database_->CompactRange(how, nullptr, nullptr);
    });
}

/// A release that reads RocksDB knows all other formats.
Result<void> RocksStorage::lock_out_older_releases(unsigned format) {
    if (format != format_with_named_calls || has_named_calls_) return {};
    // A full disk must not keep a marked store from opening.
    if (!has_named_calls(options_.directory))
        if (auto marked = set_format(options_.directory, format_with_rocksdb, true); !marked)
            return marked;
    has_named_calls_ = true;
    return {};
}

/// The log, the manifest and the note are not read but replaced: a flush writes them anew.
Result<Scrubbed> RocksStorage::scrub(BytesView first) {
    if (first.empty()) {
        if (!HighWater::read(options_.directory / high_water_file, {})) (void)high_water_->renew();
        if (format_of(options_.directory) != format_with_rocksdb)
            (void)set_format(options_.directory, format_with_rocksdb, has_named_calls_);
        // An empty memtable is not flushed.
        rocksdb::WriteOptions how;
        how.no_slowdown = true;
        (void)database_->Merge(how, commits_key, Commits{0, commits_}.encode());
        flush();
    }
    Scrubbed read;
    const rocksdb::Status status = scrub_.step(*database_, first, read);
    if (!status.ok()) return events_->failed(status, "scrub");
    return read;
}

}  // namespace dynamo::rocks
