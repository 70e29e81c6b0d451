// Saves all that is left of one table: from its file, and from the log.
//
// Shape:   all rows in memory
// Threads: one owner at a time
// Errors:  storage, if the file is there but cannot be read; those of the log
#pragma once

#include "daemon/storage/salvage/log_rows.h"
#include "daemon/storage/salvage/table_reader.h"

namespace dynamo {

struct TableSource {
    TableFile file;
    std::filesystem::path path;  ///< may be missing
    ExpectedPages expected;
    /// The file has all changes. Otherwise it is as a crash left it.
    bool is_recovered = false;
    bool is_new = false;  ///< it had no rows at the last checkpoint
};

struct SalvagedTable {
    std::map<Bytes, Bytes, std::less<>> rows;  ///< `damaged_value` if only the key is left
    bool is_complete = true;
    std::size_t damaged_rows = 0;
    std::size_t damaged_pages = 0;
    /// The file is intact, and the log has nothing that it lacks.
    bool is_unchanged = false;
    Lsn newest = 0;  ///< of its pages
};

/// Is called only if the file alone is not enough.
using GetLogRows = std::function<Result<const LogRows*>()>;

[[nodiscard]] Result<SalvagedTable> salvage_table(const TableSource& source, const RowRules& rules,
                                                  const GetLogRows& get_log,
                                                  const SkipUnreadable& skip = {});

}  // namespace dynamo
