// Finds the last update of each row of one table, in sources that may have lost some.
//
// An older record must not stand in for a lost one. It has its versions, but tombstone GC may have
// removed what superseded them, and then a deleted value would spread to the other owners.
//
//     the key list names the key     only the key is kept, and the node repairs the record
//     the key is in a hole           the record is kept, and the table is *outdated*
//     neither                        the record is the last one
//
// Shape:   all rows in memory
// Threads: one owner at a time
#pragma once

#include <span>

#include "daemon/storage/rocks/salvage/source.h"
#include "daemon/storage/row_rules.h"

namespace dynamo::rocks {

struct MergedRow {
    enum class State : std::uint8_t { present, erased, lost, in_hole };
    State state = State::erased;
    Bytes value;
    std::uint64_t sequence = 0;
    std::size_t source = 0;
    bool is_in_intact_file = false;  ///< the intact files alone have the row in this state

    [[nodiscard]] bool has_value() const {
        return state == State::present || state == State::in_hole;
    }
};

struct MergedTable {
    std::map<Bytes, MergedRow> rows;  ///< by their keys in RocksDB
    bool is_complete = true;
};

/// What the order of the sources says. Without a manifest, they may also include both the input and
/// the output of a compaction.
enum class SourceOrder : std::uint8_t { older_updates_first, older_files_first };

[[nodiscard]] MergedTable merge_table(Table table, std::span<const Source> sources,
                                      SourceOrder order, StoreDirectory& directory,
                                      const RowRules& rules);

}  // namespace dynamo::rocks
