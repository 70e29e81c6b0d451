// Gives the space of erased rows back to the disk.
//
// The file of a B-tree never shrinks: space of erased rows can only be used again by new rows of
// the same table. So when more than half of a file is unused, the table's rows are copied to a new
// file, a few at a time, and the old one is deleted. Until then the old file is the table, and a
// change of a row that was copied already is made in both. The next open deletes an unfinished copy
// like any file that the catalog does not name.
//
// Rows that come in any order leave a third of each page empty, which the next rows need. When a
// table has not been written for an hour, that space is given back too.
//
// How much of a file is used is estimated from some of its pages. Rows would not tell: a few large
// ones may take most of the space.
//
// On a disk with slow reads an estimate takes many steps, and a step copies fewer rows. That does
// not hold while the disk is nearly full.
//
// Threads: one owner at a time
// Errors:  as storage.h
#pragma once

#include <db_cxx.h>

#include <chrono>
#include <cstdint>
#include <optional>

#include "daemon/storage/bdb/environment.h"
#include "daemon/storage/bdb/tables.h"
#include "daemon/storage/storage.h"
#include "libdynamo/base/random.h"

namespace dynamo {

class BdbRepack {
  public:
    BdbRepack(BdbEnvironment& environment, BdbTables& tables)
        : environment_(environment), tables_(tables) {}

    /// Called between transactions. Looks at one table after the other; returns whether this one
    /// needs more work. `room`: how many bytes a copy and its log may take.
    [[nodiscard]] Result<bool> look(std::uint64_t room, bool is_short);
    /// Whether rows are to be copied; not if there is no room for them any more.
    [[nodiscard]] bool is_copying(std::uint64_t room) const;
    /// Copies the next rows. With the last one, the copy becomes the table.
    [[nodiscard]] Result<void> copy_some(DbTxn* transaction, bool is_short);

    /// Called after each change of a table: makes it in the copy too, if that has the row already.
    [[nodiscard]] Result<void> also_put(DbTxn* transaction, Table table, BytesView key,
                                        BytesView value);
    [[nodiscard]] Result<void> also_erase(DbTxn* transaction, Table table, BytesView key);
    void dropped(Table table);

    /// Called after the owner's transaction was committed or rolled back.
    void committed();
    void rolled_back();

  private:
    using Clock = std::chrono::steady_clock;
    /// The pages of a table that an estimate has read so far.
    struct Sample {
        Table table;
        std::uint64_t pages = 0;
        std::uint64_t used_bytes = 0;
    };
    struct Copy {
        Table table;
        BdbTables::NewFile file;
        Bytes last;             ///< all rows up to this key are in the copy
        Bytes next_last;        ///< the same, as the present transaction sees it
        bool is_void = false;   ///< the table was dropped, or the copy failed
        bool is_table = false;  ///< the present transaction has made it the table
    };

    [[nodiscard]] bool is_valid() const { return copy_ && copy_->file.handle && !copy_->is_void; }
    /// Bytes of a table, also of pages that are not in its file yet.
    struct Space {
        std::uint64_t all = 0;
        std::uint64_t used = 0;
    };
    /// Returns whether the copy has a file, or soon will.
    [[nodiscard]] Result<bool> await_file();
    [[nodiscard]] bool may_have_gaps(Table table) const;
    [[nodiscard]] std::optional<Table> next_table();
    [[nodiscard]] Clock::time_point end_of_step(bool is_short) const;
    /// Adds pages to the sample, one at least. Returns none if it is not complete in time.
    [[nodiscard]] Result<std::optional<Space>> estimate(Sample& sample, Db& db,
                                                        Clock::time_point until);
    [[nodiscard]] bool has(Table table, BytesView key) const;
    [[nodiscard]] Error error(int code, Table table) const;

    BdbEnvironment& environment_;
    BdbTables& tables_;
    std::size_t next_ = 0;  ///< number of the table that look() sees next
    std::size_t looks_ = 0;
    std::optional<Sample> sample_;
    std::optional<Copy> copy_;
    Random random_{1};  ///< chooses pages
};

}  // namespace dynamo
