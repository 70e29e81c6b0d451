// The file `checkpoint`: what a salvage has to know of the last checkpoint without the log, the
// catalog or the notes. It is a second copy; a store opens without it.
//
// Threads: thread-safe
// Errors:  storage, when it cannot be read or saved
#pragma once

#include <filesystem>
#include <map>
#include <set>

#include "daemon/storage/format/table_files.h"

namespace dynamo {

inline constexpr std::string_view checkpoint_note_file = "checkpoint";

/// The vital notes (row_rules.h) after so many commits.
struct VitalNotes {
    std::uint64_t commits = 0;
    std::map<Bytes, Bytes, std::less<>> rows;
};

struct CheckpointNote {
    std::uint64_t commits = 0;  ///< that are in the tables or in the journals
    Lsn horizon = 0;            ///< all earlier changes of pages are in their files
    Lsn journals = UINT64_MAX;  ///< where the journals begin; the largest number if they are empty
    std::set<Table> tables;     ///< that had rows
    VitalNotes vital;

    /// Returns where the part of the log begins that the tables lack.
    [[nodiscard]] Lsn start() const { return std::min(horizon, journals); }

    /// Returns none if the file is missing or damaged.
    [[nodiscard]] static Result<std::optional<CheckpointNote>> load(
        const std::filesystem::path& directory);
    [[nodiscard]] Result<void> save(const std::filesystem::path& directory) const;
};

}  // namespace dynamo
