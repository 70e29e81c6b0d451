// Shows what a ring change still has to move: as a table, as JSON, or as a line of progress.
//
// Threads: one owner
#pragma once

#include <chrono>
#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <vector>

#include "cli/common/io/output.h"
#include "dynamo/transfers.h"

namespace dynamo::cli {

[[nodiscard]] Table transfers_table(const std::vector<NodeTransfer>& rows);
[[nodiscard]] nlohmann::ordered_json transfers_json(const RingView& ring,
                                                    const std::vector<NodeTransfer>& rows);

/// Calls wait_until_at_rest(), and shows its progress on a terminal.
[[nodiscard]] Result<std::uint64_t> wait_with_progress(Admin& admin, std::uint64_t ring,
                                                       std::chrono::milliseconds idle_timeout);

}  // namespace dynamo::cli
