// A small file with a checksum and a second copy: NAME and NAME.copy.
//
//     dynamo-NAME FORMAT CHECKSUM\n
//     content
//
// NAME is always written first, and releases without copies write only NAME. So NAME.copy is newer
// only if NAME has lost a write, or power was lost during a save: requests wait for it, so both
// files share one sync of the directory. The owner acts on new content only when no older content
// is left in either file.
//
// Only NAME gets a higher format. Releases without copies then refuse it as newer. Later ones fall
// back on NAME.copy, and start if they can read the content.
//
// Threads: one owner at a time
// Errors:  corrupt (no copy can be trusted), storage (a newer format, a failed write, a failed read
//          for which the other copy cannot make up), storage_full
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "daemon/fs/ballast.h"
#include "dynamo/error.h"
#include "libdynamo/base/bytes.h"

namespace dynamo {

class MirroredFile {
  public:
    /// Which of two intact copies counts. `neither`: they are not versions of the same thing.
    enum class Newer : std::uint8_t { first, second, neither };
    using Compare = Newer (*)(BytesView first, BytesView second);

    /// A copy that differed from the content in memory.
    struct Damage {
        std::string message;  ///< for the log: what was wrong, and what was done
        bool is_repaired;
    };

    /// `ballast` is released if the disk is full.
    MirroredFile(const std::filesystem::path& path, unsigned max_format, Ballast ballast);

    /// Returns the content of the newest intact copy; nothing if both files are missing. Call
    /// scrub() before acting on it.
    [[nodiscard]] Result<std::optional<Bytes>> load(Compare compare);
    /// Returns when the content is on disk. A second copy that cannot be written is removed, and
    /// left to scrub().
    [[nodiscard]] Result<void> save(BytesView content, unsigned format = 1);
    /// Reads both copies from the disk, and rewrites those that differ from what was loaded or
    /// saved. Fails if NAME cannot be rewritten, or NAME.copy can neither be rewritten nor removed.
    [[nodiscard]] Result<void> scrub(std::vector<Damage>& found);

    [[nodiscard]] const std::filesystem::path& path() const { return first_; }
    [[nodiscard]] unsigned format() const { return format_; }
    [[nodiscard]] bool has_second_copy() const;

  private:
    [[nodiscard]] Bytes file_at(const std::filesystem::path& path) const;
    /// The directory is not synced yet.
    [[nodiscard]] Result<void> write(const std::filesystem::path& path);
    [[nodiscard]] Result<void> remove_second_copy() const;

    std::filesystem::path first_;
    std::filesystem::path second_;
    std::string title_;
    unsigned max_format_;
    Ballast ballast_;
    unsigned format_ = 0;  // of NAME; 0: nothing was loaded or saved
    Bytes content_;
};

}  // namespace dynamo
