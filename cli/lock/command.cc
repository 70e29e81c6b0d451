#include "cli/lock/command.h"

#include <fmt/format.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <sstream>
#include <utility>

#include "cli/common/interrupt.h"
#include "cli/lock/cluster_lock.h"

namespace dynamo::cli {
namespace {

constexpr std::array passed_on = {SIGINT, SIGQUIT, SIGTERM, SIGHUP};

// A signal handler can use only global variables.
// NOLINTBEGIN(cppcoreguidelines-avoid-non-const-global-variables)
volatile std::sig_atomic_t guard_socket = -1;
volatile std::sig_atomic_t from_terminal = 0;  ///< the last signal that the terminal has sent
// NOLINTEND(cppcoreguidelines-avoid-non-const-global-variables)

void pass_on(int signal, siginfo_t* info, void* /*context*/) {
    if (info->si_code == SI_KERNEL) {
        from_terminal = signal;  // The command has got it too.
        return;
    }
    const int error = errno;
    const Order order{.signal = signal, .token = 0, .end = {}};
    ::send(guard_socket, &order, sizeof order, MSG_NOSIGNAL);
    errno = error;
}

}  // namespace

bool is_program(const std::string& name) {
    const auto can_run = [](const std::string& path) { return ::access(path.c_str(), X_OK) == 0; };
    if (name.find('/') != std::string::npos) {
        return can_run(name);
    }
    const char* path = std::getenv("PATH");
    std::istringstream places(path ? path : "/bin:/usr/bin");
    for (std::string place; std::getline(places, place, ':');) {
        if (can_run((place.empty() ? "." : place) + "/" + name)) {
            return true;
        }
    }
    return false;
}

Result<LockCommand> LockCommand::prepare(std::vector<std::string> words, std::string lock) {
    SignalActions before;
    for (const int signal : {SIGINT, SIGQUIT, SIGTERM, SIGHUP, SIGTSTP}) {
        ::sigaction(signal, nullptr, &before[signal]);
    }
    std::array<int, 2> sockets{-1, -1};
    if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets.data()) != 0) {
        return fail(Code::bad_request, fmt::format("cannot make a socket: {}", strerror(errno)));
    }
    const pid_t child = ::fork();
    if (child == 0) {
        ::close(sockets[0]);
        guard(sockets[1], {std::move(words), std::move(lock), std::move(before)});
    }
    const int why = errno;
    ::close(sockets[1]);
    if (child < 0) {
        ::close(sockets[0]);
        return fail(Code::bad_request, fmt::format("cannot start a process: {}", strerror(why)));
    }
    return LockCommand(sockets[0], child, std::move(before));
}

LockCommand::LockCommand(LockCommand&& other) noexcept
    : socket_(std::exchange(other.socket_, -1)),
      guard_(other.guard_),
      before_(std::move(other.before_)) {}

LockCommand::~LockCommand() {
    if (socket_ < 0) {
        return;
    }
    guard_socket = -1;
    ::close(socket_);
    while (::waitpid(guard_, nullptr, 0) < 0 && errno == EINTR) {
    }
}

bool LockCommand::start(std::uint64_t token, const CommandEnd& end) {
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
            if (before_[signal].sa_handler != SIG_IGN) {
                ::sigaction(signal, &action, nullptr);
            }
        }
    }
    ::sigprocmask(SIG_SETMASK, &mask, nullptr);
    return starts;
}

void LockCommand::set_end(const CommandEnd& end) const {
    const Order order{.signal = 0, .token = 0, .end = end};
    ::send(socket_, &order, sizeof order, MSG_NOSIGNAL);
}

std::optional<GuardReport> LockCommand::wait_until(Moment time) {
    // A suspended machine continues to wait for the rest of it when it wakes up.
    constexpr Moment longest{1000};
    for (;;) {
        const Moment left = std::clamp(time - moment_now(), Moment(0), longest);
        pollfd ready{socket_, POLLIN, 0};
        if (::poll(&ready, 1, static_cast<int>(left.count())) > 0) {
            GuardReport ending;
            ssize_t size = 0;
            do {
                size = ::recv(socket_, &ending, sizeof ending, 0);
                // A guard that has ended without reading an order resets the connection; what it
                // has sent comes after that error.
            } while (size < 0 && (errno == EINTR || errno == ECONNRESET));
            if (size == sizeof ending) {
                return ending;
            }
            // The guard was killed, and the command with it.
            return GuardReport{.exit = 128 + SIGKILL, .signal = SIGKILL, .in_time = true};
        }
        if (moment_now() >= time) {
            return std::nullopt;
        }
    }
}

void end_like(const GuardReport& ending) {
    if (ending.signal != 0 && ending.signal == from_terminal) {
        std::signal(ending.signal, SIG_DFL);
        std::raise(ending.signal);
    }
}

}  // namespace dynamo::cli
