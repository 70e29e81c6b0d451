// How RocksStorage opens and closes, and what it does between transactions.
#include <unistd.h>

#include "daemon/fs/disk_worker.h"
#include "daemon/fs/durable.h"
#include "daemon/storage/format/format.h"
#include "daemon/storage/rocks/compatibility.h"
#include "daemon/storage/rocks/file_system.h"
#include "daemon/storage/rocks/files/directory.h"
#include "daemon/storage/rocks/storage.h"

namespace dynamo::rocks {
namespace {

constexpr std::size_t max_reads_at_once = 16;
/// One part in so many of the store stays free for tombstones, until a compaction is worth it.
constexpr std::uint64_t share_for_deletes = 32;

Result<void> create(const StorageOptions& options, rocksdb::Options settings) {
    if (auto begun = begin_making(options.directory); !begun) return begun;
    settings.create_if_missing = true;
    rocksdb::DB* opened = nullptr;
    const rocksdb::Status status = rocksdb::DB::Open(settings, options.directory, &opened);
    std::unique_ptr<rocksdb::DB>(opened).reset();
    if (!status.ok()) return std::unexpected(error_of(status, "create", options.directory));
    if (auto saved = CheckpointNote{.horizon = closed_horizon}.save(options.directory); !saved)
        return saved;
    return finish_making(options.directory, format_with_rocksdb);
}

/// Recovery flushes if the log has more than one memtable, as it has after flushes without room.
rocksdb::Status open_without_flush(rocksdb::Options settings, const std::string& directory,
                                   rocksdb::DB*& opened) {
    const std::size_t memtable_bytes = settings.write_buffer_size;
    std::size_t log_bytes = 0;
    StoreDirectory files(directory);
    for (const std::uint64_t number : files.numbers(log_suffix))
        log_bytes += StoreFile(files, numbered(number, log_suffix)).size();
    // A small row takes several times its bytes in a memtable.
    constexpr std::size_t max_overhead = 4;
    settings.write_buffer_size += max_overhead * log_bytes;
    rocksdb::Status status = rocksdb::DB::Open(settings, directory, &opened);
    if (!status.ok()) return status;
    return opened->SetOptions({{"write_buffer_size", std::to_string(memtable_bytes)}});
}

}  // namespace

Result<std::unique_ptr<Storage>> RocksStorage::open(const StorageOptions& options) {
    if (auto usable = check_library(); !usable) return std::unexpected(usable.error());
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
      key_lists_(std::make_shared<KeyLists>(options, events_)),
      environment_(guarded_environment(
          [events = events_](const rocksdb::Status& bad) { (void)events->failed(bad, "read"); })),
      notes_(*options.rules),
      read_ahead_(options.slow_read, max_reads_at_once) {}

/// Looks before anything is written: a recovery would delete the log behind a damaged place.
Result<void> RocksStorage::prepare() {
    const std::filesystem::path& directory = options_.directory;
    if (auto ready = prepare_directory(directory); !ready) return ready;
    const auto format = look_at_format(directory);
    if (!format) return std::unexpected(format.error());
    const rocksdb::Options settings = settings_for(options_, *environment_);
    if (*format == BdbFormat::to_be_made)
        if (auto made = create(options_, settings); !made) return made;
    if (auto known = check_table_formats(settings, directory); !known) return known;
    if (const auto damage = read_stored_file(directory / damage_file); damage && *damage) {
        // The disk may have been too full for the text, or may have lost it.
        const Bytes text = (*damage)->substr(0, (*damage)->find('\0'));
        return fail(Code::corrupt, text.empty() ? directory.string() + " is damaged" : text);
    }
    // The last process may have left commits in the system's memory alone.
    if (auto synced = sync_files(directory, &holds_data); !synced)
        return std::unexpected(synced.error());
    const auto found = open_to_read(settings, directory);
    const auto commits = found ? check_commits(**found, directory) : std::unexpected(found.error());
    if (!commits) return std::unexpected(commits.error());
    if (auto damage = broken()) return std::unexpected(std::move(*damage));
    commits_ = *commits;
    return {};
}

Result<void> RocksStorage::start() {
    ballast_.release_if_full();
    const auto mark_file = options_.directory / high_water_file;
    const auto old_mark = HighWater::read(mark_file, {});
    if (!old_mark) return std::unexpected(old_mark.error());
    if (!*old_mark) (void)::unlink(mark_file.c_str());
    auto mark = HighWater::open(mark_file, boot_name());
    if (!mark) return std::unexpected(mark.error());
    high_water_ = std::move(*mark);
    if (auto begun = high_water_->begin(commits_); !begun) return begun;
    rocksdb::Options settings = settings_for(options_, *environment_);
    settings.listeners = {events_, key_lists_};
    settings.info_log = log_into(events_);
    rocksdb::DB* opened = nullptr;
    rocksdb::Status status = rocksdb::DB::Open(settings, options_.directory, &opened);
    if (status.IsNoSpace()) status = open_without_flush(settings, options_.directory, opened);
    database_.reset(opened);
    if (!status.ok()) return events_->failed(status, "open");
    // The recovered log may have a drop.
    if (property(*database_, rocksdb::DB::Properties::kNumEntriesActiveMemTable) > 0)
        events_->note_drop();
    if (auto loaded = notes_.load(*this, commits_); !loaded) return loaded;
    if (auto saved = save_notes(notes_.committed(), false); !saved) return saved;
    ballast_.lay();
    events_->measure_levels(*database_);
    renew_key_lists(KeyLists::Renew::missing);
    compactor_ = std::make_unique<Compactor>(*database_, *events_);
    syncer_.emplace(LogSyncer::EngineLog{[this] { return logged_bytes_.load(); },
                                         [this] { return sync_log(); }, [] { return false; }},
                    *high_water_, commits_);
    return {};
}

RocksStorage::~RocksStorage() {
    if (!syncer_) return;
    syncer_.reset();
    flush_ = {};
    compactor_.reset();
    key_lists_->stop();
    renewal_ = {};
    auto closed = sync_log();
    // Also if the tables take nothing any more: a rebuild needs the notes.
    if (closed) closed = save_notes(notes_.committed(), false);
    if (closed) closed = write_tables(true);
    if (!closed && !broken()) events_->warn_rarely("close", closed.error().message);
    database_.reset();
}

Result<void> RocksStorage::write_tables(bool closes) {
    VitalNotes vital = notes_.committed();
    if (const rocksdb::Status status = flush_memtables(*database_); !status.ok())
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

void RocksStorage::renew_key_lists(KeyLists::Renew which) {
    if (renewal_.valid() && !has_ended(renewal_)) return;
    renewal_ =
        std::async(std::launch::async, [this, which] { key_lists_->renew(*database_, which); });
}

Result<Usage> RocksStorage::usage() {
    const auto free = free_bytes_at(options_.directory);
    if (!free) return std::unexpected(free.error());
    const std::uint64_t pending =
        property(*database_, rocksdb::DB::Properties::kCurSizeAllMemTables);
    const std::uint64_t stored =
        property(*database_, rocksdb::DB::Properties::kTotalSstFilesSize) + pending;
    // Deletes take room before they free any, and must not take that of their compaction.
    const bool needs_all_room =
        compactor_->is_freeing_space() && *free < events_->compaction_bytes();
    return Usage{.stored_bytes = stored,
                 .free_bytes = *free - std::min(*free, pending),
                 .pending_bytes = pending,
                 .checkpoints = events_->flushes(),
                 .sync_time = syncer_->sync_time(),
                 .reserved_bytes =
                     std::min(stored, events_->compaction_bytes() + stored / share_for_deletes),
                 .is_stopped = events_->is_stopped() || needs_all_room,
                 .trouble = events_->trouble()};
}

Result<bool> RocksStorage::tidy(const Upkeep& upkeep) {
    events_->measure_backlog(*database_);
    if (!upkeep.is_short) ballast_.lay();
    if (has_ended(flush_))
        if (auto flushed = flush_.get(); !flushed) {
            is_flush_due_ = true;
            return std::unexpected(flushed.error());
        }
    if (!flush_.valid() && is_flush_due_.exchange(false))
        flush_ = std::async(std::launch::async, [this] { return write_tables(false); });
    using enum Compactor::Room;
    if (!upkeep.is_short)
        compactor_->tidy(enough);
    else if (free_bytes_at(options_.directory).value_or(0) >
             events_->compaction_bytes() + upkeep.least_free)
        compactor_->tidy(only_for_deletes);
    else
        compactor_->tidy(only_for_compaction);
    return false;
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
        if (!HighWater::read(options_.directory / high_water_file, {}).value_or(std::nullopt))
            (void)high_water_->renew();
        if (format_of(options_.directory) != format_with_rocksdb)
            (void)set_format(options_.directory, format_with_rocksdb, has_named_calls_);
        // An empty memtable is not flushed.
        rocksdb::WriteOptions how;
        how.no_slowdown = true;
        (void)database_->Merge(how, commits_key, Commits{0, commits_}.encode());
        flush();
        renew_key_lists(KeyLists::Renew::missing_or_damaged);
    }
    Scrubbed read;
    const rocksdb::Status status = scrub_.step(*database_, first, read);
    if (status.ok()) return read;
    const auto failed = events_->failed(status, "scrub");
    if (failed.error().code != Code::corrupt) return failed;
    // The rebuild that follows reads all other files.
    return Scrubbed{.bytes = read.bytes, .damaged_files = 1};
}

}  // namespace dynamo::rocks
