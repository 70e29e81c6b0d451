// Syncs many files at once, and finds out which writes the disk did not take.
//
// The kernel reports a failed write only once: the next sync fails, the one after that succeeds,
// and the lost data is read from memory as if it were stored [measured: a full disk beneath a loop
// device]. It keeps one such report for the file system as a whole, where files of any program
// count, and one for each file. So both are checked.
//
// Threads: thread-safe
// Errors:  corrupt when the disk did not take what was written to a file here; storage when that
//          cannot be found out
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>

#include "dynamo/error.h"

namespace dynamo {

/// Result of a sync of many files.
enum class Synced : std::uint8_t {
    all,
    /// Some program lost writes on that file system, but not to these files.
    but_others_lost,
};

/// Makes everything in `directory` durable, with one wait for all of it. If writes to files that
/// `matter` were lost, the kernel's copy of these files in memory is dropped: from then on, reads
/// return what is on the disk.
[[nodiscard]] Result<Synced> sync_files(const std::filesystem::path& directory,
                                        bool (*matters)(std::string_view name));

/// Returns whether wait_for_writes() reports failures on the file system of this descriptor. Where
/// files lie on another file system beneath (overlayfs), only fsync() does.
[[nodiscard]] bool tells_failed_writes(int descriptor);

/// Waits until the file's writes in progress have reached the disk, without asking the disk to
/// flush its cache: cheap after a sync of the file system. Like fdatasync(2), returns 0, or -1 with
/// errno set when any of them failed since the file was opened.
[[nodiscard]] int wait_for_writes(int descriptor);

/// Gives the disk the file's changes in so many steps, and waits for each. It does not replace a
/// sync. Returns -1 with errno set if a write failed, which a later sync may not report again.
[[nodiscard]] int write_out(int descriptor, std::uint64_t steps);

/// Exit code of the process when the disk fails: the tools' code for a storage failure.
inline constexpr int disk_failed_exit = 8;
/// Ends the process because a write to `descriptor` failed with the errno `number`.
[[noreturn]] void end_process(int descriptor, int number);
/// The same for a file or directory that is not open here, and may no longer open.
[[noreturn]] void end_process(const std::filesystem::path& path, int number);
/// Ends the process because it is unknown what the disk has.
[[noreturn]] void end_process(const std::string& cause);

/// Returns the device of the file system that a path is on, such as "/dev/sda1", or what else the
/// system calls it.
[[nodiscard]] std::string device_of(const std::filesystem::path& path);

}  // namespace dynamo
