#include "tests/daemon/storage/bdb/hooks/system_faults.h"

#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdarg>
#include <cstdio>
#include <filesystem>
#include <map>
#include <mutex>
#include <utility>

namespace dynamo {
namespace {

std::mutex& lock() {
    static std::mutex instance;
    return instance;
}

Fault& fault() {
    static Fault instance;
    return instance;
}

/// Whether the call fails; what the fault calls itself does not come here again.
bool fails(std::string_view call, int descriptor) {
    static thread_local bool is_asked = false;
    if (std::exchange(is_asked, true)) return false;
    Fault present;
    {
        const std::lock_guard hold(lock());
        present = fault();
    }
    const int before = errno;
    const int number = present ? present(call, descriptor) : 0;
    is_asked = false;
    errno = number == 0 ? before : number;
    return number != 0;
}

/// The numbers of the blocks, by the descriptors of their BadBlock.
std::map<int, off_t>& bad_blocks() {
    static std::map<int, off_t> instance;
    return instance;
}

constexpr off_t block_bytes = 4096;

/// A negative `offset` is the file's position.
bool meets_bad_block(int descriptor, off_t offset, std::size_t size) {
    const std::lock_guard hold(lock());
    for (const auto& [file, block] : bad_blocks()) {
        struct stat bad{};
        struct stat read{};
        if (::fstat(file, &bad) != 0 || ::fstat(descriptor, &read) != 0 ||
            bad.st_dev != read.st_dev || bad.st_ino != read.st_ino)
            continue;
        const off_t first = offset < 0 ? ::lseek(descriptor, 0, SEEK_CUR) : offset;
        const off_t end = std::min(read.st_size, first + static_cast<off_t>(size));
        if (first >= end || first / block_bytes > block || end <= block * block_bytes) continue;
        errno = EIO;
        return true;
    }
    return false;
}

template <typename Function>
Function real(const char* name) {
    return reinterpret_cast<Function>(::dlsym(RTLD_NEXT, name));
}

}  // namespace

SystemFaults::SystemFaults(Fault given) {
    const std::lock_guard hold(lock());
    fault() = std::move(given);
}

SystemFaults::~SystemFaults() {
    const std::lock_guard hold(lock());
    fault() = nullptr;
}

BadBlock::BadBlock(const std::filesystem::path& path, std::uint64_t offset)
    : descriptor_(::open(path.c_str(), O_RDONLY | O_CLOEXEC)) {
    if (descriptor_ < 0) std::abort();
    const std::lock_guard hold(lock());
    bad_blocks()[descriptor_] = static_cast<off_t>(offset) / block_bytes;
}

BadBlock::~BadBlock() {
    const std::lock_guard hold(lock());
    bad_blocks().erase(descriptor_);
    (void)::close(descriptor_);
}

std::string name_of(int descriptor) {
    std::array<char, 4096> path{};
    const std::string link = "/proc/self/fd/" + std::to_string(descriptor);
    const ssize_t length = ::readlink(link.c_str(), path.data(), path.size());
    if (length <= 0) return "";
    return std::filesystem::path(std::string(path.data(), static_cast<std::size_t>(length)))
        .filename();
}

}  // namespace dynamo

extern "C" {

// With _FORTIFY_SOURCE the C library has inline functions of these names.
ssize_t faulty_pread(int descriptor, void* bytes, size_t size, off_t offset) asm("pread");
ssize_t faulty_read(int descriptor, void* bytes, size_t size) asm("read");
int faulty_open(const char* path, int flags, ...) asm("open");

int faulty_open(const char* path, int flags, ...) {
    static const auto call = dynamo::real<int (*)(const char*, int, ...)>("open");
    va_list arguments;
    va_start(arguments, flags);
    const int mode = (flags & O_CREAT) != 0 ? va_arg(arguments, int) : 0;
    va_end(arguments);
    return dynamo::fails("open", -1) ? -1 : call(path, flags, mode);
}

int stat(const char* path, struct stat* status) noexcept {
    static const auto call = dynamo::real<int (*)(const char*, struct stat*)>("stat");
    return dynamo::fails("stat", -1) ? -1 : call(path, status);
}

int rename(const char* before, const char* after) noexcept {
    static const auto call = dynamo::real<int (*)(const char*, const char*)>("rename");
    return dynamo::fails("rename", -1) ? -1 : call(before, after);
}

int unlink(const char* path) noexcept {
    static const auto call = dynamo::real<int (*)(const char*)>("unlink");
    return dynamo::fails("unlink", -1) ? -1 : call(path);
}

int ftruncate(int descriptor, off_t length) noexcept {
    static const auto call = dynamo::real<int (*)(int, off_t)>("ftruncate");
    return dynamo::fails("ftruncate", descriptor) ? -1 : call(descriptor, length);
}

ssize_t faulty_pread(int descriptor, void* bytes, size_t size, off_t offset) {
    static const auto call = dynamo::real<ssize_t (*)(int, void*, size_t, off_t)>("pread");
    if (dynamo::meets_bad_block(descriptor, offset, size)) return -1;
    return dynamo::fails("pread", descriptor) ? -1 : call(descriptor, bytes, size, offset);
}

ssize_t faulty_read(int descriptor, void* bytes, size_t size) {
    static const auto call = dynamo::real<ssize_t (*)(int, void*, size_t)>("read");
    if (dynamo::meets_bad_block(descriptor, -1, size)) return -1;
    return dynamo::fails("read", descriptor) ? -1 : call(descriptor, bytes, size);
}

ssize_t pwrite(int descriptor, const void* bytes, size_t size, off_t offset) {
    static const auto call = dynamo::real<decltype(&pwrite)>("pwrite");
    return dynamo::fails("pwrite", descriptor) ? -1 : call(descriptor, bytes, size, offset);
}

ssize_t write(int descriptor, const void* bytes, size_t size) {
    static const auto call = dynamo::real<decltype(&write)>("write");
    return dynamo::fails("write", descriptor) ? -1 : call(descriptor, bytes, size);
}

int fdatasync(int descriptor) {
    static const auto call = dynamo::real<decltype(&fdatasync)>("fdatasync");
    return dynamo::fails("fdatasync", descriptor) ? -1 : call(descriptor);
}

int syncfs(int descriptor) noexcept {
    static const auto call = dynamo::real<int (*)(int)>("syncfs");
    return dynamo::fails("syncfs", descriptor) ? -1 : call(descriptor);
}

int sync_file_range(int descriptor, off_t offset, off_t size, unsigned flags) {
    static const auto call = dynamo::real<decltype(&sync_file_range)>("sync_file_range");
    return dynamo::fails("sync_file_range", descriptor) ? -1
                                                        : call(descriptor, offset, size, flags);
}

dirent* readdir(DIR* directory) {
    static const auto call = dynamo::real<decltype(&readdir)>("readdir");
    return dynamo::fails("readdir", -1) ? nullptr : call(directory);
}
}
