#include "cli/common/io/command.h"

#include <fmt/format.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <sstream>
#include <utility>

#include "cli/common/io/exit.h"
#include "cli/common/io/interrupt.h"

namespace dynamo::cli {
namespace {

constexpr std::array passed_on = {SIGINT, SIGQUIT, SIGTERM, SIGHUP};

// A signal handler can use only global variables.
// NOLINTBEGIN(cppcoreguidelines-avoid-non-const-global-variables)
volatile std::sig_atomic_t guard_socket = -1;
volatile std::sig_atomic_t terminal_signal = 0;  ///< the last signal that the terminal has sent
// NOLINTEND(cppcoreguidelines-avoid-non-const-global-variables)

void pass_on(int signal, siginfo_t* info, void* /*context*/) {
    const int error = errno;
    Order order{.signal = signal, .token = 0, .end = {}};
    if (info->si_code == SI_KERNEL) {
        terminal_signal = signal;
        // Our whole group has got it. But a terminal that closes tells only the session's leader.
        order.from_terminal = signal != SIGHUP || ::getsid(0) != ::getpid();
    }
    ::send(guard_socket, &order, sizeof order, MSG_NOSIGNAL);
    errno = error;
}

}  // namespace

std::optional<Unrunnable> why_unrunnable(const std::string& name) {
    std::optional<Unrunnable> why = Unrunnable{exits::not_found, "there is no such program"};
    const auto look_at = [&why](const std::string& file) {
        std::error_code unknown;
        const auto status = std::filesystem::status(file, unknown);
        if (std::filesystem::is_directory(status)) {
            why = {exits::not_runnable, "it is a directory"};
        } else if (::access(file.c_str(), X_OK) == 0) {
            why.reset();
        } else if (std::filesystem::exists(status)) {
            why = {exits::not_runnable, "it is not executable; see chmod(1)"};
        }
    };
    if (name.contains('/')) {
        look_at(name);
        return why;
    }
    const char* path = std::getenv("PATH");
    std::istringstream places(path ? path : "/bin:/usr/bin");
    for (std::string place; why && !name.empty() && std::getline(places, place, ':');) {
        look_at((place.empty() ? "." : place) + "/" + name);
    }
    return why;
}

Result<Command> Command::prepare(const GuardedCommand& command) {
    std::array<int, 2> sockets{-1, -1};
    if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets.data()) != 0) {
        return fail(Code::bad_request, fmt::format("cannot make a socket: {}", strerror(errno)));
    }
    const pid_t child = ::fork();
    if (child == 0) {
        ::close(sockets[0]);
        guard(sockets[1], command);
    }
    const int why = errno;
    ::close(sockets[1]);
    if (child < 0) {
        ::close(sockets[0]);
        return fail(Code::bad_request, fmt::format("cannot start a process: {}", strerror(why)));
    }
    return Command(sockets[0], child);
}

Command::Command(Command&& other) noexcept
    : socket_(std::exchange(other.socket_, -1)), guard_(other.guard_) {}

Command::~Command() {
    if (socket_ < 0) {
        return;
    }
    guard_socket = -1;
    ::close(socket_);
    while (::waitpid(guard_, nullptr, 0) < 0 && errno == EINTR) {
    }
}

bool Command::start_locked(std::uint64_t token, const CommandEnd& end) {
    descendants_.emplace();
    end_ = end;
    struct sigaction action{};
    action.sa_sigaction = pass_on;
    action.sa_flags = SA_SIGINFO | SA_RESTART;
    sigset_t signals;
    sigset_t mask;
    ::sigemptyset(&signals);
    for (const int signal : passed_on) {
        ::sigaddset(&signals, signal);
    }
    // A signal in between would be neither recorded nor passed on.
    ::sigprocmask(SIG_BLOCK, &signals, &mask);
    const bool starts = !interrupted();
    if (starts) {
        const Order order{.signal = 0, .token = token, .end = end};
        ::send(socket_, &order, sizeof order, MSG_NOSIGNAL);
        guard_socket = socket_;
        for (const int signal : passed_on) {
            // A caller that ignores a signal, as nohup(1) does, wants the command to ignore it too.
            if (is_ignored_by_caller(signal)) {
                std::signal(signal, SIG_IGN);
            } else {
                ::sigaction(signal, &action, nullptr);
            }
        }
    }
    ::sigprocmask(SIG_SETMASK, &mask, nullptr);
    return starts;
}

void Command::set_end(const CommandEnd& end) {
    end_ = end;
    const Order order{.signal = 0, .token = 0, .end = end};
    ::send(socket_, &order, sizeof order, MSG_NOSIGNAL);
}

bool Command::end_orphans() {
    pid_t ended = 0;
    while ((ended = ::waitpid(-1, nullptr, WNOHANG)) > 0) {
    }
    if (ended == 0 && descendants_ && kills_at_) {
        moment_now() >= std::min(*kills_at_, end_.force) ? descendants_->kill()
                                                         : descendants_->terminate();
    }
    return ended < 0;
}

std::optional<GuardReport> Command::wait_until(Moment time) {
    // A suspended machine continues to wait for the rest of it when it wakes up.
    constexpr Moment longest{1000};
    constexpr Moment while_ending{50};
    for (;;) {
        if (kills_at_ && (!descendants_ || end_orphans())) {
            return GuardReport{.exit = 128 + SIGKILL, .signal = SIGKILL, .in_time = true};
        }
        const Moment left =
            std::clamp(time - moment_now(), Moment(0), kills_at_ ? while_ending : longest);
        pollfd ready{kills_at_ ? -1 : socket_, POLLIN, 0};
        if (::poll(&ready, 1, static_cast<int>(left.count())) > 0) {
            GuardReport ending;
            ssize_t size = 0;
            // A guard that has ended without reading an order resets the connection; what it has
            // sent comes after that error.
            while ((size = ::recv(socket_, &ending, sizeof ending, 0)) < 0 &&
                   (errno == EINTR || errno == ECONNRESET)) {
            }
            if (size == sizeof ending) {
                return ending;
            }
            kills_at_ = moment_now() + time_to_end;
        } else if (moment_now() >= time) {
            return std::nullopt;
        }
    }
}

void end_like(const GuardReport& ending) {
    if (ending.signal != 0 && ending.signal == terminal_signal) {
        die_by(ending.signal);
    }
}

}  // namespace dynamo::cli
