// Protects table pages from writes that stop half way when the process is killed or the disk is
// full.
//
// The kernel copies a write of 8 KiB in steps of 4 KiB and stops between two steps for a SIGKILL or
// when the disk is full. The page on the disk is then half old and half new, its checksum is wrong,
// and no recovery can handle it: with a small cache, 2 to 8 of 100 kills ended so. Therefore every
// page is first written to a slot of a separate file, with a mark. That file is never synced: the
// kernel has the data, which is enough to survive a kill. The next open writes pages that are still
// marked again, before the library reads them. The mark is a checksum of the slot, so a flipped bit
// or an incomplete slot never restores an old page.
//
//     pages-in-flight:  header | slot 0 | slot 1 | ...      a slot: file, offset, page
//
// A page that a full disk took only in part is taken back if it was the new end of its file.
// Otherwise it stays marked until a later write of it succeeds, with a slot or without, or until
// the file is truncated before it. The library may free such a page and never write it again; if it
// came back, recovery would find an old page where the log expects a new one.
//
// After a restart of the machine a slot may be older than the table (the kernel writes files in any
// order), so it completes only a page whose first part equals the slot's. A loss of power can still
// leave a page half written, unless the disk prevents it.
//
// Shape:   8 slots of up to 64 KiB; when all are in use, a page is written without one
// Threads: thread-safe
// Errors:  storage, storage_full; a mark that cannot be removed ends the process
#pragma once

#include <sys/types.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <filesystem>
#include <memory>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <string>

#include "daemon/fs/bad_blocks.h"
#include "daemon/fs/failed_reads.h"
#include "daemon/fs/files.h"
#include "daemon/storage/bdb/hooks/late_logs.h"
#include "daemon/storage/salvage/page_versions.h"

namespace dynamo {

class BdbPageGuard {
  public:
    /// Writes the pages again that were in flight when the last process ended, and guards the
    /// tables of `directory` until destroyed. `boot` identifies the machine's current run
    /// (high_water.h).
    [[nodiscard]] static Result<std::unique_ptr<BdbPageGuard>> open(
        const std::filesystem::path& directory, const Bytes& boot);
    BdbPageGuard(const BdbPageGuard&) = delete;
    BdbPageGuard& operator=(const BdbPageGuard&) = delete;
    ~BdbPageGuard();

    /// Like pwrite(), but writes all of it, or returns -1 with errno set.
    [[nodiscard]] ssize_t write(int descriptor, const std::string& file, BytesView page,
                                off_t offset);
    /// Like ftruncate().
    [[nodiscard]] int truncate(int descriptor, const std::string& file, off_t length);
    /// Returns the errno of the last write if it failed, otherwise 0.
    [[nodiscard]] int last_failure() const { return last_failure_; }
    /// Like write(), for the log, which needs no slot: its records have checksums and an order.
    /// Ends the process when it fails after set_serving(): commits that the library reports as good
    /// afterwards may be in memory only (measured: a hundred of them, after a new log file could
    /// not be written on a full disk), and the library writes pages that are ahead of the log.
    [[nodiscard]] ssize_t write_log(int descriptor, BytesView bytes, off_t offset);
    /// Returns the bytes that write_log() was given so far.
    [[nodiscard]] std::uint64_t log_bytes() const { return log_bytes_; }
    [[nodiscard]] LateLogs& late_logs() { return late_logs_; }
    /// Recovery is done: from here on, commits are acknowledged.
    void set_serving() { serving_ = true; }
    /// The disk has failed a read of the library with the errno `number`.
    void note_failed_read(const std::string& file, off_t offset, std::size_t size, int number);
    /// Repeats such a read (fs/bad_blocks.h). If it has no result, notes the read as failed.
    [[nodiscard]] std::optional<RepeatedRead> repeat_failed_read(const std::string& file,
                                                                 off_t offset, std::size_t size,
                                                                 int number);
    /// Another call of the library has failed. During recovery, EIO counts like a failed read.
    void note_failed_call(std::string_view doing, const std::string& file, int number);
    /// Whether such a call has failed with EIO since the guard was opened.
    [[nodiscard]] bool has_failed_call() const { return has_failed_call_; }
    [[nodiscard]] FailedReads& failed_reads() { return failed_reads_; }
    /// Whether a read has failed during recovery. The library would take that for the end of the
    /// log, and cut the log there (__log_recover in log.c), so it gets no further access to files.
    [[nodiscard]] bool is_recovery_void() const { return is_recovery_void_; }
    /// Is told of each page that is written.
    [[nodiscard]] PageVersions& versions() { return versions_; }
    /// No page is written while the result exists.
    [[nodiscard]] std::unique_lock<std::shared_mutex> hold_writes() {
        return std::unique_lock(length_lock_);
    }

    /// The file was deleted, or ends at `from`: removes the marks of pages in flight to that part.
    void forget(const std::string& file, off_t from = 0);

  private:
    struct Header;
    struct Slot;
    static constexpr std::size_t slot_count = 8;

    BdbPageGuard(std::filesystem::path directory, Descriptor file);
    [[nodiscard]] off_t place_of(const Slot& held) const;
    /// Returns false when the slot's file cannot be written.
    [[nodiscard]] bool mark(Slot& held);
    void unmark(Slot& held);
    /// Returns a marked slot with the page, or nullptr when none is free for it.
    [[nodiscard]] Slot* hold(const std::string& file, BytesView page, off_t offset);
    [[nodiscard]] Slot* take();
    void give_back(const Slot& held);
    /// Removes the marks of older slots for this page; returns whether there were any.
    bool forget_older(const std::string& file, off_t offset);
    /// Removes the first part of a page if the file ends with it; returns whether it did.
    [[nodiscard]] bool take_back(int descriptor, off_t offset, std::size_t taken);
    [[nodiscard]] Result<void> restore(bool same_boot);
    [[nodiscard]] static Result<bool> is_write_begun(const std::filesystem::path& path,
                                                     const Slot& held, bool same_boot);

    std::filesystem::path directory_;
    Descriptor file_;
    std::unique_ptr<Slot[]> slots_;  // as in the file
    PageVersions versions_;
    FailedReads failed_reads_;
    LateLogs late_logs_;
    std::atomic<bool> is_recovery_void_ = false;
    std::atomic<int> last_failure_ = 0;
    std::atomic<std::uint64_t> log_bytes_ = 0;
    std::atomic<bool> serving_ = false;
    std::atomic<bool> has_failed_call_ = false;
    std::shared_mutex length_lock_;  // shared by writes: none may extend a file that is truncated
    std::mutex lock_;                // guards what follows
    std::array<bool, slot_count> busy_{};
};

}  // namespace dynamo
