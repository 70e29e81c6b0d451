#include "cli/lock/guard.h"

#include <dirent.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <set>

#include "cli/common/output.h"
#include "cli/lock/cluster_lock.h"

namespace dynamo::cli {
namespace {

constexpr int not_found = 127;
constexpr int not_runnable = 126;

/// Returns the parent of a process; 0 if there is no such process.
pid_t parent_of(const std::filesystem::path& process) {
    // PID (NAME) STATE PARENT ...; the name can contain anything, so search its last parenthesis.
    std::ifstream file(process / "stat", std::ios::binary);
    const std::string text{std::istreambuf_iterator<char>(file), {}};
    const auto name_end = text.rfind(')');
    return name_end == std::string::npos || name_end + 4 >= text.size()
               ? 0
               : std::atoi(text.c_str() + name_end + 4);
}

std::vector<pid_t> own_children() {
    std::vector<pid_t> children;
    std::error_code error;
    std::filesystem::directory_iterator at("/proc", error);
    for (; !error && at != std::filesystem::directory_iterator(); at.increment(error)) {
        const int process = std::atoi(at->path().filename().c_str());
        if (process > 0 && parent_of(at->path()) == ::getpid()) {
            children.push_back(process);
        }
    }
    return children;
}

class Guard {
  public:
    Guard(int socket, const GuardedCommand& command) : socket_(socket), command_(command) {}
    [[noreturn]] void run();

  private:
    void hear();
    void start(std::uint64_t token);
    [[noreturn]] void become(std::uint64_t token) const;
    void reap();
    void end_children(int signal);
    [[nodiscard]] int patience() const;

    int socket_;
    const GuardedCommand& command_;
    int deaths_ = -1;  ///< readable after a child has ended
    sigset_t mask_before_{};
    pid_t child_ = 0;  ///< the command; 0: not started
    CommandEnd end_;
    GuardReport ending_;
    bool has_ended_ = false;  ///< the command
    bool is_alone_ = false;   ///< there are no children
    bool has_got_term_ = false;
    bool ends_all_ = false;
    std::set<pid_t> asked_;  ///< children that got SIGTERM
};

void Guard::run() {
    ::prctl(PR_SET_CHILD_SUBREAPER, 1);
    for (const auto& [signal, action] : command_.signal_actions) {
        std::signal(signal, SIG_IGN);
    }
    sigset_t deaths;
    ::sigemptyset(&deaths);
    ::sigaddset(&deaths, SIGCHLD);
    ::sigprocmask(SIG_BLOCK, &deaths, &mask_before_);
    deaths_ = ::signalfd(-1, &deaths, SFD_CLOEXEC | SFD_NONBLOCK);
    while (!has_ended_ || (ends_all_ && !is_alone_)) {
        std::array<pollfd, 2> ready = {pollfd{socket_, POLLIN, 0}, pollfd{deaths_, POLLIN, 0}};
        ::poll(ready.data(), ready.size(), patience());
        if (ready[0].revents != 0) {
            hear();
        }
        reap();
        const Moment now = moment_now();
        if (child_ != 0 && !has_ended_ && !ends_all_ && now >= end_.ask) {
            ending_.in_time = false;
            ends_all_ = true;
        }
        if (ends_all_) {
            end_children(now >= end_.force ? SIGKILL : SIGTERM);
        }
    }
    ::send(socket_, &ending_, sizeof ending_, MSG_NOSIGNAL);
    ::_exit(0);
}

/// Returns the longest time for poll(). It is short, because a suspended machine continues to wait
/// for the rest of it when it wakes up.
int Guard::patience() const {
    constexpr Moment longest{1000};
    constexpr Moment while_ending{50};
    const Moment left = end_.ask - moment_now();
    return static_cast<int>((child_ == 0 ? longest
                             : ends_all_ ? while_ending
                                         : std::clamp(left, Moment(0), longest))
                                .count());
}

void Guard::hear() {
    Order order;
    const ssize_t size = ::recv(socket_, &order, sizeof order, 0);
    if (size < 0 && errno == EINTR) {
        return;
    }
    if (size != sizeof order) {
        // dyn-lock was killed.
        if (child_ == 0) {
            ::_exit(0);
        }
        socket_ = -1;
        end_.ask = Moment(0);
    } else if (order.signal != 0) {
        if (!has_ended_) {
            has_got_term_ = has_got_term_ || order.signal == SIGTERM;
            ::kill(child_, order.signal);
        }
    } else if (!ends_all_) {
        end_ = order.end;
        if (child_ == 0) {
            start(order.token);
        }
    }
}

void Guard::start(std::uint64_t token) {
    const pid_t self = ::getpid();
    child_ = ::fork();
    if (child_ == 0) {
        // The command must not outlive a guard that was killed.
        ::prctl(PR_SET_PDEATHSIG, SIGKILL);
        if (::getppid() != self) {
            ::_exit(not_runnable);
        }
        become(token);
    }
    if (child_ < 0) {
        write_error(fmt::format("dyn-lock: cannot start a process: {}\n", strerror(errno)));
        ending_.exit = not_runnable;
        has_ended_ = true;
    }
    // The command stays in the foreground of the terminal. Ctrl-Z must not stop the guard.
    ::setpgid(0, 0);
}

void Guard::become(std::uint64_t token) const {
    for (const auto& [signal, action] : command_.signal_actions) {
        ::sigaction(signal, &action, nullptr);
    }
    ::sigprocmask(SIG_SETMASK, &mask_before_, nullptr);
    ::setenv("DYN_LOCK_NAME", command_.lock.c_str(), 1);
    ::setenv("DYN_LOCK_TOKEN", std::to_string(token).c_str(), 1);
    std::vector<std::string> words = command_.words;
    std::vector<char*> pointers;
    for (std::string& word : words) {
        pointers.push_back(word.data());
    }
    pointers.push_back(nullptr);
    ::execvp(pointers.front(), pointers.data());
    const int why = errno;
    write_error(
        fmt::format("dyn-lock: cannot run {}: {}\n", printable(words.front()), strerror(why)));
    ::_exit(why == ENOENT ? not_found : not_runnable);
}

void Guard::reap() {
    signalfd_siginfo ignored;
    while (::read(deaths_, &ignored, sizeof ignored) > 0) {
    }
    int status = 0;
    pid_t ended = 0;
    while ((ended = ::waitpid(-1, &status, WNOHANG)) > 0) {
        asked_.erase(ended);
        if (ended != child_) {
            continue;
        }
        has_ended_ = true;
        ending_.signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
        ending_.exit = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
        // A shell that was ended leaves the programs that it was running. After a usual end, what
        // is left was meant to stay.
        ends_all_ = ends_all_ || has_got_term_ || WIFSIGNALED(status);
    }
    is_alone_ = ended < 0;
}

void Guard::end_children(int signal) {
    for (const pid_t child : own_children()) {
        if (signal == SIGKILL) {
            ::kill(child, SIGKILL);
        } else if (asked_.insert(child).second) {
            ::kill(child, SIGTERM);
            ::kill(child, SIGCONT);
        }
    }
}

}  // namespace

void guard(int socket, const GuardedCommand& command) { Guard(socket, command).run(); }

}  // namespace dynamo::cli
