// Collects what the log holds of each table, for a salvage.
//
// The journals say what each row was last set to. The library's own records since the checkpoint
// add what they lack: large values, rows that were copied to a new file, rows whose erase was
// not committed, and the content of pages before they were split, or copied into the root.
//
// Shape:   all of it in memory: at most the size of the log
// Threads: one owner at a time
// Errors:  those of log_reader.h
#pragma once

#include <map>
#include <set>

#include "daemon/storage/format/checkpoint_note.h"
#include "daemon/storage/row_rules.h"
#include "daemon/storage/salvage/log_reader.h"

namespace dynamo {

struct LoggedTable {
    /// The last change of a row.
    struct Change {
        enum class Kind : std::uint8_t { put, erase, large };
        Kind kind = Kind::put;
        Bytes value;
        Lsn lsn = 0;
        Lsn begun = 0;  ///< its transaction began after this
    };
    /// A row that was added to a page, also by undoing its erase; without a key if it replaced the
    /// value of another.
    struct Insert {
        Lsn lsn = 0;
        Bytes key;
        Bytes value;
    };

    std::map<Bytes, Change, std::less<>> changes;
    std::vector<Insert> inserts;  ///< in the order of the log
    std::vector<Bytes> split_pages;
    /// Pages that got all their rows from such a page, or had none left: generation of the file,
    /// and number.
    std::set<std::pair<std::uint32_t, std::uint32_t>> known_pages;
    Lsn dropped = 0;  ///< when the table last lost all its rows
    Lsn changed = 0;  ///< the last record about it
};

struct LogRows {
    std::map<Table, LoggedTable> tables;
    /// The end of the last gap in the part that the tables lack; 0 if there is none.
    Lsn gap = 0;
    Lsn start = 0;                    ///< the tables have all that is before this place
    Lsn horizon = 0;                  ///< the library's records are complete from here on
    std::optional<VitalNotes> vital;  ///< as of the last commit

    /// Adds the changes in a row of a journal that format 1 kept in a table.
    void add(BytesView entries, Lsn lsn);
};

struct LogQuery {
    Lsn horizon = 0;
    /// The tables have all that is before this place.
    Lsn start = 0;
    std::uint64_t commits = UINT64_MAX;  ///< later transactions were not committed
    std::uint32_t running = 0;           ///< id of an open transaction whose changes count
    bool is_short = false;               ///< the log has lost its end
    Lsn last = 0;                        ///< so has a log that does not reach this record
    std::optional<Table> only;
    std::optional<VitalNotes> vital;  ///< as of an earlier commit
    SkipUnreadable skip;
};

/// Adds to `rows`.
[[nodiscard]] Result<void> read_log_rows(const std::filesystem::path& directory,
                                         const LogQuery& query, const RowRules& rules,
                                         LogRows& rows);

}  // namespace dynamo
