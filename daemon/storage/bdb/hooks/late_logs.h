// The syncs of one environment's log that the library takes for done, although they are postponed.
//
// The library holds a lock during such a sync, which a writer needs to begin the next log file. So
// the hook only notes the sync (system.h), and it runs here, outside of the library. In return two
// rules are kept here: log files are synced in their order, and before any page with their changes
// is written.
//
// Shape:   at most one waiting sync for each log file
// Threads: thread-safe
// Errors:  a sync that fails ends the process
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <string>

#include "daemon/fs/files.h"
#include "daemon/storage/salvage/page.h"

namespace dynamo {

class LateLogs {
  public:
    /// `after` is called when the file is synced. Returns false if no descriptor is left for it.
    [[nodiscard]] bool add(const std::string& name, int descriptor, std::function<void()> after);
    /// Returns whether one has not begun yet.
    [[nodiscard]] bool has_waiting();
    /// Returns when the disk has all that were added so far.
    void sync();

    /// The disk has all records before this one.
    void note_durable(Lsn end);
    /// Returns whether the page may be written only after sync().
    [[nodiscard]] bool must_precede(BytesView page) const;

  private:
    struct Late {
        Descriptor file;
        std::function<void()> after;
    };

    std::atomic<std::size_t> count_ = 0;  ///< waiting or running
    std::atomic<Lsn> durable_end_ = 0;
    std::mutex syncing_;
    std::mutex lock_;                      // guards waiting_
    std::map<std::string, Late> waiting_;  ///< names have the order of the log
};

}  // namespace dynamo
