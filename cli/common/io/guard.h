// The process between a tool and its command. It ends the command and all that it has started when
// their time is over, also if the tool was killed or stopped.
//
//     tool ──orders──► guard ──starts──► COMMAND ──► its processes
//       ◄─────report─────┘  SIGTERM, SIGKILL ───────────┘
//
// Threads: a process of its own with one thread
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "libdynamo/recipes/lease.h"

namespace dynamo::cli {

using recipes::CommandEnd;
inline constexpr CommandEnd no_end{Moment::max(), Moment::max()};
/// Time between SIGTERM and SIGKILL for a command without an end of its own.
inline constexpr Moment time_to_end{2000};

/// What the tool sends. The first order starts the command.
struct Order {
    int signal = 0;           ///< for the command; 0: the rest of the order counts
    std::uint64_t token = 0;  ///< of the first order
    CommandEnd end;
    bool from_terminal = false;  ///< the process group of the tool has got `signal` already
};

/// What the guard sends when the command has ended.
struct GuardReport {
    int exit = 0;         ///< of the command; 128 + signal if a signal has ended it
    int signal = 0;       ///< that signal
    bool in_time = true;  ///< false: the guard has ended the command
};

struct GuardedCommand {
    std::vector<std::string> words;
    std::string lock = {};  ///< for $DYN_LOCK_NAME; empty: it runs under no lock
    int input = -1;         ///< descriptors for the command; -1: those of the tool
    int output = -1;
};

/// Returns "NAME=TOKEN ", a word of $DYN_LOCKS.
[[nodiscard]] std::string lock_word(const std::string& name, std::uint64_t token);

/// Waits for orders on the socket, and ends with the process.
[[noreturn]] void guard(int socket, const GuardedCommand& command);

}  // namespace dynamo::cli
