// The process between dyn-lock and its command. It ends the command before the lock ends, also if
// dyn-lock was killed or stopped.
//
//     dyn-lock ──orders──► guard ──starts──► COMMAND ──► its processes
//       renews the lock ◄──ending──┘  SIGTERM, SIGKILL ──────┘
//
// All that the command has started and left becomes a child of the guard. So ending all children,
// again and again, reaches each of them.
//
// Threads: a process of its own with one thread
#pragma once

#include <csignal>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cli/lock/lease.h"

namespace dynamo::cli {

/// What dyn-lock sends. The first order starts the command.
struct Order {
    int signal = 0;           ///< for the command; 0: the rest of the order counts
    std::uint64_t token = 0;  ///< of the first order
    CommandEnd end;
};

/// What the guard sends when the command has ended.
struct GuardReport {
    int exit = 0;         ///< of the command; 128 + signal if a signal has ended it
    int signal = 0;       ///< that signal
    bool in_time = true;  ///< false: the guard has ended the command because of the lock
};

/// How the signals that the guard and dyn-lock handle were handled before.
using SignalActions = std::map<int, struct sigaction>;

struct GuardedCommand {
    std::vector<std::string> words;
    std::string lock;              ///< for $DYN_LOCK_NAME
    SignalActions signal_actions;  ///< which the command inherits
};

/// Waits for orders on the socket, and ends with the process.
[[noreturn]] void guard(int socket, const GuardedCommand& command);

}  // namespace dynamo::cli
