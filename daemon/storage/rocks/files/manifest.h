// RocksDB's manifest: which table files make up a store, and which of them has the newer updates.
//
// Threads: a plain value
#pragma once

#include <map>

#include "daemon/storage/rocks/files/directory.h"
#include "daemon/storage/rocks/files/records.h"

namespace dynamo::rocks {

inline constexpr std::string_view manifest_prefix = "MANIFEST-";
/// The second copy. Its name never changes, so a copy of a running store has it too.
inline constexpr std::string_view manifest_copy_file = "manifest-copy";

struct ListedFile {
    std::uint64_t level = 0;
    std::uint64_t number = 0;
    std::uint64_t bytes = 0;
    KeyRange keys;
    std::uint64_t last_sequence = 0;
    Bytes checksum;
};

class Manifest {
  public:
    /// Returns the newest one that is intact.
    [[nodiscard]] static std::optional<Manifest> load(StoreDirectory& directory);
    /// Returns whether a table file has the checksum that the manifest has of it. Such a file is as
    /// the library wrote it, whatever its format. It reads the whole file.
    [[nodiscard]] static bool has_checksum_of(StoreDirectory& directory, std::uint64_t number);

    /// Of two files with the same key, the one with the older update comes first.
    [[nodiscard]] std::vector<ListedFile> files() const;
    [[nodiscard]] bool lists(std::uint64_t number) const { return files_.contains(number); }
    /// The table files have all commits of the logs before it.
    [[nodiscard]] std::uint64_t first_log() const { return first_log_; }

    void remove(std::uint64_t number);
    /// Makes it the manifest of another directory.
    [[nodiscard]] Result<void> save(const std::filesystem::path& directory) const;

  private:
    enum class Edit : std::uint8_t { applied, damaged, unknown };
    [[nodiscard]] static std::optional<Manifest> load_one(StoreDirectory& directory,
                                                          const std::string& name);
    [[nodiscard]] Edit apply(BytesView edit);

    Bytes content_;
    std::map<std::uint64_t, ListedFile> files_;
    std::uint64_t first_log_ = 0;
    std::uint64_t next_number_ = 0;  ///< for a file
    bool has_comparator_ = false;    ///< so the file is a manifest, and not a misplaced log
};

}  // namespace dynamo::rocks
