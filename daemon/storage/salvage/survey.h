// Finds out what is left of a store that is not open, and salvages it table by table. It changes no
// file, and does not need the library's recovery.
//
// After a clean stop the tables have everything, so damage to the log costs nothing. After a crash
// a gap in the part of the log that they lack makes every table incomplete.
//
// Shape:   the rows of the log are in memory
// Threads: one owner at a time
// Errors:  storage, if the directory or a file cannot be read
#pragma once

#include "daemon/storage/salvage/table_salvage.h"

namespace dynamo {

class Survey {
  public:
    /// `rules` must live longer.
    [[nodiscard]] static Result<Survey> open(const std::filesystem::path& directory,
                                             const RowRules& rules,
                                             const SkipUnreadable& skip = {});

    /// The tables of which there is a trace, ascending.
    [[nodiscard]] const std::map<Table, TableSource>& tables() const { return tables_; }
    [[nodiscard]] Result<SalvagedTable> salvage(Table table) const;

    /// Returns whether the tables need nothing of the log.
    [[nodiscard]] bool is_clean() const { return is_clean_; }
    /// Returns whether changes are lost whose tables are unknown.
    [[nodiscard]] bool has_gap() const { return log_.gap != 0; }
    /// Returns whether the vital notes are those of the last commit, apart from a gap.
    [[nodiscard]] bool knows_notes() const { return is_clean_ || log_.vital; }
    /// Returns a place after the log and the last checkpoint; 0 if both are gone.
    [[nodiscard]] Lsn end() const { return end_; }

  private:
    Survey(std::filesystem::path directory, const RowRules& rules, SkipUnreadable skip)
        : directory_(std::move(directory)), rules_(&rules), skip_(std::move(skip)) {}

    [[nodiscard]] Result<void> find_files();
    /// For a store whose checkpoint has no note. Returns false if the catalog is damaged too.
    [[nodiscard]] Result<bool> read_catalog(CheckpointNote& note) const;
    [[nodiscard]] Result<void> read_log(const LogSummary& log, const CheckpointNote& note,
                                        bool has_note);
    [[nodiscard]] Result<void> read_old_journals();

    std::filesystem::path directory_;
    const RowRules* rules_;
    SkipUnreadable skip_;
    std::map<Table, TableSource> tables_;
    LogRows log_;
    bool is_clean_ = false;
    bool has_unlogged_pages_ = false;
    Lsn end_ = 0;
};

}  // namespace dynamo
