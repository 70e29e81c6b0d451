#include "daemon/shell/process/memory.h"

#include <malloc.h>
#include <sys/mman.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <fstream>
#include <sstream>
#include <string>
#include <system_error>

// jemalloc's, in a program that is linked with it.
extern "C" int mallctl(const char* name, void* old_value, std::size_t* old_size, void* new_value,
                       std::size_t new_size) __attribute__((weak));

namespace dynamo {
namespace {

constexpr auto memory_look_interval = std::chrono::seconds(5);
/// Less is not worth the effort: the allocator returns it gradually.
constexpr std::uint64_t least_freed = 32u << 20;

/// Returns the memory that the program has allocated, without the allocator's own.
std::uint64_t bytes_in_use() {
    if (mallctl == nullptr) return ::mallinfo2().uordblks;
    std::uint64_t epoch = 1;  // writing it updates the statistics
    (void)mallctl("epoch", nullptr, nullptr, &epoch, sizeof epoch);
    std::size_t bytes = 0;
    std::size_t size = sizeof bytes;
    return mallctl("stats.allocated", &bytes, &size, nullptr, 0) == 0 ? bytes : 0;
}

/// Tells the kernel to make no new large pages in memory that is mapped now. Existing ones stay
/// until a part of them is given back.
void keep_small_pages() {
    // Each area is a line "7f0c1a000000-7f0c1a400000 rw-p ..." followed by lines about it, see
    // proc(5).
    std::ifstream areas("/proc/self/smaps");
    std::uintptr_t first = 0;
    std::uintptr_t end = 0;
    for (std::string line; std::getline(areas, line);) {
        if (line.starts_with("VmFlags:")) {
            if (line.find(" hg") != std::string::npos)
                // NOLINTNEXTLINE(performance-no-int-to-ptr): the kernel lists addresses as text
                (void)::madvise(reinterpret_cast<void*>(first), end - first, MADV_NOHUGEPAGE);
            continue;
        }
        std::istringstream words(line);
        std::uintptr_t from = 0;
        std::uintptr_t to = 0;
        char dash = ' ';
        if (words >> std::hex >> from >> dash >> to && dash == '-') {
            first = from;
            end = to;
        }
    }
}

}  // namespace

void give_back_memory() {
    if (mallctl == nullptr) {
        (void)::malloc_trim(0);
        return;
    }
    (void)mallctl("thread.tcache.flush", nullptr, nullptr, nullptr, 0);
    keep_small_pages();
    // 4096 means all arenas (MALLCTL_ARENAS_ALL).
    (void)mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);
}

bool MemoryKeeper::give_back() {
    if (helper_.valid() && helper_.wait_for(Duration{0}) == std::future_status::timeout)
        return false;
    try {
        helper_ = std::async(std::launch::async, give_back_memory);
    } catch (const std::system_error&) {
        give_back_memory();  // the process may start no more threads
    }
    return true;
}

void MemoryKeeper::look(Instant now) {
    if (now < next_look_) return;
    next_look_ = now + memory_look_interval;
    const std::uint64_t in_use = bytes_in_use();
    most_in_use_ = std::max(most_in_use_, in_use);
    if (most_in_use_ - in_use < std::max(least_freed, most_in_use_ / 4)) return;
    if (give_back()) most_in_use_ = in_use;
}

}  // namespace dynamo
