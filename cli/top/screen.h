// Lays out dyn-top: the table of nodes first, by zone and with totals, then what is wrong.
//
// On a small terminal the least important columns go first, then the nodes that are up.
//
// Threads: any
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/io/terminal.h"
#include "dynamo/health.h"

namespace dynamo::cli {

/// What one node did since the last look; none: it did not answer, or was restarted meanwhile.
struct TopRow {
    std::string node;
    std::string state;
    bool answers = false;
    std::optional<double> puts;  ///< a second; deletes are puts
    std::optional<double> gets;
    std::optional<double> put_p99;  ///< microseconds
    std::optional<double> get_p99;
    std::uint64_t hints = 0;
    std::uint64_t stored = 0;
    std::uint64_t free = 0;
    std::optional<double> failed;  ///< requests a second
    std::string zone;
    std::string work;  ///< in the background
};

/// `size`: 0 for no limit.
[[nodiscard]] std::string top_screen(const ClusterHealth& health, std::int64_t wall_ms,
                                     const std::vector<TopRow>& rows, TerminalSize size);
[[nodiscard]] std::string top_tsv(const std::vector<TopRow>& rows);
/// Cuts lines and text to the size.
[[nodiscard]] std::string fitted(const std::string& text, TerminalSize size);

}  // namespace dynamo::cli
