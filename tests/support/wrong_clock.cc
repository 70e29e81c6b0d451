// For LD_PRELOAD: the wall clock is ahead by $WRONG_CLOCK_MS. Other clocks stay as they are.
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <ctime>

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): glibc's are reserved
extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
    constexpr std::int64_t ns_per_ms = 1'000'000;
    constexpr std::int64_t ns_per_second = 1'000'000'000;
    const auto result = static_cast<int>(syscall(SYS_clock_gettime, clock, time));
    const char* const error_ms = clock == CLOCK_REALTIME ? std::getenv("WRONG_CLOCK_MS") : nullptr;
    if (result != 0 || error_ms == nullptr) return result;
    const std::int64_t ns = time->tv_sec * ns_per_second + time->tv_nsec +
                            std::strtoll(error_ms, nullptr, 10) * ns_per_ms;
    *time = {.tv_sec = ns / ns_per_second, .tv_nsec = ns % ns_per_second};
    return 0;
}
