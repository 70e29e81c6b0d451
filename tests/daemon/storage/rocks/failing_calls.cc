#include "tests/daemon/storage/rocks/failing_calls.h"

#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <mutex>
#include <utility>

namespace dynamo {
namespace {

struct Faults {
    std::mutex lock;  // guards what follows
    std::string directory;
    std::function<int(const FileCall&)> error_for;
};

/// It is never destroyed: other threads may make calls during the exit.
Faults& faults() {
    static auto* const instance = new Faults;  // NOLINT(*-owning-memory,*-non-const-global-*)
    return *instance;
}

/// Returns what the test has decided, and sets errno if that is an error.
int decide(const FileCall& call) {
    thread_local bool is_deciding = false;
    if (std::exchange(is_deciding, true)) return 0;
    const int before = errno;
    const std::lock_guard hold(faults().lock);
    const bool is_inside = call.path.native().starts_with(faults().directory);
    const int number = faults().error_for && is_inside ? faults().error_for(call) : 0;
    is_deciding = false;
    errno = number > 0 ? number : before;
    return number;
}

std::filesystem::path path_of_descriptor(int descriptor) {
    std::error_code unknown;
    return std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(descriptor), unknown);
}

bool fails(std::string_view name, const std::filesystem::path& path) {
    return decide({name, path}) != 0;
}

template <typename Value, typename... Arguments>
Value call_real(const char* name, Arguments... arguments) {
    return reinterpret_cast<Value (*)(Arguments...)>(::dlsym(RTLD_NEXT, name))(arguments...);
}

}  // namespace

FailingCalls::FailingCalls(const std::filesystem::path& directory,
                           std::function<int(const FileCall&)> error_for) {
    const std::lock_guard hold(faults().lock);
    faults().directory = directory;
    faults().error_for = std::move(error_for);
}

FailingCalls::~FailingCalls() {
    const std::lock_guard hold(faults().lock);
    faults().error_for = nullptr;
}

// The names are set apart, because the headers of the C library define some of these inline.
int failing_open(const char* path, int flags, mode_t mode) asm("open");
int failing_checked_open(const char* path, int flags) asm("__open_2");
ssize_t failing_pread(int descriptor, char* bytes, size_t size, off_t offset) asm("pread");
ssize_t failing_write(int descriptor, const char* bytes, size_t size) asm("write");
ssize_t failing_pwrite(int descriptor, const char* bytes, size_t size, off_t offset) asm("pwrite");
int failing_fsync(int descriptor) asm("fsync");
int failing_fdatasync(int descriptor) asm("fdatasync");
int quick_syncfs(int descriptor) asm("syncfs");
int failing_ftruncate(int descriptor, off_t size) asm("ftruncate");
int failing_rename(const char* from, const char* to) asm("rename");
int failing_unlink(const char* path) asm("unlink");
int failing_stat(const char* path, struct stat* status) asm("stat");
int failing_access(const char* path, int mode) asm("access");
DIR* failing_opendir(const char* path) asm("opendir");

int failing_open(const char* path, int flags, mode_t mode) {
    if (fails((flags & O_CREAT) != 0 ? "create" : "open", path)) return -1;
    return ::openat(AT_FDCWD, path, flags, mode);
}

int failing_checked_open(const char* path, int flags) { return failing_open(path, flags, 0); }

ssize_t failing_pread(int descriptor, char* bytes, size_t size, off_t offset) {
    const int number =
        decide({"read", path_of_descriptor(descriptor), static_cast<std::uint64_t>(offset), size});
    if (number > 0) return -1;
    const auto count = call_real<ssize_t>("pread", descriptor, bytes, size, offset);
    if (number == wrong_byte && count > 0) bytes[count / 2] ^= 1;
    return count;
}

ssize_t failing_write(int descriptor, const char* bytes, size_t size) {
    if (fails("write", path_of_descriptor(descriptor))) return -1;
    return call_real<ssize_t>("write", descriptor, bytes, size);
}

ssize_t failing_pwrite(int descriptor, const char* bytes, size_t size, off_t offset) {
    if (fails("write", path_of_descriptor(descriptor))) return -1;
    return call_real<ssize_t>("pwrite", descriptor, bytes, size, offset);
}

int failing_fsync(int descriptor) { return fails("sync", path_of_descriptor(descriptor)) ? -1 : 0; }

/// Through a descriptor that only reads, a start asks whether the disk has lost earlier writes.
int failing_fdatasync(int descriptor) {
    return (::fcntl(descriptor, F_GETFL) & O_ACCMODE) == O_RDONLY ? 0 : failing_fsync(descriptor);
}

int quick_syncfs(int /*descriptor*/) { return 0; }

int failing_ftruncate(int descriptor, off_t size) {
    if (fails("truncate", path_of_descriptor(descriptor))) return -1;
    return call_real<int>("ftruncate", descriptor, size);
}

int failing_rename(const char* from, const char* to) {
    return fails("rename", to) ? -1 : call_real<int>("rename", from, to);
}

int failing_unlink(const char* path) {
    return fails("unlink", path) ? -1 : call_real<int>("unlink", path);
}

int failing_stat(const char* path, struct stat* status) {
    return fails("stat", path) ? -1 : ::fstatat(AT_FDCWD, path, status, 0);
}

int failing_access(const char* path, int mode) {
    return fails("stat", path) ? -1 : call_real<int>("access", path, mode);
}

DIR* failing_opendir(const char* path) {
    return fails("list", path) ? nullptr : call_real<DIR*>("opendir", path);
}

}  // namespace dynamo
