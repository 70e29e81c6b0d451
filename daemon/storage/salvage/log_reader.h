// Reads Berkeley DB's log without the library, which takes the first damaged record for the end.
//
//     record:  u32 offset of the record before | u32 size | u32 checksum | u32 type | ...
//
// After damage it goes on with the next record that verifies and is in its place.
//
// Shape:   one file in memory at a time
// Threads: one owner at a time
// Errors:  storage if a file cannot be read; what is skipped instead is a gap
#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <vector>

#include "daemon/fs/input_file.h"
#include "daemon/storage/format/table_files.h"

namespace dynamo {

/// Types of the library's records (src/dbinc_auto).
enum class LogType : std::uint32_t {
    register_file = 2,
    end_transaction = 10,
    checkpoint = 11,
    add_or_remove = 41,
    overflow = 43,
    allocate_page = 49,
    free_empty_page = 50,
    free_page = 52,
    split = 62,
    reverse_split = 63,  ///< the only child of the root takes its place
};

struct LogPiece {
    enum class Kind : std::uint8_t {
        record,
        corrected,  ///< a record with one wrong byte, as it was written
        gap,        ///< records are lost; `bytes` is what is there instead
        torn,       ///< the same at the end of the log, as after a crash
    };
    Kind kind = Kind::record;
    Lsn lsn = 0;
    Lsn end = 0;
    BytesView bytes;

    [[nodiscard]] bool is_record() const { return kind <= Kind::corrected; }
    [[nodiscard]] LogType type() const;
};
using VisitLog = std::function<void(const LogPiece& piece)>;

/// Returns the numbers of the log files, ascending.
[[nodiscard]] Result<std::vector<std::uint32_t>> log_files(const std::filesystem::path& directory);
/// Visits the pieces of one file. Returns the offset of its last record; none after a gap at its
/// end.
std::optional<std::uint32_t> read_log_file(BytesView content, std::uint32_t number, bool is_last,
                                           const VisitLog& visit);
/// Visits all pieces in order. A file that is cut or missing before the last one is a gap.
[[nodiscard]] Result<void> read_log(const std::filesystem::path& directory, const VisitLog& visit,
                                    const SkipUnreadable& skip = {});

/// Returns where a recovery begins, from the record of a checkpoint.
[[nodiscard]] Lsn horizon_in(BytesView checkpoint);

/// Returns a field of a record that begins with its size, and moves `at` past it.
BytesView sized_field(BytesView record, std::size_t& at);

/// A record of LogType::register_file.
struct Registration {
    std::string name;
    Bytes id;                  ///< MetaPage::id
    std::uint32_t number = 0;  ///< by which other records name the file

    [[nodiscard]] static Registration parse(BytesView record);
};

/// What a recovery expects of a file.
struct LoggedFile {
    Bytes id;
    std::uint32_t kept_pages = UINT32_MAX;  ///< the library may have cut the others off
};

/// What the log says of itself.
struct LogSummary {
    Lsn first = UINT64_MAX;
    Lsn end = 0;
    Lsn horizon = 0;                ///< of the last checkpoint
    bool has_later_commit = false;  ///< than that checkpoint
    bool is_at_checkpoint = false;  ///< no transaction has ended since, and no record is lost
    /// Number of the last commit; none if no record has one. Commits of earlier releases may have
    /// no number: `max_commits` counts those after the last one.
    std::optional<std::uint64_t> commits;
    std::uint64_t max_commits = 0;
    /// The same before the first damage, where the library would stop.
    std::optional<std::uint64_t> max_commits_before_damage;
    std::map<std::string, LoggedFile> files;  ///< that were open since the checkpoint
};
[[nodiscard]] Result<LogSummary> summarize_log(const std::filesystem::path& directory,
                                               const SkipUnreadable& skip = {});

/// Returns a log file without records.
[[nodiscard]] Bytes empty_log_file(std::uint32_t file_bytes);

}  // namespace dynamo
