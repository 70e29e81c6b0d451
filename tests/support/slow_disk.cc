// A disk that takes its time, and whose power can fail. It is loaded before the C library, and
// looks for these files in the directory of each file that is used, and in those above it:
//
//     sync-delay     a number: each sync takes so many milliseconds longer
//     table-delay    the same for each sync of a table of RocksDB
//     write-delay    the same for each pwrite(), and each write() to a log of RocksDB
//     undo-journal   gets a line for each write and sync; slow_disk.py undoes what no sync covers
//     read-delay     a number: each read of a shard's file takes so many milliseconds longer
//     read-errors    a number N: every Nth read of a shard's file fails with EIO
//
// write-delay and undo-journal need SLOW_DISK_WRITES in the environment, the last two
// SLOW_DISK_READS.
//
// Threads: any
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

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

/// A sync covers the writes before its beginning. `covered`: a path, or "*" for all.
int slow_sync(const char* function, int descriptor, const std::string& covered) {
    const fs::path path = path_of(descriptor);
    const auto journal = control_file(path, "undo-journal");
    std::uintmax_t before = 0;
    if (journal) {
        const std::scoped_lock hold(journal_lock());
        before = fs::file_size(*journal);
    }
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

/// Waits for the disk. Returns false and sets errno if the read fails.
bool begin_read(int descriptor) {
    static const bool follows_reads = std::getenv("SLOW_DISK_READS") != nullptr;
    if (!follows_reads) return true;
    const fs::path directory = path_of(descriptor).parent_path();
    if (!directory.filename().string().starts_with("shard-")) return true;
    const long number = ++shard_reads();
    delay(directory, "read-delay");
    long period = 0;
    if (const auto file = control_file(directory, "read-errors")) std::ifstream(*file) >> period;
    if (period == 0 || number % period != 0) return true;
    errno = EIO;
    return false;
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
        return real(descriptor, bytes, size);
    const ssize_t written = pwrite(descriptor, bytes, size, ::lseek(descriptor, 0, SEEK_CUR));
    if (written > 0) ::lseek(descriptor, written, SEEK_CUR);
    return written;
}

extern "C" ssize_t pwrite(int descriptor, const void* bytes, size_t size, off_t offset) {
    static const auto real = reinterpret_cast<decltype(&pwrite)>(::dlsym(RTLD_NEXT, "pwrite"));
    // To look for the files would distort benchmarks of syncs.
    static const bool follows_writes = std::getenv("SLOW_DISK_WRITES") != nullptr;
    if (!follows_writes) return real(descriptor, bytes, size, offset);
    const fs::path path = path_of(descriptor);
    delay(path, "write-delay");
    const auto journal = control_file(path, "undo-journal");
    if (!journal) return real(descriptor, bytes, size, offset);
    const std::scoped_lock hold(journal_lock());
    struct stat status{};
    ::fstat(descriptor, &status);
    append(*journal, "write " + std::to_string(offset) + " " + std::to_string(status.st_size) +
                         " " + hex_at(path, offset, size) + " " + path.string() + "\n");
    return real(descriptor, bytes, size, offset);
}

extern "C" ssize_t read(int descriptor, void* bytes, size_t size) {
    static const auto real = reinterpret_cast<decltype(&read)>(::dlsym(RTLD_NEXT, "read"));
    return begin_read(descriptor) ? real(descriptor, bytes, size) : -1;
}

extern "C" ssize_t pread(int descriptor, void* bytes, size_t size, off_t offset) {
    static const auto real = reinterpret_cast<decltype(&pread)>(::dlsym(RTLD_NEXT, "pread"));
    return begin_read(descriptor) ? real(descriptor, bytes, size, offset) : -1;
}

extern "C" ssize_t pread64(int descriptor, void* bytes, size_t size, off64_t offset) {
    return pread(descriptor, bytes, size, offset);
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
