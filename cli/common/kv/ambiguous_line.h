// Decides whether a line of a list is a key with TABs, or a row of dyn-keys --format tsv.
//
//     meter7 TAB 2026 TAB 1 TAB 15      one key; or meter7, its siblings, tombstone and partition
//
// Threads: value type
// Errors:  bad_request if both keys exist
#pragma once

#include <optional>
#include <string>

#include "cli/common/lists/line.h"
#include "cli/common/tool/options.h"

namespace dynamo::cli {

struct AmbiguousLine {
    std::string whole;
    std::string first_cell;

    /// Returns none if the line has only one reading.
    [[nodiscard]] static std::optional<AmbiguousLine> from(const CommonOptions& common,
                                                           const Line& line);

    /// Whether dyn-keys could have printed it: with few siblings, and the first cell's partition.
    [[nodiscard]] bool is_valid_row() const;
    /// Returns the key that the line names. `first_cell_exists` counts only if `whole_exists`.
    [[nodiscard]] Result<std::string> choose(bool whole_exists, bool first_cell_exists) const;
};

}  // namespace dynamo::cli
