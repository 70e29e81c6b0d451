#include "daemon/shell/process/process.h"

#include <fmt/format.h>
#include <signal.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <limits>

#include "daemon/shell/process/control_group.h"
#include "libdynamo/base/check.h"

namespace dynamo {

Now now_of_system() {
    const auto instant =
        std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch());
    const auto wall = std::chrono::duration_cast<std::chrono::milliseconds>(
        std::chrono::system_clock::now().time_since_epoch());
    return {Instant(instant), wall.count()};
}

Bytes system_random(std::size_t count) {
    Bytes bytes(count, '\0');
    // Requests of up to 256 bytes are always complete, and signals cannot interrupt them.
    DYN_CHECK(count <= 256);
    DYN_CHECK(getrandom(bytes.data(), count, 0) == static_cast<ssize_t>(count));
    return bytes;
}

std::uint64_t machine_memory() {
    const auto pages = static_cast<std::uint64_t>(sysconf(_SC_PHYS_PAGES));
    const auto all = pages * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
    std::ifstream groups("/proc/self/cgroup");
    return std::min(all, memory_limit(groups, "/sys/fs/cgroup"));
}

std::uint64_t resident_bytes() {
    std::ifstream file("/proc/self/statm");
    std::uint64_t pages = 0;
    std::uint64_t resident = 0;
    file >> pages >> resident;
    return resident * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
}

std::optional<Duration> thread_runnable_time() {
    std::ifstream file("/proc/thread-self/schedstat");
    std::int64_t running_ns = 0;
    std::int64_t waiting_ns = 0;
    if (!(file >> running_ns >> waiting_ns)) return std::nullopt;
    return std::chrono::duration_cast<Duration>(std::chrono::nanoseconds(running_ns + waiting_ns));
}

Descriptor take_signals() {
    sigset_t signals;
    sigemptyset(&signals);
    for (const int number : {SIGTERM, SIGINT, SIGHUP}) sigaddset(&signals, number);
    sigprocmask(SIG_BLOCK, &signals, nullptr);
    // If the log's reader has ended, the store must not end too.
    (void)signal(SIGPIPE, SIG_IGN);
    return Descriptor(signalfd(-1, &signals, SFD_NONBLOCK | SFD_CLOEXEC));
}

void execute_again(const std::vector<std::string>& arguments) {
    std::vector<std::string> words{program_invocation_name};
    words.insert(words.end(), arguments.begin(), arguments.end());
    std::vector<char*> argv;
    for (std::string& word : words) argv.push_back(word.data());
    argv.push_back(nullptr);
    // By its own path, the process keeps its name.
    std::error_code failed;
    ::execv(std::filesystem::read_symlink("/proc/self/exe", failed).c_str(), argv.data());
}

void raise_descriptor_limit() {
    rlimit limit{};
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
    limit.rlim_cur = limit.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &limit);
}

int descriptor_limit() {
    constexpr auto most = std::numeric_limits<int>::max();
    rlimit limit{};
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return most;
    return static_cast<int>(std::min(limit.rlim_cur, static_cast<rlim_t>(most)));
}

int open_descriptors() {
    std::error_code error;
    int count = 0;
    for (std::filesystem::directory_iterator entry("/proc/self/fd", error), end;
         !error && entry != end; entry.increment(error))
        ++count;
    // One of them is the descriptor that this function has opened.
    return std::max(0, count - 1);
}

std::string how_to_raise_descriptor_limit(int needed) {
    return fmt::format(
        "raise it to {} (ulimit -n in the shell that starts the daemon, LimitNOFILE= in its "
        "systemd unit)",
        needed);
}

namespace {

void notify(std::string_view state) {
    const char* path = std::getenv("NOTIFY_SOCKET");
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    if (path == nullptr || std::strlen(path) >= sizeof address.sun_path) return;
    std::strcpy(address.sun_path, path);
    // A leading @ means an abstract socket, whose name begins with a zero byte.
    if (address.sun_path[0] == '@') address.sun_path[0] = '\0';
    const Descriptor socket(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + std::strlen(path));
    (void)sendto(socket.get(), state.data(), state.size(), MSG_NOSIGNAL,
                 reinterpret_cast<const sockaddr*>(&address), size);
}

}  // namespace

void notify_starting() { notify("EXTEND_TIMEOUT_USEC=3600000000"); }
void notify_ready() { notify("READY=1"); }
void notify_restarting() { notify("RELOADING=1"); }
void notify_stopping() { notify("STOPPING=1"); }
void notify_busy() { notify("EXTEND_TIMEOUT_USEC=120000000"); }

Duration systemd_watchdog_timeout() {
    const char* timeout = std::getenv("WATCHDOG_USEC");
    const char* process = std::getenv("WATCHDOG_PID");
    if (timeout == nullptr || (process != nullptr && process != std::to_string(getpid())))
        return Duration(0);
    return Duration(std::strtoll(timeout, nullptr, 10));
}

void notify_alive() {
    if (systemd_watchdog_timeout() > Duration(0)) notify("WATCHDOG=1");
}

}  // namespace dynamo
