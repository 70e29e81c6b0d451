// The journals of a buffer (buffer.h) as records of Berkeley DB's log.
//
// A row of any other table is written twice: to the log, and with a page of its table. A journal is
// only read by the next open, in order, so its rows stay where they were logged. They belong to the
// transaction that was open when they were written, and share its fate:
//
//     record:  type | number of the commit | which of its records | journal | key | value
//
// Recovery passes over the records, and scan() returns those of commits that were made. After a
// failed commit the next one has the same number; its first record makes the earlier ones void.
// Each commit has a record, so the log shows by itself where it ends.
//
// The catalog names the record where each journal begins, and the last one. The helper thread
// deletes log files, but none from there on (helper.h). Releases that know only format 1 would
// not find these rows, so the directory has format 2 while a journal has any. After a clean end
// both journals are empty, and an older release can open the directory, unless it has rows that
// such a release would misread: then it keeps format 3.
//
// Threads: one owner at a time; oldest() is thread-safe
// Errors:  as storage.h; corrupt when the log has a damaged record or a file of it is missing
#pragma once

#include <db_cxx.h>

#include <array>
#include <atomic>
#include <cstdint>

#include "daemon/storage/bdb/environment.h"
#include "daemon/storage/bdb/tables.h"
#include "daemon/storage/format/format.h"
#include "daemon/storage/format/table_files.h"
#include "daemon/storage/journal_entries.h"
#include "daemon/storage/storage.h"

namespace dynamo {

/// Closes a log cursor.
class LogCursor {
  public:
    explicit LogCursor(DbEnv& environment) : code_(environment.log_cursor(&cursor_, 0)) {}
    LogCursor(const LogCursor&) = delete;
    LogCursor& operator=(const LogCursor&) = delete;
    ~LogCursor() {
        if (code_ == 0) (void)cursor_->close(0);
    }
    /// Returns the library's code; the record is valid until the next call.
    [[nodiscard]] int get(DbLsn& place, Dbt& record, u_int32_t flags) {
        return code_ == 0 ? cursor_->get(&place, &record, flags) : code_;
    }

  private:
    DbLogc* cursor_ = nullptr;
    int code_;
};

class BdbJournal {
  public:
    BdbJournal(BdbEnvironment& environment, BdbTables& tables)
        : environment_(environment), tables_(tables) {}

    /// Takes over what the catalog says.
    [[nodiscard]] Result<void> open();
    /// Called after the last checkpoint.
    [[nodiscard]] Result<void> close();
    [[nodiscard]] Result<void> lock_out_older_releases(unsigned format);
    /// Writes the file of the format anew.
    [[nodiscard]] Result<void> restore_format() const;
    /// Returns the format that the directory has to have now.
    [[nodiscard]] unsigned format() const {
        return kept_format_ != 0 ? kept_format_
               : has_marked_     ? format_with_journals
                                 : format_without_journals;
    }

    /// `commit` is the number that the present transaction will get.
    [[nodiscard]] Result<void> put(DbTxn* transaction, std::uint64_t commit, std::uint16_t journal,
                                   BytesView key, BytesView value);
    [[nodiscard]] Result<void> drop(DbTxn* transaction, std::uint16_t journal);
    /// Logs a change of hints or notes once more, so that a salvage can read it without the table.
    [[nodiscard]] Result<void> repeat(std::uint64_t commit, Table table, Entry change,
                                      BytesView key, BytesView value);
    /// Writes records without content until the log has left the file of that number.
    [[nodiscard]] Result<void> fill_file(std::uint64_t commit, std::uint32_t number);
    /// Visits the rows of the commits up to `last`, in the order in which they were written.
    [[nodiscard]] Result<void> scan(std::uint16_t journal, BytesView first, std::uint64_t last,
                                    const Storage::Visit& visit) const;

    /// Makes the records of a rolled back transaction void, which had the same number.
    [[nodiscard]] Result<void> write_first_record(std::uint64_t commit);
    /// Called right before the transaction is committed. Returns the place of the last record; none
    /// if the journals are empty.
    [[nodiscard]] Result<std::optional<DbLsn>> before_commit(std::uint64_t commit);
    /// Called after the owner's transaction was committed or rolled back.
    void committed();
    void rolled_back();

    /// Returns the first place in the log that a journal needs; the largest number if none does.
    [[nodiscard]] Lsn oldest() const { return oldest_; }
    /// Returns the place of a record that is committed, and in its file; 0 if none is known.
    [[nodiscard]] Lsn last() const {
        return committed_.end ? make_lsn(committed_.end->file, committed_.end->offset) : 0;
    }

  private:
    [[nodiscard]] Result<DbLsn> write(std::uint64_t commit, std::uint16_t journal, BytesView key,
                                      BytesView value);
    void note_oldest();

    BdbEnvironment& environment_;
    BdbTables& tables_;
    /// Where the journals begin, and the last record.
    struct Extent {
        BdbTables::LogStarts starts;
        std::optional<DbLsn> end;
    };
    Extent extent_;     ///< as the present transaction sees it
    Extent committed_;  ///< as of the last commit
    std::atomic<Lsn> oldest_ = 0;
    std::uint32_t written_ = 0;  ///< records of the present transaction
    bool has_marked_ = false;    ///< set the directory's format
    bool has_named_calls_ = false;
    unsigned kept_format_ = 0;  ///< if the format does not depend on the journals: the format
    Bytes record_;
};

}  // namespace dynamo
