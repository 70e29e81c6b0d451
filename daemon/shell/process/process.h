// Functions of the operating system that concern this process, except files and sockets.
//
// Threads: thread-safe, unless a function says otherwise
// Errors:  none: the daemon works without what is missing
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "daemon/fs/files.h"
#include "libdynamo/base/bytes.h"
#include "libdynamo/base/time.h"

namespace dynamo {

/// Returns the present time, for the node.
[[nodiscard]] Now now_of_system();

/// Returns bytes from the operating system's random source; at most 256.
[[nodiscard]] Bytes system_random(std::size_t count);

/// Returns the machine's memory, or the limit of this process's control group if that is less.
[[nodiscard]] std::uint64_t machine_memory();

/// Returns the memory that this process has in use.
[[nodiscard]] std::uint64_t resident_bytes();

/// Returns for how long the calling thread has run, or has waited for a processor.
[[nodiscard]] std::optional<Duration> thread_runnable_time();

/// Blocks SIGTERM, SIGINT and SIGHUP and returns a non-blocking signalfd to read them from; ignores
/// SIGPIPE. Call it before any thread starts, so that all threads inherit this.
[[nodiscard]] Descriptor take_signals();

/// Replaces this process by a new run of its program. Returns only if that fails.
void execute_again(const std::vector<std::string>& arguments);

/// Raises the limit of descriptors as far as the system allows: each client needs one, and each
/// partition has a file.
void raise_descriptor_limit();
[[nodiscard]] int descriptor_limit();
/// Returns the number of descriptors that this process has in use.
[[nodiscard]] int open_descriptors();
/// Returns how an operator can raise a limit that is too low, as the end of a sentence.
[[nodiscard]] std::string how_to_raise_descriptor_limit(int needed);

/// Report the state of a start to systemd, if it started this process (sd_notify(3)).
/// notify_starting() asks for an hour, because a suspected shard is read completely; notify_ready()
/// says that clients are served.
void notify_starting();
void notify_ready();
/// Says that this process starts itself again, and serves nobody until the next notify_ready().
void notify_restarting();
/// notify_stopping() says that the process will end: systemd ignores a later notify_ready(), and
/// sends no signal for a stop. notify_busy() asks for two more minutes for a start or a stop that
/// makes progress.
void notify_stopping();
void notify_busy();

/// Returns WatchdogSec= of the service; 0 if systemd does not watch this process.
[[nodiscard]] Duration systemd_watchdog_timeout();
/// Feeds systemd's watchdog, if there is one.
void notify_alive();

}  // namespace dynamo
