// Writes a report about a cluster: one HTML page that needs no other file, script or network.
//
// What is wrong comes first, then the nodes, the ring and its history. The page follows the colours
// that the reader's system prefers, and can be printed.
//
// Threads: any
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/cluster/transfers.h"
#include "dynamo/health.h"

namespace dynamo::cli {

struct Report {
    ClusterHealth health;
    std::vector<NodeTransfer> transfers;  ///< what the last ring change still moves
    std::optional<KeyCount> keys;         ///< of the whole cluster; none: a partition was silent
    std::int64_t wall_ms = 0;             ///< when all this was asked
};

/// Asks all nodes.
[[nodiscard]] Result<Report> ask_report(Admin& admin);

[[nodiscard]] std::string report_html(const Report& report);

/// Returns the style sheet of the page, without the colours of the nodes.
[[nodiscard]] std::string_view report_style();

}  // namespace dynamo::cli
