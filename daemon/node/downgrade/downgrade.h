// Removes the calls from all records and hints of a store, so that releases before 0.15.0 read
// them.
//
// Objects and their digests stay as they are, and so do the Merkle trees. It may be interrupted and
// run again.
//
// Threads: one owner at a time; no node runs on the store
// Errors:  those of storage
#pragma once

#include <cstdint>

#include "daemon/storage/storage.h"

namespace dynamo {

/// Returns the number of rows that had calls. They are on the disk when it returns.
[[nodiscard]] Result<std::uint64_t> remove_calls(Storage& storage, std::uint16_t partitions);

}  // namespace dynamo
