// Runs the command of a lock, and passes signals on to it.
//
// The command shares the terminal with dyn-lock: Ctrl-C and Ctrl-Z reach both, and dyn-lock waits
// for the command. SIGINT, SIGQUIT, SIGTERM and SIGHUP from other processes are passed on.
//
// Threads: one owner; the process can have one such command
// Errors:  bad_request if there is no such program
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/lock/guard.h"
#include "dynamo/error.h"

namespace dynamo::cli {

/// Returns whether execvp() would find a program.
[[nodiscard]] bool is_program(const std::string& name);

class LockCommand {
  public:
    /// Starts the guard. Call it before anything that starts threads, such as Client::open().
    [[nodiscard]] static Result<LockCommand> prepare(std::vector<std::string> words,
                                                     std::string lock);
    LockCommand(LockCommand&& other) noexcept;
    LockCommand& operator=(LockCommand&&) = delete;
    /// Ends the guard, and the command if it is still running.
    ~LockCommand();

    /// Returns false if interrupted() before the start; from then on the command gets the signals.
    [[nodiscard]] bool start(std::uint64_t token, const CommandEnd& end);
    /// After a renewal, or when the lock is lost.
    void set_end(const CommandEnd& end) const;
    /// Waits for the end of the command, at most until `time`. Returns nothing if it still runs.
    [[nodiscard]] std::optional<GuardReport> wait_until(Moment time);

  private:
    LockCommand(int socket, pid_t guard, SignalActions before)
        : socket_(socket), guard_(guard), before_(std::move(before)) {}

    int socket_;
    pid_t guard_;
    SignalActions before_;
};

/// Ends this process by the signal that has ended the command, if the terminal has sent it to both.
/// A shell loop around dyn-lock ends then too.
void end_like(const GuardReport& ending);

}  // namespace dynamo::cli
