// Writes a key and its value so that `dyn-put --batch --format tsv` reads back the same bytes.
//
//     cart:7  TAB  milk
//     note    TAB  "two lines,     a value with TAB or line ends, or one that begins with a double
//     in ""quotes"""               quote, stands in double quotes, as spreadsheets write it
//
// With --format csv it is a line of CSV (csv.h). With -0 each item ends in NUL, and all other bytes
// are written as they are.
//
// Threads: any
// Errors:  bad_request for bytes that cannot be written this way
#pragma once

#include <string>
#include <string_view>

#include "cli/common/tool/options.h"

namespace dynamo::cli {

/// Returns the value as the last cell of a line.
[[nodiscard]] std::string value_cell(std::string_view value);

/// Returns the item with its separator.
[[nodiscard]] Result<std::string> pair_line(const CommonOptions& common, std::string_view key,
                                            std::string_view value);

}  // namespace dynamo::cli
