#include "daemon/storage/bdb/helper.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <string_view>
#include <utility>

#include "daemon/fs/descriptors.h"
#include "daemon/fs/files.h"
#include "daemon/storage/bdb/dbt.h"
#include "daemon/storage/bdb/hooks/memory.h"
#include "daemon/storage/bdb/hooks/system.h"
#include "daemon/storage/salvage/log_reader.h"

namespace dynamo {
namespace {

// Even under the heaviest writes, a second adds less log than a third of the default volume.
constexpr auto look_interval = std::chrono::seconds(1);
// To measure takes a system call for each table. Without new log the sizes rarely change.
constexpr std::uint64_t looks_to_settle = 3;
constexpr std::uint64_t quiet_looks_per_measure = 10;
// A recovery makes the tables grow by about as much as it replays, and fails if the disk is full by
// then. So the log to replay stays below half of the free space, except for this little.
constexpr std::uint64_t little_log_bytes = 1u << 20;
// The log keeps values that were replaced or have expired. So a checkpoint also comes when writes
// pause, or when the log has long been larger than the tables.
constexpr std::uint64_t sizable_log_bytes = 8u << 20;
constexpr std::uint64_t calm_bytes_per_look = 64u << 10;
constexpr std::uint64_t calm_looks_for_checkpoint = 2;
constexpr auto longest_large_log = std::chrono::minutes(1);
// A checkpoint leaves the processor to requests after every few pages.
constexpr int pages_between_pauses = 16;
constexpr int pause_share = 8;
constexpr std::chrono::microseconds shortest_pause{100};
constexpr std::chrono::microseconds longest_pause{4000};
// Meanwhile the load may rise, and this thread does not watch the disk.
constexpr std::chrono::microseconds all_pauses = std::chrono::seconds(5);

// On a nearly full disk the log may take one part in so many of the free space.
constexpr std::uint64_t reclaim_share = 8;
constexpr auto max_reclaim_wait = std::chrono::milliseconds(250);

// The versions of pages add at most one part in so many to what is written.
constexpr std::uint64_t versions_share = 16;

}  // namespace

BdbHelper::BdbHelper(BdbEnvironment& environment, HighWater& high_water, const BdbJournal& journal,
                     const KeptNotes& notes, BdbTables& tables)
    : environment_(environment),
      high_water_(high_water),
      journal_(journal),
      notes_(notes),
      tables_(tables) {}

BdbHelper::~BdbHelper() { stop(); }

void BdbHelper::start() {
    covered_bytes_ = environment_.log_bytes();  // recovery ends with a checkpoint
    measure();
    helper_ = std::thread([this] { run(); });
}

void BdbHelper::stop() {
    if (!helper_.joinable()) return;
    {
        const std::lock_guard guard(lock_);
        stopping_ = true;
    }
    wake_.notify_all();
    set_pause({});
    helper_.join();
}

void BdbHelper::hurry() {
    ++hurries_;
    const std::lock_guard guard(lock_);
    is_woken_ = true;
    wake_.notify_all();
}

/// A delete logs the value that it removes, so within the second between two looks deletes could
/// take all the space that is left for them.
void BdbHelper::reclaim_log(std::uint64_t free_space) {
    const std::uint64_t logged = environment_.log_bytes();
    // Without new writes there is nothing to slow down, and reads would wait in vain.
    if (logged - reclaimed_at_ < little_log_bytes || pending_bytes() < free_space / reclaim_share)
        return;
    reclaimed_at_ = logged;
    std::unique_lock guard(lock_);
    is_woken_ = true;
    wake_.notify_all();
    idle_.wait_for(guard, max_reclaim_wait, [this] { return is_idle_ && !is_woken_; });
}

void BdbHelper::run() {
    bool failing = false;
    std::uint64_t logged = 0;
    std::uint64_t quiet_looks = 0;
    std::unique_lock guard(lock_);
    for (;;) {
        wake_.wait_for(guard, look_interval, [this] { return stopping_ || is_woken_; });
        if (stopping_) return;
        is_woken_ = false;
        is_idle_ = false;
        guard.unlock();
        const std::uint64_t before = std::exchange(logged, environment_.log_bytes());
        quiet_looks = logged == before ? quiet_looks + 1 : 0;
        calm_looks_ = logged - before < calm_bytes_per_look ? calm_looks_ + 1 : 0;
        if (quiet_looks < looks_to_settle || quiet_looks % quiet_looks_per_measure == 0) measure();
        keep_descriptors_aside();
        environment_.failed_reads().retry();
        environment_.lay_ballast();  // deleted at a start, perhaps, and now there is room again
        if (is_checkpoint_due()) {
            const auto taken = checkpoint(affordable_pause());
            // Report it once, not every second while the disk is full.
            if (!taken && !failing)
                environment_.notice(StorageNotice::warning, taken.error().message);
            failing = !taken;
            measure();
        }
        guard.lock();
        is_idle_ = true;
        idle_.notify_all();
    }
}

/// The library's own count restarts when a checkpoint ends, and so omits what came during it.
std::uint64_t BdbHelper::pending_bytes() {
    const std::uint64_t covered = covered_bytes_;  // first, so that it is not the larger one
    return environment_.log_bytes() - covered;
}

std::uint64_t BdbHelper::checkpoint_growth() {
    const std::uint64_t before = stored_before_checkpoint_;
    if (before == UINT64_MAX) return 0;
    measure();
    return std::max(stored_bytes_.load(), before) - before;
}

bool BdbHelper::is_checkpoint_due() {
    const std::uint64_t written = pending_bytes();
    if (is_hurried() || written >= environment_.options().checkpoint_bytes) return true;
    // A full node refuses the writes that would bring the next checkpoint.
    if (is_short_ && log_file_of(journal_.oldest()) > journal_file_) return true;
    if (written < little_log_bytes) return false;
    const bool is_long_large =
        written > stored_bytes_ &&
        std::chrono::steady_clock::now() - last_checkpoint_ >= longest_large_log;
    if (written >= sizable_log_bytes && (is_long_large || calm_looks_ >= calm_looks_for_checkpoint))
        return true;
    return needs_room_for_log();
}

bool BdbHelper::needs_room_for_log() {
    const auto free = free_bytes_at(environment_.options().directory);
    return is_short_ || (free && pending_bytes() >= *free / 2 / environment_.options().stores);
}

/// Even with a cache full of changed pages, the pauses take a small part of the time until the next
/// checkpoint is due. So a recovery has little more to replay.
std::chrono::microseconds BdbHelper::affordable_pause() {
    const StorageOptions& options = environment_.options();
    // One that comes early is for lack of space.
    if (is_short_ || pending_bytes() < options.checkpoint_bytes) return {};
    const auto interval = std::chrono::duration_cast<std::chrono::microseconds>(
        std::chrono::steady_clock::now() - last_checkpoint_);
    const auto pages = static_cast<std::int64_t>(options.cache_bytes / options.page_bytes);
    const auto pause = std::min(interval / pause_share, all_pauses) * pages_between_pauses / pages;
    if (pause < shortest_pause) return {};
    return std::min(pause, longest_pause);
}

void BdbHelper::set_pause(std::chrono::microseconds pause) {
    (void)environment_.handle().set_mp_max_write(pause.count() == 0 ? 0 : pages_between_pauses,
                                                 static_cast<db_timeout_t>(pause.count()));
}

void BdbHelper::measure() {
    const std::filesystem::path& directory = environment_.options().directory;
    const auto names = names_in(directory);
    // The last measurement is the better estimate.
    if (!names) return;
    std::uint64_t bytes = 0;
    std::uint64_t max_partition = 0;
    for (const std::string& name : *names) {
        // Log files and the ballast take their space however little is stored.
        if (name.starts_with("log.") || name == "ballast") continue;
        struct stat status{};
        // A log file may be deleted between the listing and this call.
        if (::stat((directory / name).c_str(), &status) != 0) continue;
        const std::uint64_t size = static_cast<std::uint64_t>(status.st_blocks) * 512;
        bytes += size;
        if (const auto file = parse_file_name(name);
            file && file->table.kind == Table::Kind::objects)
            max_partition = std::max(max_partition, size);
    }
    stored_bytes_ = bytes;
    max_partition_bytes_ = max_partition;
}

Result<void> BdbHelper::checkpoint(std::chrono::microseconds pause) {
    const auto no_removal = environment_.hold_checkpoints();
    tables_.remove_due();
    last_checkpoint_ = std::chrono::steady_clock::now();
    ++checkpoints_;
    // Read before the checkpoint: it makes durable what was committed when it began.
    const std::uint64_t commits = commits_.load(std::memory_order_acquire);
    const std::uint64_t hurries = hurries_;
    const Lsn journals = journal_.oldest();
    const std::uint64_t logged = environment_.log_bytes();
    const CheckpointScope scope(environment_.options().directory, pause.count() == 0);
    set_pause(pause);
    measure();
    stored_before_checkpoint_ = stored_bytes_.load();
    const int code = write_changed_pages();
    if (code == 0) covered_bytes_ = logged;
    stored_before_checkpoint_ = UINT64_MAX;
    set_pause({});
    if (code != 0) return std::unexpected(environment_.error(code, "take a checkpoint"));
    tables_.remove_due();
    // Before read_horizon() syncs the log, so that the disk has the commits of the vital notes.
    CheckpointNote note{.commits = commits, .journals = journals};
    note.vital = notes_.committed();
    note.tables = tables_.committed_tables();
    const auto horizon = read_horizon();
    // After a read error the old note stays, and so do the log files that it names.
    if (!horizon) return std::unexpected(horizon.error());
    Result<void> saved =
        fail(Code::storage, "cannot read the last checkpoint in " + environment_.place());
    if (*horizon) {
        horizon_ = note.horizon = **horizon;
        saved = save_note(std::move(note));
    }
    if (!saved) {
        // The old note would name log files that are deleted now.
        const std::lock_guard guard(note_lock_);
        (void)::unlink((environment_.options().directory / checkpoint_note_file).c_str());
        environment_.notice(StorageNotice::warning, saved.error().message);
    }
    remove_log_files(log_file_of(journals));
    journal_file_ =
        log_file_of(journals) < log_file_of(horizon_) ? log_file_of(journals) : UINT32_MAX;
    hurries_done_ = hurries;
    return high_water_.save(commits);
}

/// Returns the library's code.
int BdbHelper::write_changed_pages() {
    std::optional<SpareUnsyncedPages> sparing;
    // To spare a page costs a second. After an error of the log the checkpoint fails too.
    if (!is_hurried() && !needs_room_for_log() && environment_.sync_log())
        sparing.emplace(SpareUnsyncedPages::Call::checkpoint);
    const int code = environment_.handle().txn_checkpoint(0, 0, DB_FORCE);
    sparing.reset();
    // This thread may have postponed the sync of the record, or shared one that the owner has.
    environment_.page_guard().late_logs().sync();
    return code;
}

Result<std::optional<Lsn>> BdbHelper::read_horizon() {
    DbEnv& env = environment_.handle();
    DB_TXN_STAT* status = nullptr;
    DbLsn place;
    int code = env.log_flush(nullptr);
    if (code == 0) code = env.txn_stat(&status, 0);
    if (code == 0) static_cast<DB_LSN&>(place) = status->st_last_ckp;
    free_from_bdb(status);
    LogCursor cursor(env);
    Dbt record;
    if (code == 0) code = cursor.get(place, record, DB_SET);
    if (code == EIO) return std::unexpected(environment_.error(code, "read the last checkpoint"));
    if (code != 0) return std::nullopt;
    environment_.page_guard().late_logs().sync();
    return horizon_in(view_of(record));
}

Result<void> BdbHelper::save_note(CheckpointNote note) {
    const std::filesystem::path& directory = environment_.options().directory;
    // The list of a large store is longer than the log between two checkpoints.
    const std::uint64_t logged = environment_.log_bytes();
    if (is_hurried() ||
        environment_.versions().bytes() * versions_share <= logged - versions_saved_at_) {
        if (auto saved = environment_.versions().save(directory, note.horizon); !saved)
            return saved;
        versions_saved_at_ = logged;
    }
    const std::lock_guard guard(note_lock_);
    // save_vital_notes() may have saved later ones meanwhile.
    if (saved_vital_.commits > note.vital.commits) note.vital = saved_vital_;
    return note.save(directory);
}

void BdbHelper::save_vital_notes(VitalNotes vital) {
    const std::filesystem::path& directory = environment_.options().directory;
    const std::lock_guard guard(note_lock_);
    auto note = CheckpointNote::load(directory).value_or(std::nullopt);
    saved_vital_ = std::move(vital);
    // A checkpoint may have saved later ones meanwhile.
    if (note && note->vital.commits > saved_vital_.commits) return;
    if (note) note->vital = saved_vital_;
    if (!note || !note->save(directory)) hurry();
}

void BdbHelper::remove_log_files(std::uint32_t needed) {
    char** names = nullptr;
    if (environment_.handle().log_archive(&names, 0) != 0 || names == nullptr) return;
    std::uint32_t last_unused = 0;
    for (char** name = names; *name != nullptr; ++name)
        last_unused = std::max(last_unused, parse_log_name(*name).value_or(0));
    free_from_bdb(static_cast<void*>(names));
    // A gap among the files would look like damage. So none is passed over: neither one that the
    // library has left out after an error, nor one that cannot be deleted.
    const std::filesystem::path& directory = environment_.options().directory;
    for (const std::uint32_t number : log_files(directory).value_or(std::vector<std::uint32_t>{}))
        if (number > last_unused || number >= needed ||
            !remove_closed_file(directory / log_file_name(number)))
            return;
}

}  // namespace dynamo
