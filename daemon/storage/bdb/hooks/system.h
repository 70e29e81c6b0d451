// System calls of Berkeley DB, replaced by ones that protect its pages and its log.
//
// The library has one set of hooks per process and passes them only descriptors and paths. It does
// not repeat an interrupted call that goes to a hook, though it repeats its own (os_open.c,
// os_rw.c, src/dbinc/os.h), and it takes what most hooks return as the error number. So:
//
//     open     is not interrupted, is closed on exec, and opens the log when no descriptor is left
//     pwrite   goes through the directory's page guard, and may decline a page (SpareUnsyncedPages)
//     pread    checks each page of a table (salvage/page_versions.h), tells bad blocks from other
//              read errors (fs/bad_blocks.h), and notes the latter
//     lseek    reports why a pwrite or pread failed: otherwise the library would try again with
//              write(2) or read(2), which are not guarded
//     fsync    does nothing for a file that was not written since the last sync; for hundreds of
//              files it syncs the file system once, and asks for each file whether that succeeded;
//              it also syncs the directory if a file was created or renamed since its last sync
//     unlink, rename, ftruncate, close   inform the guard, and return the error number
//
// Recovery takes a file that it cannot open for deleted, and ignores other errors. So the guard is
// also told when open, unlink, rename or ftruncate fails.
//
// The library syncs every open file that was ever written: without this, a checkpoint of 16,384
// partitions, and the end of the process, would wait for each file.
//
// Threads: thread-safe
// Errors:  a sync that fails ends the process (process.h)
#pragma once

#include <cerrno>
#include <cstdint>
#include <filesystem>
#include <set>
#include <string>
#include <utility>

namespace dynamo {

class BdbPageGuard;

/// What a call of the library returns if the disk has returned a wrong page. If the disk has
/// returned nothing, it is EIO. No file system has this number for a read.
inline constexpr int damaged_page_error = EILSEQ;

/// Makes the library use these functions. Further calls change nothing.
void use_guarded_system();

/// Deletes a file that the library has closed. Returns false if that fails.
bool remove_closed_file(const std::filesystem::path& path);

/// Writes the tables and the log in `directory` through `guard`, until leave_directory().
/// Everything in the directory has to be durable before.
void guard_directory(const std::filesystem::path& directory, BdbPageGuard& guard);
void leave_directory(const std::filesystem::path& directory);

/// While one exists, syncs of tables on this thread are postponed until the next checkpoint begins.
/// The library syncs a table that it closes only if its cache holds nothing of it any more, and the
/// next checkpoint would not sync it either.
class PutOffSync {
  public:
    PutOffSync();
    PutOffSync(const PutOffSync&) = delete;
    PutOffSync& operator=(const PutOffSync&) = delete;
    ~PutOffSync();
};

/// While one exists, syncs of the log on this thread are postponed (late_logs.h). The library syncs
/// a log file when it is full, in the middle of a write, which would then wait for the disk.
class PutOffLogSync {
  public:
    PutOffLogSync();
    PutOffLogSync(const PutOffLogSync&) = delete;
    PutOffLogSync& operator=(const PutOffLogSync&) = delete;
    ~PutOffLogSync();
};

/// While one exists, this thread declines to write a page whose change is not synced yet. Otherwise
/// the library would wait for the log, and hold the page meanwhile.
class SpareUnsyncedPages {
  public:
    enum class Call : std::uint8_t {
        /// It reads or changes one row. The page stays dirty, so it evicts another (mp_alloc.c).
        /// After a few in a row it does wait, because a small cache may have no others.
        row,
        /// It comes back to the page after a second (mp_sync.c), and then waits if it has to.
        checkpoint,
    };

    explicit SpareUnsyncedPages(Call call = Call::row);
    SpareUnsyncedPages(const SpareUnsyncedPages&) = delete;
    SpareUnsyncedPages& operator=(const SpareUnsyncedPages&) = delete;
    ~SpareUnsyncedPages();

    /// Returns whether the write of this page is declined. `declined`: so many just were.
    [[nodiscard]] bool spare(const std::string& file, std::int64_t offset, unsigned declined);
    /// Returns whether the last transfer of this thread was declined. The library reports that as
    /// an error.
    [[nodiscard]] static bool has_just_declined();

  private:
    Call call_;
    bool put_off_logs_before_;
    std::set<std::pair<std::string, std::int64_t>> spared_;  ///< by the checkpoint
};

/// Returns the code of that call of the library.
template <typename Call>
[[nodiscard]] int sparing_unsynced_pages(const Call& call) {
    const SpareUnsyncedPages scope;
    return call();
}

/// Exists during a checkpoint of that directory: runs the postponed syncs first, and postpones none
/// meanwhile. Unless it hurries, the disk gets the pages of the tables a few at a time.
class CheckpointScope {
  public:
    CheckpointScope(std::filesystem::path directory, bool hurries);
    CheckpointScope(const CheckpointScope&) = delete;
    CheckpointScope& operator=(const CheckpointScope&) = delete;
    ~CheckpointScope();

  private:
    std::filesystem::path directory_;
};

}  // namespace dynamo
