// Ends long tasks early: after Ctrl-C, SIGTERM or SIGHUP, or when standard output cannot be
// written.
//
// The first signal is only recorded, so that the task can end in order. A signal a second or more
// later has its usual effect. run_tool() then ends the process by the signal itself, so that a
// shell loop around the tool ends too.
//
// Threads: one owner; the process has one such state
#pragma once

#include <chrono>
#include <csignal>
#include <cstdint>

namespace dynamo::cli {

/// The meaning of a signal for the task.
enum class Interrupt : std::uint8_t {
    breaks_off,  ///< the task is incomplete
    is_its_end,  ///< the task has no other end: kill -INT returns its exit code, Ctrl-C still ends
                 ///< a shell loop
};

/// Notes which signals the caller ignores and blocks. Call it first.
void note_inherited_signals();
[[nodiscard]] bool is_ignored_by_caller(int signal);
/// Gives this process the signals of the caller again, as a command expects them.
void restore_inherited_signals();

/// Lets Ctrl-C, SIGTERM and SIGHUP end the tool also as process 1 of a container, for which the
/// kernel drops signals without a handler.
void obey_signals_as_init();
/// Ends the process by this signal; process 1 exits with 128 + `signal`.
[[noreturn]] void die_by(int signal);

/// Records Ctrl-C, SIGTERM and SIGHUP from now on.
void catch_interrupt(Interrupt what_it_means = Interrupt::breaks_off);
/// Whether to stop: a signal has arrived, or the output is lost.
[[nodiscard]] bool interrupted();
/// Sleeps until `end` or until interrupted(). Returns true if `end` was reached.
bool sleep_until(std::chrono::steady_clock::time_point end);

/// While this object exists, Ctrl-C, SIGTERM and SIGHUP wait. It is for short steps that cannot
/// block, in tools that may not have called catch_interrupt().
class DeferredInterrupt {
  public:
    DeferredInterrupt();
    DeferredInterrupt(const DeferredInterrupt&) = delete;
    DeferredInterrupt& operator=(const DeferredInterrupt&) = delete;
    ~DeferredInterrupt();

  private:
    sigset_t blocked_before_{};
};

/// Records that standard output could not be written, with the errno.
void note_lost_output(int reason);
/// Returns this errno, or 0.
[[nodiscard]] int lost_output();
/// Records that an item could not be printed, so that the tool does not exit with 0.
void note_omitted_item();
[[nodiscard]] bool has_omitted_items();

/// Ends the process by the recorded signal, if there is one and the task requires it. Clean up
/// before the call.
void end_by_signal();

}  // namespace dynamo::cli
