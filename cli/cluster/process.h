// Starts, recognises and ends daemon processes.
//
// A process id can have been reused by another program. A daemon is ours if its command line has
// the data directory that it was started with.
//
// Threads: any
// Errors:  bad_request with the program that could not be started
#pragma once

#include <sys/types.h>

#include <chrono>
#include <string>
#include <vector>

#include "dynamo/error.h"

namespace dynamo::cli {

enum class ProcessState : std::uint8_t { dead, running, paused };

/// Returns "dead", "running" or "paused".
[[nodiscard]] std::string_view name_of(ProcessState state);

/// Finds the daemon's program: $DYNAMOD, else next to this program or in ../sbin, else on PATH.
[[nodiscard]] Result<std::string> find_daemon();

/// Starts `words` in its own session, with stdin from /dev/null and all output in `log`.
[[nodiscard]] Result<pid_t> start_process(const std::vector<std::string>& words,
                                          const std::string& log);

/// Returns the state of the process; dead also if it does not run on `data_directory`.
[[nodiscard]] ProcessState state_of(pid_t process, const std::string& data_directory);

/// Returns the exit code of a child; -1 if it is running or is not our child.
[[nodiscard]] int exit_of_child(pid_t process);

/// Waits until the process is dead. Returns false if it is still alive after `limit`.
[[nodiscard]] bool wait_until_dead(pid_t process, const std::string& data_directory,
                                   std::chrono::milliseconds limit);

/// Whether the port of 127.0.0.1 is in use, or may not be used.
[[nodiscard]] bool port_is_taken(unsigned port);

/// Returns the text of a file, or nothing if it cannot be read. A file of /proc can be opened and
/// then fail to be read, because its process or thread has ended in between.
[[nodiscard]] std::string contents_of(const std::string& path);

/// Returns the last `count` lines of a file.
[[nodiscard]] std::string last_lines(const std::string& path, std::size_t count);

}  // namespace dynamo::cli
