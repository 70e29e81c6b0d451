// Holds up the loops of a daemon in pwrite(), while one of these files is in the directory that
// STALLING_DISK names:
//
//     hang        they sleep
//     spin        they use the processor
//     work        they append a byte to that file every 10 ms
//     hang-fsync  fsync() sleeps, on any thread
//
// Threads: any
#include <dlfcn.h>
#include <pthread.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <fstream>
#include <string>
#include <string_view>

namespace {

constexpr useconds_t pause_us = 10'000;

std::string path_of(const char* name) {
    const char* const directory = std::getenv("STALLING_DISK");
    return directory == nullptr ? "" : std::string(directory) + "/" + name;
}

bool exists(const char* name) { return ::access(path_of(name).c_str(), F_OK) == 0; }

bool is_loop() {
    std::array<char, 16> name{};
    (void)::pthread_getname_np(::pthread_self(), name.data(), name.size());
    return ::gettid() == ::getpid() || std::string_view(name.data()).starts_with("loop-");
}

}  // namespace

// The C library's names for the parameters are reserved.
// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)
extern "C" ssize_t pwrite(int descriptor, const void* bytes, size_t size, off_t offset) {
    while (is_loop() && (exists("hang") || exists("spin") || exists("work"))) {
        // With `in` the file is not created again after the test has removed it.
        std::fstream(path_of("work"), std::ios::in | std::ios::out | std::ios::ate) << '.';
        if (!exists("spin")) ::usleep(pause_us);
    }
    static const auto real = reinterpret_cast<decltype(&pwrite)>(::dlsym(RTLD_NEXT, "pwrite"));
    return real(descriptor, bytes, size, offset);
}

extern "C" int fsync(int descriptor) {
    while (exists("hang-fsync")) ::usleep(pause_us);
    static const auto real = reinterpret_cast<decltype(&fsync)>(::dlsym(RTLD_NEXT, "fsync"));
    return real(descriptor);
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
