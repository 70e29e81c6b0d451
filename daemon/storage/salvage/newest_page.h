// Finds the last change that any table file of a store has.
//
// A page reaches the disk only after its log record. But a file-by-file copy of a running store may
// take the log first and a table later. Recovery would not notice: it reads only the logged pages.
//
// Threads: thread-safe
// Errors:  storage, if a file cannot be read
#pragma once

#include "daemon/fs/input_file.h"
#include "daemon/storage/salvage/page.h"

namespace dynamo {

/// Returns the highest LSN of all intact pages. It reads every table file whole.
[[nodiscard]] Result<Lsn> newest_page_in(const std::filesystem::path& directory,
                                         const SkipUnreadable& skip = {});

}  // namespace dynamo
