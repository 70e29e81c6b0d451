// Finds the older dumps that an incremental one needs, in its directory, and opens them for
// dyn-dump --since.
//
// Threads: one owner
// Errors:  as input.h; bad_request for a missing link
#pragma once

#include <string>
#include <vector>

#include "dynamo/dump_chain.h"

namespace dynamo::cli {

/// Returns the paths of the chain that ends with this dump, the full one first.
[[nodiscard]] Result<std::vector<std::string>> chain_ending_in(const std::string& path);

/// Reads all of a dump that is compressed, or of an older release. Of that, a full one gets its
/// keys counted.
[[nodiscard]] Result<DumpEnd> read_end(const std::string& path);

/// Copies a dump that is compressed, or has no index, to a temporary file first.
[[nodiscard]] Result<DumpChain> open_chain(const std::vector<std::string>& paths);

}  // namespace dynamo::cli
