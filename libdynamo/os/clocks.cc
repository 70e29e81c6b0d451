#include "libdynamo/os/clocks.h"

#include <array>
#include <ctime>
#include <thread>

namespace dynamo {

Moment moment_now() {
    timespec now{};
    ::clock_gettime(CLOCK_BOOTTIME, &now);
    return std::chrono::duration_cast<Moment>(std::chrono::seconds(now.tv_sec) +
                                              std::chrono::nanoseconds(now.tv_nsec));
}

void sleep_for(Moment time) { std::this_thread::sleep_for(time); }

std::int64_t wall_now_ms() {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
}

std::atomic<std::int64_t>& cluster_offset_ms() {
    static constinit std::atomic<std::int64_t> offset_ms = 0;
    return offset_ms;
}

std::string time_text(std::int64_t wall_ms) {
    constexpr std::int64_t year_10000 = 253'402'300'800'000;
    if (wall_ms < 0 || wall_ms >= year_10000) return std::to_string(wall_ms) + "ms";
    const auto seconds = static_cast<std::time_t>(wall_ms / 1000);
    std::tm parts{};
    ::gmtime_r(&seconds, &parts);
    std::array<char, 32> text{};
    (void)std::strftime(text.data(), text.size(), "%Y-%m-%dT%H:%M:%S.", &parts);
    return text.data() + std::to_string(1000 + wall_ms % 1000).substr(1) + "Z";
}

}  // namespace dynamo
