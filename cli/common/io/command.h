// Runs a user's command, for every tool, below a guard (guard.h).
//
// The command shares the terminal with the tool: Ctrl-C and Ctrl-Z reach both. It inherits the
// signals that the tool's caller ignores or blocks.
//
// Threads: one owner; one command at a time
// Errors:  bad_request if no process can be started
#pragma once

#include <optional>
#include <string>

#include "cli/common/io/descendants.h"
#include "cli/common/io/guard.h"
#include "dynamo/error.h"

namespace dynamo::cli {

struct Unrunnable {
    int exit = 0;  ///< 126 or 127, as in a shell
    std::string reason;
};
/// Returns why execvp() could not run the program; nothing if it could.
[[nodiscard]] std::optional<Unrunnable> why_unrunnable(const std::string& name);

class Command {
  public:
    /// Starts the guard.
    [[nodiscard]] static Result<Command> prepare(const GuardedCommand& command);
    Command(Command&& other) noexcept;
    Command& operator=(Command&&) = delete;
    /// Ends the command and its processes if it is still running, and waits for that.
    ~Command();

    void start() { set_end(no_end); }
    /// The same for a command under a lock. Returns false if interrupted() before the start. From
    /// then on SIGINT, SIGQUIT, SIGTERM and SIGHUP are passed on, and the tool waits.
    [[nodiscard]] bool start_locked(std::uint64_t token, const CommandEnd& end);
    /// After a renewal, or when the lock is lost.
    void set_end(const CommandEnd& end);
    /// Waits for the end of the command, at most until `time`. Returns nothing if it still runs.
    [[nodiscard]] std::optional<GuardReport> wait_until(Moment time);
    /// Returns a descriptor that becomes readable when the command has ended.
    [[nodiscard]] int descriptor() const { return socket_; }

  private:
    Command(int socket, pid_t guard) : socket_(socket), guard_(guard) {}
    /// Does the work of a guard that was killed; returns whether no process is left.
    [[nodiscard]] bool end_orphans();

    int socket_;
    pid_t guard_;
    CommandEnd end_;
    std::optional<Descendants> descendants_;  ///< only under a lock
    std::optional<Moment> kills_at_;          ///< set when the guard was killed
};

/// Ends this process by the signal that has ended the command, if the terminal has sent it to both.
/// A shell loop around the tool ends then too.
void end_like(const GuardReport& ending);

}  // namespace dynamo::cli
