#include "daemon/shell/process/long_step.h"

#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <fstream>
#include <string>

#include "daemon/shell/process/process.h"

namespace dynamo {
namespace {

/// Much shorter than the time that each request to systemd adds.
constexpr auto step_look_interval = std::chrono::seconds(5);
/// Idle threads use less processor time than this between two checks.
constexpr auto least_work = std::chrono::milliseconds(50);

struct Work {
    std::chrono::microseconds processor{0};
    std::int64_t blocks = 0;  ///< read and written
};

Work work_done() {
    rusage usage{};
    (void)::getrusage(RUSAGE_SELF, &usage);
    const auto of = [](const timeval& time) {
        return std::chrono::seconds(time.tv_sec) + std::chrono::microseconds(time.tv_usec);
    };
    return {of(usage.ru_utime) + of(usage.ru_stime), usage.ru_inblock + usage.ru_oublock};
}

/// Returns whether a thread waits for a disk: one long sync would not count as work otherwise.
bool waits_for_disk() {
    const auto threads = names_in("/proc/self/task");
    if (!threads) return false;
    for (const std::string& thread : *threads) {
        std::ifstream file("/proc/self/task/" + thread + "/stat");
        std::string text;
        std::getline(file, text);
        // "PID (NAME) STATE ..."; the name may contain anything.
        if (const auto end = text.rfind(") "); end != std::string::npos && text[end + 2] == 'D')
            return true;
    }
    return false;
}

}  // namespace

LongStep::LongStep(Kind kind, int signals, Log& log)
    : kind_(kind), signals_(signals), log_(log), over_(::eventfd(0, EFD_CLOEXEC)) {
    // Without the eventfd the helper could not be ended, so there is none.
    if (over_.is_open()) helper_ = std::thread([this] { run(); });
}

LongStep::~LongStep() {
    if (!helper_.joinable()) return;
    const std::uint64_t one = 1;
    (void)!::write(over_.get(), &one, sizeof one);
    helper_.join();
}

void LongStep::run() {
    Work before = work_done();
    std::array<pollfd, 2> waits{{{over_.get(), POLLIN, 0}, {signals_, POLLIN, 0}}};
    for (;;) {
        const int ready = ::poll(waits.data(), waits.size(),
                                 std::chrono::milliseconds(step_look_interval).count());
        if (ready < 0 && errno == EINTR) continue;
        if (ready < 0 || waits[0].revents != 0) return;
        if (waits[1].revents != 0) {
            end_if_asked();
            continue;
        }
        const Work now = work_done();
        if (now.processor - before.processor < least_work && now.blocks == before.blocks &&
            !waits_for_disk())
            continue;
        before = now;
        notify_busy();
        notify_alive();
    }
}

void LongStep::end_if_asked() {
    signalfd_siginfo signal{};
    while (::read(signals_, &signal, sizeof signal) == static_cast<ssize_t>(sizeof signal)) {
        const auto number = static_cast<int>(signal.ssi_signo);
        if (number != SIGINT && (number != SIGTERM || kind_ == Kind::stop)) continue;
        log_.write(Severity::info, kind_ == Kind::start
                                       ? "stops before it was ready; the next start starts over"
                                       : "stops at once; the next start recovers from the log");
        // Destructors are skipped, because they would wait for exactly this step.
        ::_exit(0);
    }
}

}  // namespace dynamo
