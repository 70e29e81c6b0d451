#include "daemon/storage/bdb/hooks/system.h"

#include <db_cxx.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdarg>
#include <cstdint>
#include <cstdio>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/fs/descriptors.h"
#include "daemon/fs/durable.h"
#include "daemon/fs/files.h"
#include "daemon/fs/input_file.h"
#include "daemon/fs/raise.h"
#include "daemon/storage/bdb/hooks/page_guard.h"
#include "daemon/storage/bdb/hooks/process.h"

namespace dynamo {
namespace {

/// From this many files on, one sync of the file system is quicker than one per file.
constexpr std::size_t many_files = 32;
/// What a checkpoint without hurry gives the disk at a time, and what is not worth a step.
constexpr std::uint64_t pages_at_once = 128;
constexpr std::uint64_t few_pages = 4;
/// The library sleeps for a second when it has searched its whole cache three times in vain.
constexpr unsigned most_declined_in_a_row = 8;

/// The entries of a guarded directory. The numbers count files that were created or renamed.
struct Entries {
    Descriptor directory;
    std::atomic<std::uint64_t> changed = 0;
    std::atomic<std::uint64_t> synced = 0;
};

/// A file of a guarded directory, with all its descriptors. The numbers count its writes.
struct File {
    BdbPageGuard* guard;
    std::string name;
    bool is_log;
    std::shared_ptr<Entries> entries;
    std::atomic<std::uint64_t> written = 0;
    /// Writes that a sync of the file system covered; whether that sync failed is not known.
    std::atomic<std::uint64_t> flushed = 0;
    std::atomic<std::uint64_t> synced = 0;  ///< writes that the disk has
    std::atomic<bool> is_put_off = false;   ///< a sync was requested and postponed
    std::mutex cut_lock{};                  // guards late_length
    /// The library has cut the file here, but the log that says so may not be on the disk. The cut
    /// is made before the file is written there, synced, or opened again.
    std::optional<off_t> late_length{};
};
using FilePointer = std::shared_ptr<File>;

/// The sync of a new file does not make its name durable (fsync(2)).
void sync_entries(Entries& entries) {
    const std::uint64_t changed = entries.changed;
    if (entries.synced >= changed) return;
    (void)sync_or_end(entries.directory.get(), &::fsync);
    raise(entries.synced, changed);
}

class Registry {
  public:
    void add(const std::filesystem::path& directory, BdbPageGuard& guard) {
        const std::lock_guard hold(lock_);
        Descriptor handle(open_needed_file(directory, O_RDONLY | O_DIRECTORY));
        directories_[directory.string()] = {&guard, false,
                                            std::make_shared<Entries>(std::move(handle))};
    }
    void remove(const std::filesystem::path& directory) {
        const std::lock_guard hold(lock_);
        const auto found = directories_.find(directory.string());
        if (found == directories_.end()) return;
        // The library leaves descriptors open when it has given up.
        for (FilePointer& file : descriptors_)
            if (file && file->guard == found->second.guard) file.reset();
        std::erase_if(files_,
                      [&](const auto& one) { return one.second->guard == found->second.guard; });
        directories_.erase(found);
    }
    void opened(int descriptor, const std::filesystem::path& path, bool is_new) {
        const std::lock_guard hold(lock_);
        const FilePointer file = file_at(path);
        const auto index = static_cast<std::size_t>(descriptor);
        if (index >= descriptors_.size()) {
            if (!file) return;
            descriptors_.resize(index + 1);
        }
        if (file && is_new) ++file->written;
        if (file && is_new) ++file->entries->changed;
        descriptors_[index] = file;
    }
    void closed(int descriptor) {
        const std::lock_guard hold(lock_);
        const auto index = static_cast<std::size_t>(descriptor);
        if (index < descriptors_.size()) descriptors_[index].reset();
    }
    void unlinked(const std::filesystem::path& path) {
        const std::lock_guard hold(lock_);
        const auto found = files_.find(path.string());
        if (found == files_.end()) return;
        found->second->guard->forget(found->second->name);
        files_.erase(found);
    }
    /// The library renames a table before it removes it, and the old name may be used again: a page
    /// that was cut must not be restored into the new file.
    void renamed(const std::filesystem::path& before, const std::filesystem::path& after) {
        unlinked(after);
        const std::lock_guard hold(lock_);
        // A new table has a temporary name first, which is not in `files_`.
        const auto directory = directories_.find(after.parent_path().string());
        if (directory != directories_.end() && !WithoutSync::is_in_force())
            ++directory->second.entries->changed;
        const auto found = files_.find(before.string());
        if (found == files_.end()) return;
        const FilePointer old = found->second;
        files_.erase(found);
        old->guard->forget(old->name);
        const auto file = std::make_shared<File>(old->guard, after.filename().string(), old->is_log,
                                                 old->entries);
        file->written = old->written + 1;
        for (FilePointer& one : descriptors_)
            if (one == old) one = file;
        files_[after.string()] = file;
    }
    /// Keeps errno.
    void failed(std::string_view doing, const std::filesystem::path& path, int number) {
        const int before = errno;
        const std::lock_guard hold(lock_);
        if (const auto found = directories_.find(path.parent_path().string());
            found != directories_.end())
            found->second.guard->note_failed_call(doing, path.filename(), number);
        errno = before;
    }
    FilePointer find(int descriptor) {
        const std::lock_guard hold(lock_);
        const auto index = static_cast<std::size_t>(descriptor);
        return index < descriptors_.size() ? descriptors_[index] : nullptr;
    }
    /// Returns the guard's files with writes that no sync covered, and their number of writes.
    std::vector<std::pair<FilePointer, std::uint64_t>> unsynced(const BdbPageGuard* guard) {
        const std::lock_guard hold(lock_);
        std::vector<std::pair<FilePointer, std::uint64_t>> found;
        for (const auto& [path, file] : files_)
            if (file->guard == guard && !file->is_log &&
                std::max<std::uint64_t>(file->synced, file->flushed) < file->written)
                found.emplace_back(file, file->written);
        return found;
    }

    /// Returns the files whose syncs were postponed; postpones no more until end_checkpoint().
    std::vector<FilePointer> begin_checkpoint(const std::filesystem::path& directory) {
        const std::lock_guard hold(lock_);
        Directory& one = directories_.at(directory.string());
        one.in_checkpoint = true;
        std::vector<FilePointer> found;
        for (const auto& [path, file] : files_)
            if (file->guard == one.guard && file->is_put_off.exchange(false)) found.push_back(file);
        return found;
    }
    void end_checkpoint(const std::filesystem::path& directory) {
        const std::lock_guard hold(lock_);
        directories_.at(directory.string()).in_checkpoint = false;
    }
    /// Returns false during a checkpoint, which relies on the sync.
    bool put_off(File& file) {
        const std::lock_guard hold(lock_);
        for (const auto& [path, directory] : directories_)
            if (directory.guard == file.guard) file.is_put_off = !directory.in_checkpoint;
        return file.is_put_off;
    }

  private:
    FilePointer file_at(const std::filesystem::path& path) {
        if (const auto known = files_.find(path.string()); known != files_.end())
            return known->second;
        const auto guard = directories_.find(path.parent_path().string());
        const std::string name = path.filename().string();
        const bool is_log = name.starts_with("log.");
        if (guard == directories_.end() || (!is_log && path.extension() != ".db")) return nullptr;
        return files_[path.string()] =
                   std::make_shared<File>(guard->second.guard, name, is_log, guard->second.entries);
    }

    std::mutex lock_;
    struct Directory {
        BdbPageGuard* guard;
        bool in_checkpoint;
        std::shared_ptr<Entries> entries;
    };
    std::map<std::string, Directory> directories_;
    std::map<std::string, FilePointer> files_;  // by path
    std::vector<FilePointer> descriptors_;
};

Registry& registry() {
    static Registry instance;
    return instance;
}

/// Errno of this thread's last read or write; 0 when it succeeded.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
thread_local int transfer_failure = 0;

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
thread_local bool puts_off = false;

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
thread_local bool puts_off_logs = false;

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
thread_local SpareUnsyncedPages* sparing = nullptr;

/// Writes that this thread has declined since its last other read or write.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
thread_local unsigned declined_in_a_row = 0;

/// The directory of this thread's checkpoint, until its tables were written out in steps.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
thread_local const std::filesystem::path* to_write_out = nullptr;

/// Repeats a call after errors that may pass, as often as the library does without a hook.
template <typename Call>
int error_of(const Call& call) {
    for (int attempts = 100;; --attempts) {
        if (call() == 0) return 0;
        const bool may_pass = errno == EINTR || errno == EAGAIN || errno == EBUSY;
        if (!may_pass || attempts == 0) return errno;
    }
}

bool is_barred(const FilePointer& file) { return file && file->guard->is_recovery_void(); }

/// Fails a pread or pwrite, and the lseek with which the library would try again.
ssize_t fail_transfer(int number) {
    transfer_failure = errno = number;
    return -1;
}

/// The caller holds `cut_lock`.
int cut_to_late_length(int descriptor, File& file) {
    const int number =
        error_of([&] { return file.guard->truncate(descriptor, file.name, *file.late_length); });
    if (number != 0) {
        file.guard->note_failed_call("truncate", file.name, number);
        return number;
    }
    file.late_length.reset();
    ++file.written;
    return 0;
}

/// Returns 0 or the errno. Without the log, recovery could not bring back what is cut off.
int make_late_cut(int descriptor, File& file) {
    const std::lock_guard hold(file.cut_lock);
    if (!file.late_length) return 0;
    file.guard->late_logs().sync();
    return cut_to_late_length(descriptor, file);
}

/// A page behind the cut is newer than the cut, so the log that it needs has both.
int make_late_cut_before(int descriptor, File& file, off_t page) {
    const std::lock_guard hold(file.cut_lock);
    return file.late_length && page >= *file.late_length ? cut_to_late_length(descriptor, file) : 0;
}

// The library's type for open() is variadic, like the system's.
int guarded_open(const char* path, int flags, ...) {
    va_list arguments;
    va_start(arguments, flags);
    const auto mode = static_cast<mode_t>(va_arg(arguments, int));
    va_end(arguments);
    const std::filesystem::path file(path);
    // Tables are closed when too many are open (bdb/tables.h).
    const bool is_log = file.filename().string().starts_with("log.");
    // The library passes O_CREAT for every table without rows. If each of those counted as new, a
    // sync of the directory would follow each sync of the log while partitions arrive.
    const bool is_new =
        (flags & O_TRUNC) != 0 || ((flags & O_CREAT) != 0 && ::access(path, F_OK) != 0);
    const int descriptor =
        is_log ? open_needed_file(file, flags, mode) : open_file(file, flags, mode);
    if (descriptor < 0) registry().failed("open", file, errno);
    if (descriptor < 0) return descriptor;
    registry().opened(descriptor, file, is_new);
    const FilePointer known =
        (flags & O_ACCMODE) == O_RDONLY ? nullptr : registry().find(descriptor);
    const int number = known ? make_late_cut(descriptor, *known) : 0;
    if (number == 0) return descriptor;
    registry().closed(descriptor);
    (void)::close(descriptor);
    errno = number;
    return -1;
}

int guarded_close(int descriptor) {
    registry().closed(descriptor);
    // Linux closes it even when it reports an error, and the number may already be another file's.
    const int number = ::close(descriptor) == 0 || errno == EINTR ? 0 : errno;
    keep_descriptors_aside();
    return number;
}

int guarded_unlink(const char* path) {
    const int number = error_of([path] { return ::unlink(path); });
    if (number == 0)
        registry().unlinked(path);
    else
        registry().failed("remove", path, number);
    return number;
}

int guarded_rename(const char* before, const char* after) {
    const int number = error_of([=] { return std::rename(before, after); });
    if (number == 0)
        registry().renamed(before, after);
    else
        registry().failed("rename", before, number);
    return number;
}

int guarded_truncate(int descriptor, off_t length) {
    const FilePointer file = registry().find(descriptor);
    if (is_barred(file)) return EIO;
    if (file == nullptr) return error_of([&] { return ::ftruncate(descriptor, length); });
    {
        const std::lock_guard hold(file->cut_lock);
        file->late_length = std::min(length, file->late_length.value_or(length));
    }
    if (puts_off_logs && !file->is_log) return 0;
    const int number = make_late_cut(descriptor, *file);
    // The library knows of this failure, and goes on with the longer file.
    const std::lock_guard hold(file->cut_lock);
    if (file->late_length == length) file->late_length.reset();
    return number;
}

int guarded_seek(int descriptor, off_t offset, int whence) {
    if (const int number = std::exchange(transfer_failure, 0)) return number;
    const FilePointer file = registry().find(descriptor);
    if (is_barred(file)) return EIO;
    // Some writes of the library follow this call: the first pages of a new file.
    if (file) ++file->written;
    return ::lseek(descriptor, offset, whence) == -1 ? errno : 0;
}

ssize_t guarded_write(int descriptor, const void* bytes, size_t size, off_t offset) {
    const unsigned declined = std::exchange(declined_in_a_row, 0);
    const FilePointer file = registry().find(descriptor);
    if (file == nullptr) return ::pwrite(descriptor, bytes, size, offset);
    if (is_barred(file)) return fail_transfer(EIO);
    const BytesView view(static_cast<const char*>(bytes), size);
    if (LateLogs& late = file->guard->late_logs(); !file->is_log && late.must_precede(view)) {
        if (sparing != nullptr && sparing->spare(file->name, offset, declined)) {
            declined_in_a_row = declined + 1;
            return fail_transfer(EAGAIN);
        }
        late.sync();
    }
    if (const int number = make_late_cut_before(descriptor, *file, offset))
        return fail_transfer(number);
    const ssize_t written = file->is_log ? file->guard->write_log(descriptor, view, offset)
                                         : file->guard->write(descriptor, file->name, view, offset);
    ++file->written;
    // After EAGAIN a checkpoint would try again without end.
    if (written < 0 && errno == EAGAIN) errno = EIO;
    transfer_failure = written < 0 ? errno : 0;
    return written;
}

/// The library would end the environment at a wrong checksum, and take other wrong pages for right.
ssize_t guarded_read(int descriptor, void* bytes, size_t size, off_t offset) {
    declined_in_a_row = 0;
    const FilePointer file = registry().find(descriptor);
    if (is_barred(file)) return fail_transfer(EIO);
    ssize_t count = 0;
    const int number = error_of([&] {
        count = read_all(descriptor, static_cast<char*>(bytes), size, offset);
        return count < 0;
    });
    if (file == nullptr) return count;
    bool has_bad_block = false;
    if (number != 0) {
        const auto repeated = file->guard->repeat_failed_read(file->name, offset, size, number);
        if (!repeated) return fail_transfer(EIO);
        count = static_cast<ssize_t>(repeated->bytes.copy(static_cast<char*>(bytes), size));
        has_bad_block = repeated->has_bad_block;
    }
    if (file->is_log || size < min_page_bytes) return count;
    PageVersions& versions = file->guard->versions();
    const auto at = static_cast<std::uint64_t>(offset);
    const BytesView page(static_cast<const char*>(bytes), static_cast<std::size_t>(count));
    // The zeros in place of a bad block may happen to be right.
    const std::string_view fault =
        has_bad_block ? "has a bad block" : versions.check(file->name, at, size, page);
    if (fault.empty()) return count;
    versions.note_damage(file->name,
                         "page " + std::to_string(at / size) + " " + std::string(fault));
    return fail_transfer(damaged_page_error);
}

/// Syncs the file system once instead of many files. When that fails, each file is synced by
/// itself.
void flush_many(int descriptor, const BdbPageGuard* guard) {
    if (!tells_failed_writes(descriptor)) return;
    const auto files = registry().unsynced(guard);
    if (files.size() < many_files) return;
    // The first failure may be an old one of another program.
    // NOLINTNEXTLINE(misc-redundant-expression)
    if (::syncfs(descriptor) != 0 && ::syncfs(descriptor) != 0) return;
    for (const auto& [file, written] : files) raise(file->flushed, written);
}

/// A sync gives the disk all pages at once, and reads and commits queue behind them. After this it
/// finds little to do.
void write_out_tables(const std::filesystem::path& directory, const BdbPageGuard* guard) {
    for (const auto& [file, written] : registry().unsynced(guard)) {
        const std::uint64_t pages = written - std::min<std::uint64_t>(written, file->synced);
        if (pages < few_pages) continue;
        const Descriptor table(open_file(directory / file->name, O_RDONLY, 0));
        if (!table.is_open() || !tells_failed_writes(table.get())) continue;
        if (write_out(table.get(), pages / pages_at_once + 1) != 0) end_process(table.get(), errno);
    }
}

int guarded_sync(int descriptor) {
    if (WithoutSync::is_in_force()) return 0;
    const FilePointer file = registry().find(descriptor);
    if (file == nullptr) return sync_or_end(descriptor, &::fdatasync);
    if (file->is_log) {
        LateLogs& late = file->guard->late_logs();
        const auto sync_name = [entries = file->entries] { sync_entries(*entries); };
        if (puts_off_logs && late.add(file->name, descriptor, sync_name)) return 0;
        late.sync();
        (void)sync_or_end(descriptor, &::fdatasync);
        sync_name();
        return 0;
    }
    if (const int number = make_late_cut(descriptor, *file)) return number;
    // A checkpoint syncs its tables before it writes its record, after which recovery no longer
    // creates or renames them again.
    if (!puts_off) sync_entries(*file->entries);
    // Read before the sync: later writes may not be part of it.
    const std::uint64_t written = file->written;
    if (file->synced >= written || (puts_off && registry().put_off(*file))) return 0;
    if (const auto* directory = std::exchange(to_write_out, nullptr))
        write_out_tables(*directory, file->guard);
    if (file->flushed < written) flush_many(descriptor, file->guard);
    (void)sync_or_end(descriptor, file->flushed >= written ? &wait_for_writes : &::fdatasync);
    raise(file->synced, written);
    return 0;
}

}  // namespace

void use_guarded_system() {
    (void)db_env_set_func_open(&guarded_open);
    (void)db_env_set_func_close(&guarded_close);
    (void)db_env_set_func_unlink(&guarded_unlink);
    (void)db_env_set_func_rename(&guarded_rename);
    (void)db_env_set_func_ftruncate(&guarded_truncate);
    (void)db_env_set_func_seek(&guarded_seek);
    (void)db_env_set_func_pwrite(&guarded_write);
    (void)db_env_set_func_pread(&guarded_read);
    (void)db_env_set_func_fsync(&guarded_sync);
}

bool remove_closed_file(const std::filesystem::path& path) {
    return guarded_unlink(path.c_str()) == 0;
}

void guard_directory(const std::filesystem::path& directory, BdbPageGuard& guard) {
    registry().add(directory, guard);
}

void leave_directory(const std::filesystem::path& directory) { registry().remove(directory); }

PutOffSync::PutOffSync() { puts_off = true; }

PutOffSync::~PutOffSync() { puts_off = false; }

PutOffLogSync::PutOffLogSync() { puts_off_logs = true; }

PutOffLogSync::~PutOffLogSync() { puts_off_logs = false; }

SpareUnsyncedPages::SpareUnsyncedPages(Call call)
    : call_(call), put_off_logs_before_(std::exchange(puts_off_logs, true)) {
    sparing = this;
}

SpareUnsyncedPages::~SpareUnsyncedPages() {
    puts_off_logs = put_off_logs_before_;
    sparing = nullptr;
    declined_in_a_row = 0;
}

bool SpareUnsyncedPages::spare(const std::string& file, std::int64_t offset, unsigned declined) {
    if (call_ == Call::row) return declined < most_declined_in_a_row;
    return spared_.emplace(file, offset).second;
}

bool SpareUnsyncedPages::has_just_declined() { return declined_in_a_row > 0; }

CheckpointScope::CheckpointScope(std::filesystem::path directory, bool hurries)
    : directory_(std::move(directory)) {
    for (const FilePointer& file : registry().begin_checkpoint(directory_)) {
        const int descriptor = guarded_open((directory_ / file->name).c_str(), O_RDWR, 0);
        // The table was dropped meanwhile.
        if (descriptor < 0 && errno == ENOENT) continue;
        if (descriptor < 0) {
            // The checkpoint relies on the sync. This one covers the remaining files too.
            (void)sync_or_end(file->entries->directory.get(), &::syncfs);
            break;
        }
        (void)guarded_sync(descriptor);
        (void)guarded_close(descriptor);
    }
    if (!hurries) to_write_out = &directory_;
}

CheckpointScope::~CheckpointScope() {
    to_write_out = nullptr;
    registry().end_checkpoint(directory_);
}

}  // namespace dynamo
