// Reads all files of a store that is not open, and tells what is left of each table.
//
// The manifest says which files count. If it is lost, or is from another time than the files, all
// of them count. Then some may be missing without a trace, so every table is outdated.
//
// Threads: one owner at a time
// Errors:  those of the directory
#pragma once

#include <set>

#include "daemon/storage/format/checkpoint_note.h"
#include "daemon/storage/options.h"
#include "daemon/storage/rocks/salvage/merged_table.h"

namespace dynamo::rocks {

class StoreSurvey {
  public:
    /// Changes no file.
    [[nodiscard]] static Result<StoreSurvey> open(const StorageOptions& options,
                                                  const SkipUnreadable& skip);

    /// Returns none if it is of no use.
    [[nodiscard]] const std::optional<Manifest>& manifest() const { return manifest_; }
    /// The listed table files, those of interrupted flushes, and last the logs.
    [[nodiscard]] std::span<const Source> sources() const { return sources_; }
    /// Returns whether updates are lost that may be of any table.
    [[nodiscard]] bool has_gap() const { return has_gap_; }
    [[nodiscard]] std::uint64_t last_commit() const { return last_commit_; }
    /// Returns those that may have had rows.
    [[nodiscard]] std::set<Table> tables() const;
    /// The table is complete unless it has lost updates of its own; see also has_gap().
    [[nodiscard]] Result<MergedTable> read(Table table);

  private:
    StoreSurvey(const StorageOptions& options, const SkipUnreadable& skip)
        : options_(options), directory_(options.directory, skip) {}

    void read_sources();
    void count_commits();
    [[nodiscard]] bool add_unlisted_files(const Manifest& manifest);
    [[nodiscard]] bool is_interrupted_flush(const Source& file, const Manifest& manifest);
    [[nodiscard]] bool has_hole_in_notes() const;
    void add_vital_notes(const VitalNotes& copy, MergedTable& notes) const;

    StorageOptions options_;
    StoreDirectory directory_;
    std::optional<CheckpointNote> note_;
    std::optional<std::uint64_t> acknowledged_;  ///< commits
    std::optional<Manifest> manifest_;
    std::vector<Source> sources_;
    std::uint64_t whole_commits_ = 0;  ///< none is missing up to this one
    std::uint64_t last_commit_ = 0;
    bool has_gap_ = false;
};

}  // namespace dynamo::rocks
