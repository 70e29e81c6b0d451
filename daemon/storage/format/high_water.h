// The high-water mark: how many commits a recovery must find, stored outside of the log.
//
// If a log was damaged in its middle or shortened, recovery ends at the last good record without an
// error, and everything after it is lost. So every commit is counted, the count is a row of the
// same transaction, and this file has the counts that were acknowledged:
//
//     written   passed to the operating system; binding while the machine has not been restarted
//     synced    on the disk; always binding
//
// A commit adds one small write without an fsync. After a kill the mark is exact, because the
// operating system has it. After a power loss it has this value or an older one, and each of them
// was true of the disk. The file is synced at checkpoints and at a clean close.
//
// Shape:   two slots of 512 bytes, written in turn, so that a torn write leaves the other one
// Threads: thread-safe
// Errors:  a mark that cannot be written weakens the check but stops nothing
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <mutex>
#include <optional>

#include "daemon/fs/files.h"
#include "daemon/storage/storage.h"

namespace dynamo {

inline constexpr std::string_view high_water_file = "high-water";

class HighWater {
  public:
    /// Counts of commits; `written` is never below `synced`.
    struct Mark {
        std::uint64_t written = 0;
        std::uint64_t synced = 0;
    };

    /// Opens or creates the mark's file. `boot` names the machine's current run; empty means
    /// unknown, so every earlier run counts as a different one. Returns corrupt when neither slot
    /// is valid.
    [[nodiscard]] static Result<std::unique_ptr<HighWater>> open(std::filesystem::path file,
                                                                 Bytes boot);

    /// Returns must_reach() without changing the file; none if it is missing or damaged.
    [[nodiscard]] static Result<std::optional<std::uint64_t>> read(
        const std::filesystem::path& file, Bytes boot);

    /// The number of commits that a recovery must reach; 0 when the file is new.
    [[nodiscard]] std::uint64_t must_reach() const { return must_reach_; }

    /// Called when recovery has reached `commit` and that is on the disk; further commits are
    /// counted from there. Returns when the mark is on the disk.
    [[nodiscard]] Result<void> begin(std::uint64_t commit);
    /// Writes the file anew, after it was damaged or deleted.
    [[nodiscard]] Result<void> renew();
    /// Records commit number `commit` with its durability. Returns false when it could not be
    /// written.
    bool note(std::uint64_t commit, Durability durability);
    /// Records that everything up to `commit` is on the disk; returns when the mark is too.
    [[nodiscard]] Result<void> save(std::uint64_t commit);

  private:
    HighWater(std::filesystem::path file, Bytes boot, Descriptor handle);
    [[nodiscard]] Result<void> load();
    [[nodiscard]] Result<void> sync_file() const;
    [[nodiscard]] bool write_slot();

    std::filesystem::path file_;
    Bytes boot_;
    Descriptor handle_;
    std::uint64_t must_reach_ = 0;
    // Guards what follows: a helper thread calls save() while the owner calls note().
    std::mutex lock_;
    std::uint64_t sequence_ = 0;
    Mark mark_;
};

/// Returns the kernel's id of the machine's current run; empty when there is none.
[[nodiscard]] Bytes boot_name();

}  // namespace dynamo
