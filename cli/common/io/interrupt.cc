#include "cli/common/io/interrupt.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <ctime>

namespace dynamo::cli {
namespace {

// A signal handler can use only global variables.
// NOLINTBEGIN(cppcoreguidelines-avoid-non-const-global-variables)
volatile std::sig_atomic_t seen = 0;  ///< the first signal
volatile std::sig_atomic_t from_terminal = 0;
timespec first_time{};
Interrupt meaning = Interrupt::breaks_off;
int output_error = 0;
bool omitted_item = false;
sigset_t ignored_by_caller{};
sigset_t blocked_by_caller{};
// NOLINTEND(cppcoreguidelines-avoid-non-const-global-variables)

/// Ignores a second signal within a second: timeout(1) and terminals may send one interrupt twice.
void on_interrupt(int signal, siginfo_t* info, void* /*context*/) {
    // A shell starts background jobs so, because Ctrl-C is not meant for them.
    if (info->si_code == SI_KERNEL && is_ignored_by_caller(signal)) {
        return;
    }
    timespec now{};
    ::clock_gettime(CLOCK_MONOTONIC, &now);
    if (seen == 0) {
        first_time = now;
        from_terminal = info->si_code == SI_KERNEL ? 1 : 0;
        seen = signal;
    } else if (now.tv_sec - first_time.tv_sec >= 1) {
        die_by(signal);
    }
}

}  // namespace

void note_inherited_signals() {
    ::sigprocmask(SIG_BLOCK, nullptr, &blocked_by_caller);
    for (int signal = 1; signal < SIGRTMIN; ++signal) {
        struct sigaction action{};
        if (::sigaction(signal, nullptr, &action) == 0 && action.sa_handler == SIG_IGN) {
            ::sigaddset(&ignored_by_caller, signal);
        }
    }
    // Otherwise the kernel would discard the exit status of children.
    ::signal(SIGCHLD, SIG_DFL);
}

bool is_ignored_by_caller(int signal) { return ::sigismember(&ignored_by_caller, signal) == 1; }

void restore_inherited_signals() {
    for (const int signal : {SIGINT, SIGQUIT, SIGTERM, SIGHUP, SIGTSTP, SIGTTOU, SIGPIPE}) {
        ::signal(signal, is_ignored_by_caller(signal) ? SIG_IGN : SIG_DFL);
    }
    ::sigprocmask(SIG_SETMASK, &blocked_by_caller, nullptr);
}

void obey_signals_as_init() {
    for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
        if (::getpid() == 1 && !is_ignored_by_caller(signal)) {
            ::signal(signal, die_by);
        }
    }
}

void die_by(int signal) {
    sigset_t only;
    ::sigemptyset(&only);
    ::sigaddset(&only, signal);
    ::signal(signal, SIG_DFL);
    ::pthread_sigmask(SIG_UNBLOCK, &only, nullptr);
    ::raise(signal);
    ::_exit(128 + signal);
}

void catch_interrupt(Interrupt what_it_means) {
    meaning = what_it_means;
    struct sigaction action{};
    action.sa_sigaction = on_interrupt;
    action.sa_flags = SA_SIGINFO;
    ::sigaction(SIGINT, &action, nullptr);
    ::sigaction(SIGTERM, &action, nullptr);
    // nohup(1) ignores the signal on purpose.
    if (!is_ignored_by_caller(SIGHUP)) {
        ::sigaction(SIGHUP, &action, nullptr);
    }
}

bool interrupted() { return seen != 0 || output_error != 0; }

bool sleep_until(std::chrono::steady_clock::time_point end) {
    using std::chrono::milliseconds;
    while (!interrupted()) {
        const auto left = std::chrono::ceil<milliseconds>(end - std::chrono::steady_clock::now());
        if (left.count() <= 0) {
            return true;
        }
        // Sleep in steps: a signal just before poll() is noticed after the next step.
        ::poll(nullptr, 0, static_cast<int>(std::min(left, milliseconds(200)).count()));
    }
    return false;
}

DeferredInterrupt::DeferredInterrupt() {
    sigset_t signals;
    ::sigemptyset(&signals);
    for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
        ::sigaddset(&signals, signal);
    }
    ::pthread_sigmask(SIG_BLOCK, &signals, &blocked_before_);
}

DeferredInterrupt::~DeferredInterrupt() {
    ::pthread_sigmask(SIG_SETMASK, &blocked_before_, nullptr);
}

void note_lost_output(int reason) { output_error = reason; }

int lost_output() { return output_error; }

void note_omitted_item() { omitted_item = true; }

bool has_omitted_items() { return omitted_item; }

void end_by_signal() {
    const int signal = seen;
    if (signal == 0 || (meaning == Interrupt::is_its_end && from_terminal == 0)) {
        return;
    }
    die_by(signal);
}

}  // namespace dynamo::cli
