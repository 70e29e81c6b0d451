// A disk that takes its time, and whose power can fail. It is loaded before the C library, and
// looks for these files in the directory of each file that is used, and in those above it:
//
//     sync-delay     a number: each sync takes so many milliseconds longer
//     table-delay    the same for each sync of a table of RocksDB
//     sync-rate      a number: a sync covers so many bytes of its file in a second
//     loop-calls     gets a line for each sync, rename and removal by a thread that serves requests
//     write-delay    like sync-delay, for each pwrite(), and each write() to a log of RocksDB
//     undo-journal   gets a line for each write and sync; slow_disk.py undoes what no sync covers
//     read-delay     a number: each read of a shard's file takes so many milliseconds longer
//     read-errors    a number N: every Nth read of a shard's file fails with EIO
//     call-errors    "CALL SUFFIX FIRST COUNT": of the calls of open, stat, rename, unlink or
//                    ftruncate for files of a shard with that suffix ("*": any), COUNT fail with
//                    EIO, from number FIRST on
//     disk-size      a number: the disk seems to have so many bytes, all of them free
//
// Reads also fail with EIO in the blocks that a file's attribute user.bad-blocks lists by offsets.
//
// write-delay and undo-journal need SLOW_DISK_WRITES in the environment. All that follows them
// needs SLOW_DISK_READS.
//
// Threads: any
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdarg>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

namespace {

namespace fs = std::filesystem;

fs::path path_of(int descriptor) {
    std::error_code ignored;
    return fs::read_symlink("/proc/self/fd/" + std::to_string(descriptor), ignored);
}

std::optional<fs::path> control_file(fs::path path, const char* name) {
    for (; path.has_relative_path(); path = path.parent_path())
        if (::access((path / name).c_str(), F_OK) == 0) return path / name;
    return std::nullopt;
}

/// It ends early when the file gets a lower number.
void delay(const fs::path& path, const char* name) {
    const auto file = control_file(path, name);
    if (!file) return;
    for (const auto began = std::chrono::steady_clock::now();;) {
        int milliseconds = 0;
        std::ifstream(*file) >> milliseconds;
        const auto now = std::chrono::steady_clock::now();
        const auto end = began + std::chrono::milliseconds(milliseconds);
        if (now >= end) return;
        std::this_thread::sleep_until(std::min(end, now + std::chrono::milliseconds(50)));
    }
}

/// Returns the bytes that were written to the file since its last sync, through any descriptor.
/// Returns null for what is no file.
std::atomic<std::int64_t>* unsynced_bytes(int descriptor) {
    static std::array<std::atomic<std::int64_t>, 1U << 16> bytes;
    struct stat status{};
    const bool is_file = ::fstat(descriptor, &status) == 0 && S_ISREG(status.st_mode);
    return is_file ? &bytes[status.st_ino % bytes.size()] : nullptr;
}

/// Returns `written`, the result of a write.
ssize_t note_written(int descriptor, ssize_t written) {
    if (auto* const bytes = written > 0 ? unsynced_bytes(descriptor) : nullptr) *bytes += written;
    return written;
}

void wait_for_bandwidth(int descriptor, const fs::path& path) {
    auto* const unsynced = unsynced_bytes(descriptor);
    const std::int64_t bytes = unsynced ? unsynced->exchange(0) : 0;
    std::int64_t rate = 0;
    if (const auto file = control_file(path, "sync-rate")) std::ifstream(*file) >> rate;
    if (rate > 0) std::this_thread::sleep_for(std::chrono::microseconds(bytes * 1'000'000 / rate));
}

/// Keeps the journal in the order of the writes.
std::mutex& journal_lock() {
    static std::mutex lock;
    return lock;
}

/// With one call, so that a kill leaves no part of a line.
void append(const fs::path& journal, const std::string& line) {
    const int file = ::open(journal.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC);
    if (::write(file, line.data(), line.size()) != std::ssize(line)) std::abort();
    ::close(file);
}

/// The main thread serves requests, and so does the thread of each shard if there are several.
bool is_request_loop() {
    std::array<char, 16> name{};
    ::prctl(PR_GET_NAME, name.data());
    return ::gettid() == ::getpid() || std::string_view(name.data()).starts_with("loop-");
}

void note_loop_call(const std::string& call, const fs::path& path) {
    if (!is_request_loop()) return;
    if (const auto file = control_file(path, "loop-calls"))
        append(*file, call + " " + path.string() + "\n");
}

/// A sync covers the writes before its beginning. `covered`: a path, or "*" for all.
int slow_sync(const char* function, int descriptor, const std::string& covered) {
    const fs::path path = path_of(descriptor);
    note_loop_call("sync", path);
    const auto journal = control_file(path, "undo-journal");
    std::uintmax_t before = 0;
    if (journal) {
        const std::scoped_lock hold(journal_lock());
        before = fs::file_size(*journal);
    }
    wait_for_bandwidth(descriptor, path);
    delay(path, "sync-delay");
    if (path.extension() == ".sst") delay(path, "table-delay");
    const int result = reinterpret_cast<int (*)(int)>(::dlsym(RTLD_NEXT, function))(descriptor);
    if (journal) append(*journal, "sync " + std::to_string(before) + " " + covered + "\n");
    return result;
}

std::string hex_at(const fs::path& path, off_t offset, std::size_t size) {
    std::ifstream file(path, std::ios::binary);
    file.seekg(offset);
    std::string hex = "x";
    for (char byte = 0; size > 0 && file.get(byte); --size)
        for (const int shift : {4, 0}) hex += "0123456789abcdef"[(byte >> shift) & 15];
    return hex;
}

std::atomic<long>& shard_reads() {
    static std::atomic<long> count;
    return count;
}

bool follows_reads() {
    static const bool is_set = std::getenv("SLOW_DISK_READS") != nullptr;
    return is_set;
}

bool is_shard(const fs::path& directory) {
    return directory.filename().string().starts_with("shard-");
}

/// A negative `offset` is the file's position.
bool meets_bad_block(int descriptor, off_t offset, std::size_t size) {
    constexpr off_t block_bytes = 4096;
    std::array<char, 1024> text{};
    struct stat status{};
    if (::fgetxattr(descriptor, "user.bad-blocks", text.data(), text.size() - 1) <= 0 ||
        ::fstat(descriptor, &status) != 0)
        return false;
    const off_t first = offset < 0 ? ::lseek(descriptor, 0, SEEK_CUR) : offset;
    const off_t end = std::min(status.st_size, first + static_cast<off_t>(size));
    std::istringstream offsets(text.data());
    for (off_t bad = 0; first < end && offsets >> bad;)
        if (first / block_bytes <= bad / block_bytes &&
            bad / block_bytes <= (end - 1) / block_bytes)
            return true;
    return false;
}

/// Waits for the disk, and returns whether the read is one of those that read-errors fails.
bool meets_read_error(int descriptor) {
    const fs::path directory = path_of(descriptor).parent_path();
    if (!is_shard(directory)) return false;
    const long number = ++shard_reads();
    delay(directory, "read-delay");
    long period = 0;
    if (const auto file = control_file(directory, "read-errors")) std::ifstream(*file) >> period;
    // The daemon repeats a failed read with O_DIRECT. If that worked, it would hide the error.
    thread_local bool has_failed = false;
    const bool is_repeated = has_failed && (::fcntl(descriptor, F_GETFL) & O_DIRECT) != 0;
    has_failed = period != 0 && (is_repeated || number % period == 0);
    return has_failed;
}

/// Returns false and sets errno if the read fails.
bool begin_read(int descriptor, off_t offset, std::size_t size) {
    if (!follows_reads()) return true;
    if (!meets_read_error(descriptor) && !meets_bad_block(descriptor, offset, size)) return true;
    errno = EIO;
    return false;
}

/// Returns false and sets errno if the call fails.
bool begin_call(std::string_view call, const fs::path& path) {
    if (!follows_reads() || !(is_shard(path) || is_shard(path.parent_path()))) return true;
    const auto file = control_file(path.parent_path(), "call-errors");
    if (!file) return true;
    std::string failing;
    std::string suffix;
    long first = 0;
    long count = 0;
    std::ifstream(*file) >> failing >> suffix >> first >> count;
    if (failing != call || (suffix != "*" && !path.string().ends_with(suffix))) return true;
    static std::atomic<long> calls;
    const long number = calls++;
    if (number < first || number - first >= count) return true;
    errno = EIO;
    return false;
}

template <typename Function>
Function* real_function(const char* name) {
    return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

}  // namespace

// The C library's names for the parameters are reserved.
// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)
extern "C" int fdatasync(int descriptor) {
    return slow_sync("fdatasync", descriptor, path_of(descriptor));
}

extern "C" int fsync(int descriptor) { return slow_sync("fsync", descriptor, path_of(descriptor)); }

extern "C" int syncfs(int descriptor) noexcept { return slow_sync("syncfs", descriptor, "*"); }

extern "C" ssize_t write(int descriptor, const void* bytes, size_t size) {
    static const auto real = reinterpret_cast<decltype(&write)>(::dlsym(RTLD_NEXT, "write"));
    static const bool follows_writes = std::getenv("SLOW_DISK_WRITES") != nullptr;
    if (!follows_writes || descriptor <= STDERR_FILENO || path_of(descriptor).extension() != ".log")
        return note_written(descriptor, real(descriptor, bytes, size));
    const ssize_t written = pwrite(descriptor, bytes, size, ::lseek(descriptor, 0, SEEK_CUR));
    if (written > 0) ::lseek(descriptor, written, SEEK_CUR);
    return written;
}

extern "C" ssize_t pwrite(int descriptor, const void* bytes, size_t size, off_t offset) {
    static const auto real = reinterpret_cast<decltype(&pwrite)>(::dlsym(RTLD_NEXT, "pwrite"));
    // To look for the files would distort benchmarks of syncs.
    static const bool follows_writes = std::getenv("SLOW_DISK_WRITES") != nullptr;
    if (!follows_writes) return note_written(descriptor, real(descriptor, bytes, size, offset));
    const fs::path path = path_of(descriptor);
    delay(path, "write-delay");
    const auto journal = control_file(path, "undo-journal");
    if (!journal) return note_written(descriptor, real(descriptor, bytes, size, offset));
    const std::scoped_lock hold(journal_lock());
    struct stat status{};
    ::fstat(descriptor, &status);
    append(*journal, "write " + std::to_string(offset) + " " + std::to_string(status.st_size) +
                         " " + hex_at(path, offset, size) + " " + path.string() + "\n");
    return note_written(descriptor, real(descriptor, bytes, size, offset));
}

extern "C" ssize_t read(int descriptor, void* bytes, size_t size) {
    static const auto real = reinterpret_cast<decltype(&read)>(::dlsym(RTLD_NEXT, "read"));
    return begin_read(descriptor, -1, size) ? real(descriptor, bytes, size) : -1;
}

extern "C" ssize_t pread(int descriptor, void* bytes, size_t size, off_t offset) {
    static const auto real = reinterpret_cast<decltype(&pread)>(::dlsym(RTLD_NEXT, "pread"));
    return begin_read(descriptor, offset, size) ? real(descriptor, bytes, size, offset) : -1;
}

extern "C" ssize_t pread64(int descriptor, void* bytes, size_t size, off64_t offset) {
    return pread(descriptor, bytes, size, offset);
}

// With _FORTIFY_SOURCE the C library has inline functions of these names.
extern "C" size_t failing_fread(void* bytes, size_t size, size_t count,
                                FILE* file) asm("fread_unlocked");
extern "C" int failing_open(const char* path, int flags, ...) asm("open");

/// RocksDB reads its logs and its manifest so.
extern "C" size_t failing_fread(void* bytes, size_t size, size_t count, FILE* file) {
    static const auto real = real_function<size_t(void*, size_t, size_t, FILE*)>("fread_unlocked");
    if (!follows_reads() || !meets_bad_block(::fileno(file), ::ftello(file), size * count))
        return real(bytes, size, count, file);
    errno = EIO;
    return 0;
}

extern "C" int failing_open(const char* path, int flags, ...) {
    static const auto real = real_function<int(const char*, int, ...)>("open");
    va_list arguments;
    va_start(arguments, flags);
    const bool has_mode = (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE;
    const int mode = has_mode ? va_arg(arguments, int) : 0;
    va_end(arguments);
    return begin_call("open", path) ? real(path, flags, mode) : -1;
}

extern "C" int stat(const char* path, struct stat* status) noexcept {
    static const auto real = real_function<int(const char*, struct stat*)>("stat");
    return begin_call("stat", path) ? real(path, status) : -1;
}

extern "C" int rename(const char* before, const char* after) noexcept {
    static const auto real = real_function<int(const char*, const char*)>("rename");
    note_loop_call("rename", after);
    return begin_call("rename", after) ? real(before, after) : -1;
}

extern "C" int unlink(const char* path) noexcept {
    static const auto real = real_function<int(const char*)>("unlink");
    note_loop_call("remove", path);
    return begin_call("unlink", path) ? real(path) : -1;
}

/// std::filesystem uses it, and its call of unlink() stays within the C library.
extern "C" int remove(const char* path) noexcept {
    static const auto real = real_function<int(const char*)>("remove");
    note_loop_call("remove", path);
    return real(path);
}

extern "C" int ftruncate(int descriptor, off_t length) noexcept {
    static const auto real = real_function<int(int, off_t)>("ftruncate");
    return !follows_reads() || begin_call("ftruncate", path_of(descriptor))
               ? real(descriptor, length)
               : -1;
}

extern "C" int statvfs(const char* path, struct statvfs* status) noexcept {
    static const auto real = real_function<int(const char*, struct statvfs*)>("statvfs");
    const int result = real(path, status);
    const auto file =
        result == 0 && follows_reads() ? control_file(path, "disk-size") : std::nullopt;
    if (fsblkcnt_t bytes = 0; file && std::ifstream(*file) >> bytes)
        status->f_blocks = status->f_bfree = status->f_bavail = bytes / status->f_frsize;
    return result;
}

/// The daemon tells a slow disk from a busy processor by the blocks that it has read.
extern "C" int getrusage(int who, rusage* usage) noexcept {
    static const auto real =
        reinterpret_cast<int (*)(int, rusage*)>(::dlsym(RTLD_NEXT, "getrusage"));
    const int result = real(who, usage);
    usage->ru_inblock += shard_reads();
    return result;
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
