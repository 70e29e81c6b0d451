#include "cli/common/io/guard.h"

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
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <ctime>

#include "cli/common/io/descendants.h"
#include "cli/common/io/exit.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/output.h"

namespace dynamo::cli {
namespace {

using exits::not_found;
using exits::not_runnable;

class Guard {
  public:
    Guard(int socket, const GuardedCommand& command) : socket_(socket), command_(command) {}
    [[noreturn]] void run();

  private:
    void hear();
    void start(std::uint64_t token);
    [[noreturn]] void become(std::uint64_t token) const;
    void reap();
    void close_others() const;
    [[nodiscard]] int patience() const;

    int socket_;
    const GuardedCommand& command_;
    int deaths_ = -1;  ///< readable after a child has ended
    Descendants descendants_;
    pid_t tool_group_ = ::getpgrp();
    pid_t child_ = 0;  ///< the command; 0: not started
    CommandEnd end_;
    GuardReport ending_;
    bool has_ended_ = false;  ///< the command
    bool is_alone_ = false;   ///< there are no children
    bool has_got_term_ = false;
    bool ends_all_ = false;
};

void Guard::run() {
    // So that pkill and killall of the tool leave it.
    ::prctl(PR_SET_NAME, "dyn-guard");
    for (const int signal : {SIGINT, SIGQUIT, SIGTERM, SIGHUP, SIGTSTP, SIGTTOU, SIGPIPE}) {
        std::signal(signal, SIG_IGN);
    }
    sigset_t deaths;
    ::sigemptyset(&deaths);
    ::sigaddset(&deaths, SIGCHLD);
    ::sigprocmask(SIG_BLOCK, &deaths, nullptr);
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
        if (ends_all_ && !is_alone_) {
            if (end_.force == Moment::max()) {
                end_.force = now + time_to_end;
            }
            now >= end_.force ? descendants_.kill() : descendants_.terminate();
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
        // The tool was killed, or has given the command up.
        if (child_ == 0) {
            ::_exit(0);
        }
        socket_ = -1;
        end_.ask = Moment(0);
    } else if (order.from_terminal) {
        descendants_.signal_other_groups(order.signal, tool_group_);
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
        restore_inherited_signals();
        ::prctl(PR_SET_PDEATHSIG, SIGTERM);
        if (::getppid() != self) {
            ::_exit(not_runnable);
        }
        become(token);
    }
    if (child_ < 0) {
        write_error(fmt::format("{}: cannot start a process: {}\n", program_invocation_short_name,
                                strerror(errno)));
        ending_.exit = not_runnable;
        has_ended_ = true;
    }
    // The command stays in the foreground of the terminal. Ctrl-Z must not stop the guard.
    // A process group of its own is not enough: under cron the command's exit would then orphan the
    // caller's group, and the kernel sends that SIGHUP if any process in it is stopped.
    ::setsid();
    close_others();
}

/// The guard has all descriptors of the tool. A pipe ends only when it has closed them too.
void Guard::close_others() const {
    std::array kept = {STDERR_FILENO, socket_, deaths_};
    std::ranges::sort(kept);
    for (int descriptor = 0; descriptor < kept.back(); ++descriptor) {
        if (!std::ranges::binary_search(kept, descriptor)) {
            ::close(descriptor);
        }
    }
    ::closefrom(kept.back() + 1);
}

void Guard::become(std::uint64_t token) const {
    if (command_.input >= 0) {
        ::dup2(command_.input, STDIN_FILENO);
    }
    if (command_.output >= 0) {
        ::dup2(command_.output, STDOUT_FILENO);
    }
    if (!command_.lock.empty()) {
        const char* const outer = std::getenv("DYN_LOCKS");
        const std::string held = outer != nullptr && *outer != '\0' ? outer : " ";
        ::setenv("DYN_LOCKS", (held + lock_word(command_.lock, token)).c_str(), 1);
        ::setenv("DYN_LOCK_NAME", command_.lock.c_str(), 1);
        ::setenv("DYN_LOCK_TOKEN", std::to_string(token).c_str(), 1);
    }
    std::vector<std::string> words = command_.words;
    std::vector<char*> pointers;
    for (std::string& word : words) {
        pointers.push_back(word.data());
    }
    pointers.push_back(nullptr);
    ::execvp(pointers.front(), pointers.data());
    const int why = errno;
    write_error(fmt::format("{}: cannot run {}: {}\n", program_invocation_short_name,
                            printable(words.front()), strerror(why)));
    ::_exit(why == ENOENT ? not_found : not_runnable);
}

void Guard::reap() {
    signalfd_siginfo ignored;
    while (::read(deaths_, &ignored, sizeof ignored) > 0) {
    }
    int status = 0;
    pid_t ended = 0;
    while ((ended = ::waitpid(-1, &status, WNOHANG)) > 0) {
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

}  // namespace

std::string lock_word(const std::string& name, std::uint64_t token) {
    std::string word;
    for (const char byte : name) {
        word += std::string_view(" =%").contains(byte) ? fmt::format("%{:02X}", byte)
                                                       : std::string(1, byte);
    }
    return fmt::format("{}={} ", word, token);
}

void guard(int socket, const GuardedCommand& command) { Guard(socket, command).run(); }

}  // namespace dynamo::cli
