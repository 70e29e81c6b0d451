#include "tests/daemon/storage/bdb/hooks/system_faults.h"

#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/types.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <filesystem>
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

ssize_t faulty_pread(int descriptor, void* bytes, size_t size, off_t offset) {
    static const auto call = dynamo::real<ssize_t (*)(int, void*, size_t, off_t)>("pread");
    return dynamo::fails("pread", descriptor) ? -1 : call(descriptor, bytes, size, offset);
}

ssize_t faulty_read(int descriptor, void* bytes, size_t size) {
    static const auto call = dynamo::real<ssize_t (*)(int, void*, size_t)>("read");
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
