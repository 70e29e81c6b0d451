// Ends the process when the disk did not take data that was written to it.
//
// After a failed fsync the kernel forgets which pages it could not write, and the next fsync
// reports success; the library, too, reports the commit after the failed one as good. So the first
// failure ends the process, and the next start recovers what is really on the disk.
//
// Threads: thread-safe
#pragma once

#include "daemon/fs/durable.h"

namespace dynamo {

/// Syncs a file's data; tests replace fdatasync() by `sync`. Returns 0, or ends the process with a
/// message that names the file.
int sync_or_end(int descriptor, int (*sync)(int));

/// While one exists, the library's syncs on this thread do nothing. Used while an environment or an
/// empty table is created: it does not count before all of it is synced at once.
class WithoutSync {
  public:
    WithoutSync();
    WithoutSync(const WithoutSync&) = delete;
    WithoutSync& operator=(const WithoutSync&) = delete;
    ~WithoutSync();

    /// Returns whether one exists on this thread.
    [[nodiscard]] static bool is_in_force();
};

}  // namespace dynamo
