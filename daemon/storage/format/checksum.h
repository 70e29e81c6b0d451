// Berkeley DB's checksum, computed eight bytes at a time.
//
// The library seals each page that it writes, checks each page that it reads, and seals each record
// of its log. Its own function multiplies once per byte, one after the other, which took more than
// a third of a node's time when the tables did not fit into its cache. This one returns the same
// numbers, so the files do not change.
//
// The library calls the function through the symbol table of the process, where the program's own
// definition comes first (ELF symbol interposition). If a build of the library does not do that, it
// uses its own function, and everything is correct but slower.
//
// Threads: thread-safe
#pragma once

#include <cstdint>

#include "libdynamo/base/bytes.h"

namespace dynamo {

[[nodiscard]] std::uint32_t bdb_checksum(BytesView bytes);

}  // namespace dynamo
