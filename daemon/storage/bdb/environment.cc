#include "daemon/storage/bdb/environment.h"

#include <algorithm>
#include <bit>
#include <cerrno>

#include "daemon/fs/ballast.h"
#include "daemon/fs/descriptors.h"
#include "daemon/fs/durable.h"
#include "daemon/fs/files.h"
#include "daemon/storage/bdb/error.h"
#include "daemon/storage/bdb/hooks/memory.h"
#include "daemon/storage/bdb/hooks/system.h"
#include "daemon/storage/bdb/inspection.h"
#include "daemon/storage/format/format.h"
#include "daemon/storage/format/high_water.h"

namespace dynamo {
namespace {

// A full log file is synced in the middle of a commit: large enough to be rare, small enough not to
// delay requests (10 MiB cost 8.5 ms, 256 MiB 109 ms). On a small disk a file takes at most a
// sixteenth of it, but always has room for several log buffers.
constexpr std::uint64_t most_log_file_bytes = 32u << 20;
constexpr std::uint64_t least_log_file_bytes = 1u << 20;
constexpr std::uint64_t log_files_on_disk = 16;
constexpr std::uint64_t log_buffers_in_file = 8;
constexpr std::uint64_t gigabyte = 1u << 30;

void take_error(const DbEnv* env, const char* /*prefix*/, const char* text) {
    if (SpareUnsyncedPages::has_just_declined()) return;
    auto* const environment = static_cast<BdbEnvironment*>(env->get_app_private());
    // Its error code for a page that is newer than the end of the log is only EINVAL.
    if (std::string_view(text).starts_with("BDB2506")) environment->note_short_log();
    // After a panic there is a line for every page that is no longer written.
    // A damaged page gets one line, when its file is salvaged. The caller logs a read error.
    if (!environment->is_stopped() && environment->versions().damaged().empty() &&
        !environment->failed_reads().any())
        environment->notice(StorageNotice::error, text);
}

void take_message(const DbEnv* env, const char* text) {
    static_cast<BdbEnvironment*>(env->get_app_private())->notice(StorageNotice::info, text);
}

void take_event(DbEnv* env, u_int32_t event, void* info) {
    if (event == DB_EVENT_PANIC)
        static_cast<BdbEnvironment*>(env->get_app_private())->note_panic(*static_cast<int*>(info));
}

std::uint64_t log_file_bytes(const std::filesystem::path& directory) {
    const auto disk = disk_bytes_at(directory);
    if (!disk) return most_log_file_bytes;
    return std::clamp(std::bit_floor(*disk / log_files_on_disk), least_log_file_bytes,
                      most_log_file_bytes);
}

// Recovery fills the last log file with zeros, besides what it writes elsewhere.
std::uint64_t ballast_bytes(const StorageOptions& options) {
    return options.ballast_bytes == 0 ? 0
                                      : options.ballast_bytes + log_file_bytes(options.directory);
}

constexpr const char* ballast_notice =
    "the disk is full: the ballast was deleted to make room for recovery";

}  // namespace

BdbEnvironment::BdbEnvironment(const StorageOptions& options)
    : options_(options),
      place_(options.directory.string()),
      bytes_per_log_file_(log_file_bytes(options.directory)) {}

BdbEnvironment::~BdbEnvironment() {
    if (!handle_) return;
    const int code = handle_->close(0);
    if (code != 0) notice(StorageNotice::error, error(code, "close the environment").message);
}

Result<std::unique_ptr<BdbEnvironment>> BdbEnvironment::open(const StorageOptions& options) {
    use_huge_pages();
    use_guarded_system();
    keep_descriptors_aside();
    std::unique_ptr<BdbEnvironment> environment(new BdbEnvironment(options));
    Ballast ballast(options.directory, ballast_bytes(options));
    if (ballast.release_if_full()) environment->notice(StorageNotice::warning, ballast_notice);
    auto opened = environment->open_once();
    if (!opened && opened.error().code == Code::storage_full && ballast.release()) {
        environment->notice(StorageNotice::warning, ballast_notice);
        opened = environment->open_once();
    }
    if (!opened) return std::unexpected(opened.error());
    ballast.lay();
    environment->page_guard_->set_serving();
    return environment;
}

void BdbEnvironment::lay_ballast() const {
    Ballast(options_.directory, ballast_bytes(options_)).lay();
}

Bytes BdbEnvironment::first_log_file(const std::filesystem::path& directory) {
    return empty_log_file(static_cast<std::uint32_t>(log_file_bytes(directory)));
}

Result<void> BdbEnvironment::open_once() {
    page_guard_.reset();
    auto guard = BdbPageGuard::open(options_.directory, boot_name());
    if (!guard) return std::unexpected(guard.error());
    page_guard_ = std::move(*guard);
    // A process that was killed may have written data that it did not sync. Recovery finds it in
    // memory, takes it for stored and never syncs it, so a later loss of power would lose it.
    // Writes that the disk has refused in the meantime are lost with the memory, and count as
    // damage.
    const auto synced = sync_files(options_.directory, &holds_data);
    if (!synced) return std::unexpected(synced.error());
    if (*synced == Synced::but_others_lost)
        notice(StorageNotice::warning, "the disk " + device_of(options_.directory) +
                                           " did not take all that some program wrote to it; "
                                           "nothing of " +
                                           place_ + " was lost");
    PageVersions& versions = page_guard_->versions();
    if (auto loaded = versions.load(options_.directory, options_.rules); !loaded)
        return std::unexpected(loaded.error());
    const auto format = read_format(options_.directory);
    if (!format) return std::unexpected(format.error());
    // A directory that is being made has no format yet, and nothing to lose.
    if (format->version != 0) {
        const auto log = check_log(options_.directory);
        if (!log) return std::unexpected(log.error());
        if (versions.origin() == PageVersions::Origin::elsewhere) {
            notice(StorageNotice::info, place_ + " was copied, so its tables are read once");
            if (auto checked = check_copy(options_.directory, *log); !checked) return checked;
        }
        versions.compare_horizon(recovered_from_ = log->horizon);
        if (auto checked = check_table_files(options_.directory, *log, versions); !checked)
            return checked;
    }
    if (auto recovered = recover_intact_files(); !recovered) return recovered;
    auto first_pages = settle_table_files(options_.directory, versions);
    if (!first_pages) return std::unexpected(first_pages.error());
    first_pages_ = std::move(*first_pages);
    return {};
}

Result<void> BdbEnvironment::sync_log() {
    DB_LOG_STAT* status = nullptr;
    int code = handle_->log_stat(&status, 0);
    const Lsn end = code == 0 ? make_lsn(status->st_cur_file, status->st_cur_offset) : 0;
    free_from_bdb(status);
    if (code == 0) {
        const PutOffLogSync outside_the_library;
        code = handle_->log_flush(nullptr);
    }
    if (code != 0) return std::unexpected(error(code, "sync the log"));
    LateLogs& late = page_guard_->late_logs();
    late.sync();
    late.note_durable(end);
    return {};
}

Result<bool> BdbEnvironment::has_own_first_page(const std::string& name) {
    const auto meta = read_meta_page(options_.directory / name);
    if (!meta) {
        failed_reads().add(options_.directory / name, 0, min_page_bytes, meta.error());
        return std::unexpected(meta.error());
    }
    const std::lock_guard hold(first_pages_lock_);
    const auto known = first_pages_.find(name);
    return *meta && (known == first_pages_.end() || known->second.id == (*meta)->id);
}

void BdbEnvironment::note_first_page(const std::string& name) {
    auto meta = read_meta_page(options_.directory / name).value_or(std::nullopt);
    const std::lock_guard hold(first_pages_lock_);
    if (meta) first_pages_[name] = std::move(*meta);
}

void BdbEnvironment::remove_file(const std::string& name, Removal removal) {
    const u_int32_t flags = removal == Removal::logged ? u_int32_t{DB_AUTO_COMMIT} : 0;
    const auto path = options_.directory / name;
    // The library would give up on a damaged first page, or on the placeholder that a kill during
    // a removal can leave. With that of another file, it would drop that file's changes.
    const bool is_removed = has_own_first_page(name).value_or(false) &&
                            handle_->dbremove(nullptr, name.c_str(), nullptr, flags) == 0;
    std::unique_lock hold(first_pages_lock_);
    auto known = first_pages_.extract(name);
    hold.unlock();
    if (is_removed) return;
    // Otherwise each checkpoint would fail to write the pages that are still in the cache.
    if (DbMpoolFile* cached = nullptr; known && handle_->memp_fcreate(&cached, 0) == 0) {
        (void)cached->set_fileid(reinterpret_cast<u_int8_t*>(known.mapped().id.data()));
        if (cached->open(name.c_str(), DB_CREATE | DB_ODDFILESIZE, 0600,
                         known.mapped().page_bytes) == 0)
            (void)cached->set_flags(DB_MPOOL_UNLINK, 1);
        (void)cached->close(0);
    }
    remove_closed_file(path);
    versions().truncated(name, 0);
}

/// The library takes a file that it does not find for deleted.
Result<void> BdbEnvironment::recover_intact_files() {
    for (int code = 0;;) {
        const auto hidden = hide_damaged_files(options_.directory, versions());
        if (!hidden) return std::unexpected(hidden.error());
        // Recovery fails for few reasons that are not damage; the library has error codes for
        // those.
        if (code != 0 && !*hidden) return std::unexpected(error_of_file(code, "recover the log"));
        code = recover();
        if (auto unread = failed_reads().any()) return std::unexpected(std::move(*unread));
        if (code == 0) return {};
    }
}

void BdbEnvironment::make_handle() {
    handle_ = std::make_unique<DbEnv>(u_int32_t{DB_CXX_NO_EXCEPTIONS});
    handle_->set_app_private(this);
    handle_->set_errcall(&take_error);
    handle_->set_msgcall(&take_message);
    (void)handle_->set_event_notify(&take_event);
    panic_cause_ = 0;
    damage_.reset();
}

int BdbEnvironment::configure() {
    DbEnv& env = *handle_;
    const auto gigabytes = static_cast<u_int32_t>(options_.cache_bytes / gigabyte);
    const auto bytes = static_cast<u_int32_t>(options_.cache_bytes % gigabyte);
    if (const int code = env.set_cachesize(gigabytes, bytes, 1)) return code;
    const auto log_bytes = static_cast<u_int32_t>(bytes_per_log_file_);
    if (const int code = env.set_lg_max(log_bytes)) return code;
    if (const int code = env.set_lg_bsize(log_bytes / log_buffers_in_file)) return code;
    // For the library's own transactions, when it creates or removes a file: they become durable
    // with the commit that needs them, because all use one log.
    return env.set_flags(DB_TXN_WRITE_NOSYNC, 1);
}

int BdbEnvironment::recover() {
    is_log_short_ = false;
    make_handle();
    int code = configure();
    // Always through recovery: an environment opened without it after a kill shows rows that were
    // never committed. No DB_INIT_LOCK: the owner is the only writer, and locks cost 17 %.
    constexpr u_int32_t flags =
        DB_CREATE | DB_RECOVER | DB_PRIVATE | DB_THREAD | DB_INIT_TXN | DB_INIT_LOG | DB_INIT_MPOOL;
    if (code == 0) code = handle_->open(place_.c_str(), flags, 0600);
    if (code != 0) {
        // A handle whose open failed can only be closed.
        (void)handle_->close(0);
        handle_.reset();
    }
    return code;
}

Error BdbEnvironment::error(int code, std::string_view doing) const {
    // When its cache is full of pages that the disk does not take, the library reports "out of
    // memory" or "input or output failed".
    const auto seen = [this](int number) {
        const int failure = page_guard_ ? page_guard_->last_failure() : 0;
        return failure != 0 && (number == ENOMEM || number == EIO) ? failure : number;
    };
    code = seen(code);
    const int cause = code == DB_RUNRECOVERY ? seen(panic_cause_.load()) : 0;
    Error error = bdb_error(cause == 0 ? code : cause, cause != 0, doing, place_);
    if (code == EINVAL && is_log_short_) {
        error.code = Code::corrupt;
        error.message += "; the log ends before the last change of the tables";
    }
    if (error.code != Code::corrupt) return error;
    // The library may give up after a failed read without naming it. Damage that is real is met
    // again after the next start.
    if (const auto unread = page_guard_->failed_reads().any(); unread && is_stopped())
        return {Code::storage, error.message + " (" + unread->message + ")"};
    const auto files = page_guard_->versions().damaged();
    // One thread can see that the library has stopped before the other has reported the cause.
    if (files.empty() && page_guard_->has_failed_call() && is_stopped())
        return {Code::storage, error.message + " (a call on a file has failed with an I/O error)"};
    if (!files.empty())
        error.message += " (" + files.begin()->first + ": " + files.begin()->second + ")";
    note_damage(error);
    return error;
}

Error BdbEnvironment::error_of_file(int code, std::string_view doing) const {
    Error error = this->error(code, doing);
    if (code == EINVAL || code == ENOENT) {
        error.code = Code::corrupt;
        note_damage(error);
    }
    return error;
}

void BdbEnvironment::note_damage(const Error& error) const {
    const std::lock_guard guard(damage_lock_);
    if (!damage_) damage_ = error;
}

void BdbEnvironment::forget_damage() {
    const std::lock_guard guard(damage_lock_);
    damage_.reset();
}

std::optional<Error> BdbEnvironment::broken() const {
    {
        const std::lock_guard guard(damage_lock_);
        if (damage_) return damage_;
    }
    if (!is_stopped()) return std::nullopt;
    return error(DB_RUNRECOVERY, "go on");
}

void BdbEnvironment::note_panic(int cause) {
    // The first error is the cause; the ones after it only report the panic.
    int none = 0;
    (void)panic_cause_.compare_exchange_strong(none, cause);
}

void BdbEnvironment::notice(StorageNotice notice, std::string text) {
    const std::lock_guard guard(notice_lock_);
    if (options_.log) options_.log(notice, std::move(text));
}

}  // namespace dynamo
