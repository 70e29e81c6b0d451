// Creates and deletes the files of tables beside the owner of the store.
//
// In the library's own transactions each of the two syncs the log and the directory several times,
// and commits would queue behind those syncs. So neither is logged here. A new file is on the disk
// before the log names it, and recovery takes a file that it does not find for deleted.
//
// A salvage takes the oldest file of a table for the right one, and the log for all that came
// later. So no checkpoint ends while a file is left that an earlier commit has replaced.
//
// Shape:   at most one job for each file
// Threads: one owner at a time, but for remove_due(); the workers are inside
// Errors:  none. The owner creates a file that is missing, and the next open deletes one that stays
#pragma once

#include <atomic>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "daemon/fs/disk_worker.h"
#include "daemon/storage/bdb/environment.h"

namespace dynamo {

class BdbFileWork {
  public:
    explicit BdbFileWork(BdbEnvironment& environment) : environment_(environment) {}
    BdbFileWork(const BdbFileWork&) = delete;
    BdbFileWork& operator=(const BdbFileWork&) = delete;
    ~BdbFileWork() { finish(); }

    /// Has an empty table made, unless there is a file of that name.
    void make(const std::string& name);
    [[nodiscard]] bool is_being_made(const std::string& name) const;
    /// The owner needs the file now. Returns when no worker will touch it any more.
    void claim(const std::string& name);
    /// Has the file deleted when the disk has all commits so far: the catalog must not name a file
    /// that is gone. `close` closes the owner's handle, which may sync.
    void remove(std::string name, std::move_only_function<void()> close);
    /// Deletes the files of remove() now. Any thread may call it that holds the checkpoints.
    void remove_due();
    /// Returns when the files are deleted. Those that are not made yet are left to the next open.
    void finish();

  private:
    struct Order {
        std::shared_ptr<std::once_flag> turn;  ///< the worker's, unless the owner comes first
        std::future<void> done;
    };
    struct Removal {
        std::string name;
        std::move_only_function<void()> close;
        std::shared_ptr<std::once_flag> turn;  ///< of its order
    };
    void make_now(const std::string& name) const;

    BdbEnvironment& environment_;
    std::map<std::string, Order> orders_;
    std::mutex due_lock_;
    std::vector<Removal> due_;
    std::atomic<bool> is_finishing_ = false;
    // A deletion waits for a checkpoint, and a new file must not wait behind it.
    DiskWorker maker_;
    DiskWorker remover_;
};

}  // namespace dynamo
