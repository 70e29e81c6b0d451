// The files of the tables, and the catalog that names them.
//
// A file is created in a transaction of its own, at the latest before the first write to its table,
// so its handle stays valid when the owner's transaction is rolled back. The catalog's row, written
// in the owner's transaction, makes the table's rows valid. Dropping a table only changes that row,
// so it is quick however large the table is. After the commit, workers delete the old file and
// create the next one (file_work.h). Only a write that comes sooner waits for that.
//
// The next open deletes files that a crash left behind. The 512 tables that were used last stay
// open. With more, the library is slow: it searches a list of the open ones whenever it opens one
// or writes a page, so starting and stopping with 16,384 partitions took minutes.
//
//     catalog.db:  "commits"      → "17": number of commits
//                                   "17 3/9216": the last row of a journal is there in the log
//                  "log-0"        → "3/5120": journal 0 begins there in the log (journal.h)
//                  "objects-0017" → "0": its file is objects-0017.db
//                                   "2": its file is objects-0017.2.db, after two drops
//                                   "2 empty": as "2", with nothing written since the drop
//                                   no row: "0 empty"
//
// Threads: one owner at a time
// Errors:  as storage.h; corrupt when a file that the catalog names is missing or is no B-tree
#pragma once

#include <db_cxx.h>

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "daemon/storage/bdb/environment.h"
#include "daemon/storage/bdb/file_work.h"
#include "daemon/storage/storage.h"

namespace dynamo {

class BdbTables {
  private:
    struct CloseDb {
        std::atomic<std::size_t>* open;  ///< number of open handles
        void operator()(Db* db) const;
    };

  public:
    using DbHandle = std::unique_ptr<Db, CloseDb>;

    explicit BdbTables(BdbEnvironment& environment);

    /// Reads the catalog and deletes files that it does not name.
    [[nodiscard]] Result<void> open();
    /// Creates the files of all tables, including those of the expected partitions.
    [[nodiscard]] Result<void> make_all();

    /// Has the files made that dropped tables lack.
    void prepare_dropped();
    /// These three are as in BdbFileWork.
    void finish_file_work() { file_work_.finish(); }
    void remove_due() { file_work_.remove_due(); }
    [[nodiscard]] bool is_being_made(const std::string& name) const {
        return file_work_.is_being_made(name);
    }

    /// Number of commits that recovery found.
    [[nodiscard]] std::uint64_t commits() const { return commits_; }
    /// Place of the last row that a journal has in the log, as recovery found it.
    [[nodiscard]] const std::optional<DbLsn>& log_end() const { return log_end_; }
    [[nodiscard]] Result<void> set_commits(DbTxn* transaction, std::uint64_t commits,
                                           const std::optional<DbLsn>& log_end);

    /// Where each journal begins in the log, if it has rows there.
    using LogStarts = std::array<std::optional<DbLsn>, 2>;
    [[nodiscard]] const LogStarts& log_starts() const { return log_starts_; }
    /// Without `start`, the journal has no rows in the log any more.
    [[nodiscard]] Result<void> set_log_start(DbTxn* transaction, std::uint16_t journal,
                                             std::optional<DbLsn> start);

    /// Returns the table's file, or nullptr when nothing was ever written to it.
    [[nodiscard]] Result<Db*> to_read(Table table);
    /// The same, before a row is erased.
    [[nodiscard]] Result<Db*> to_erase(Table table);
    /// Returns the table's file, and creates it if necessary.
    [[nodiscard]] Result<Db*> to_write(DbTxn* transaction, Table table);
    [[nodiscard]] Result<void> drop(DbTxn* transaction, Table table);

    /// The table has its rows in a file that is put there before the next open.
    [[nodiscard]] Result<void> adopt(Table table, std::uint32_t generation);

    /// A file that is not the table's yet.
    struct NewFile {
        std::uint32_t generation = 0;
        DbHandle handle;
        bool is_dense = true;  ///< its rows came in the order of their keys, and none was erased
    };
    /// Has a worker create one; it has no handle yet.
    [[nodiscard]] NewFile order_file(Table table);
    /// Gives it its handle. That waits for the disk while is_being_made().
    [[nodiscard]] Result<void> open_ordered(Table table, NewFile& file);
    /// Both at once.
    [[nodiscard]] Result<NewFile> make_file(Table table);
    /// When a file is deleted that was replaced. A damaged one must not be read or written again.
    enum class Deletion : std::uint8_t { later, at_once };
    /// The table has its rows in this file from now on; the old one is deleted after the commit.
    [[nodiscard]] Result<void> replace(DbTxn* transaction, Table table, NewFile& file,
                                       Deletion deletion);
    /// Deletes a file that did not become the table's.
    void remove(Table table, NewFile file);

    /// Whether the table was a dense file, and has not changed since: a copy would be no smaller.
    [[nodiscard]] bool is_dense(Table table) { return file(table).is_dense; }
    void note_dense(Table table) { file(table).is_dense = true; }
    /// Returns for how long the table has not been written, as far as earlier calls can tell.
    [[nodiscard]] std::chrono::steady_clock::duration quiet_for(Table table);

    /// Returns the first table with rows from number `index` on, and its number.
    [[nodiscard]] std::optional<std::pair<Table, std::size_t>> filled_from(std::size_t index) const;

    /// Whether the present transaction has replaced a file with Deletion::at_once.
    [[nodiscard]] bool deletes_at_once() const;

    /// Returns the tables that have rows as of the last commit. Thread-safe.
    [[nodiscard]] std::set<Table> committed_tables() const;
    /// Called after the owner's transaction was committed or rolled back.
    void committed();
    void rolled_back();
    /// Called when no transaction and no scan is running: tables that were used may be closed.
    void settled() { ++turn_; }

    /// Returns the table's file if it is open.
    [[nodiscard]] Db* if_open(Table table) { return file(table).handle.get(); }
    [[nodiscard]] bool is_filled(Table table) { return file(table).filled; }
    /// "objects-0017.db", for messages.
    [[nodiscard]] std::string file_of(Table table) const;

  private:
    struct File {
        std::uint32_t generation = 0;
        std::uint32_t newest = 0;  ///< highest generation that has a file or had one
        bool filled = false;       ///< has rows, as the present transaction sees it
        DbHandle handle = {};
        std::uint64_t used = 0;  ///< turn of the last use
        bool is_dense = false;   ///< when it was copied or looked at, and has not changed since
        bool is_changed = true;  ///< since the last call of quiet_for()
        std::chrono::steady_clock::time_point quiet_since = {};
    };

    /// A change of the catalog by the present transaction.
    struct Change {
        Table table;
        bool dropped = false;  ///< otherwise it was filled
        File before = {};      ///< the dropped file
        Deletion deletion = Deletion::later;
    };

    [[nodiscard]] File& file(Table table);
    static void note_change(File& file);
    [[nodiscard]] Result<DbHandle> open_file(const std::string& name, bool create);
    [[nodiscard]] int try_to_open(const std::string& name, bool create, DbHandle& db);
    /// Returns false when every open table is in use.
    [[nodiscard]] bool close_idle();
    [[nodiscard]] Result<void> open_handle(Table table, File& file);
    [[nodiscard]] Result<void> read_catalog();
    [[nodiscard]] Result<void> read_row(BytesView name, BytesView value);
    [[nodiscard]] Result<void> write_row(DbTxn* transaction, BytesView name, BytesView value);
    void remove_leftovers();
    void remove_later(DbHandle handle, std::string name);

    BdbEnvironment& environment_;
    std::atomic<std::size_t> open_ = 0;  ///< handles
    DbHandle catalog_;
    std::uint64_t commits_ = 0;
    LogStarts log_starts_;  ///< as the catalog had them at the start
    std::optional<DbLsn> log_end_;
    std::vector<File> files_;  ///< hints first, then objects by partition
    std::vector<Change> changes_;
    mutable std::mutex filled_lock_;
    std::set<Table> filled_;  ///< as of the last commit
    std::uint64_t turn_ = 1;
    std::size_t closed_last_ = 0;  ///< where the search for an idle table continues
    BdbFileWork file_work_;        ///< last, so that its jobs end before all else
};

}  // namespace dynamo
