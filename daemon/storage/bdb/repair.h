// Replaces the damaged file of one table by a new one with the rows that are left, while the other
// tables stay in service.
//
// A file that cost rows is kept in the directory NAME.damaged-files beside the store.
//
// Shape:   the rows of the table are in memory, and go into one transaction
// Threads: one owner at a time
// Errors:  as storage.h; storage_full before anything is changed
#pragma once

#include "daemon/storage/bdb/tables.h"
#include "daemon/storage/format/kept_notes.h"
#include "daemon/storage/salvage/table_salvage.h"

namespace dynamo {

class BdbRepair {
  public:
    BdbRepair(BdbEnvironment& environment, BdbTables& tables, const KeptNotes& notes)
        : environment_(environment), tables_(tables), notes_(notes) {}

    /// Returns the tables whose files were hidden from recovery, the notes first. Deletes such
    /// files that no table needs.
    [[nodiscard]] Result<std::vector<Table>> hidden_tables();
    /// Called when the rewritten tables are committed.
    void remove_hidden();

    struct Position {
        DbTxn* transaction = nullptr;
        Lsn horizon = 0;            ///< of the last checkpoint
        std::uint64_t commits = 0;  ///< the log's records up to this one count
        Lsn last = 0;               ///< of a record that the log must have
    };
    [[nodiscard]] Result<Salvage> rewrite(Table table, const Position& position);

  private:
    /// The caches may have what the disk has lost.
    [[nodiscard]] std::optional<SalvagedTable> read_cached(Table table, DbTxn* transaction);
    [[nodiscard]] Result<SalvagedTable> read_file(Table table, const Position& position);
    [[nodiscard]] Result<void> write(Table table, const SalvagedTable& salvaged,
                                     DbTxn* transaction);
    void report(Table table, const SalvagedTable& salvaged);

    BdbEnvironment& environment_;
    BdbTables& tables_;
    const KeptNotes& notes_;
    std::map<Table, std::filesystem::path> hidden_;
};

}  // namespace dynamo
