// Finds the data blocks of a table file whose index and key list are both lost.
//
// A block has no header. So each offset is parsed as the start of one, which tells where it would
// end; the checksum there decides.
//
// Shape:   the whole file is in memory
// Threads: thread-safe
// Errors:  read errors are the directory's
#pragma once

#include "daemon/storage/rocks/files/sorted_table.h"

namespace dynamo::rocks {

/// Returns the intact blocks that have only such keys. The disk may have put some of them there
/// from an older file.
[[nodiscard]] std::vector<BlockPlace> carve_data_blocks(SortedTable& table, const KeyRange& keys);

}  // namespace dynamo::rocks
