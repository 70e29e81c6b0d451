// Recognises the lists with columns that the tools print, so that they need no --format.
//
// Threads: any
#pragma once

#include <optional>
#include <string_view>

namespace dynamo::cli {

/// Returns whether the text begins with the titles of --format csv; none until that is known.
/// `is_last`: no more text follows.
[[nodiscard]] std::optional<bool> has_printed_titles(std::string_view text, bool is_last);

/// Returns whether these are the cells after the key in a line of dyn-keys --format tsv.
[[nodiscard]] bool is_listing_tail(std::string_view cells);
/// Returns the key's cell of such a line, and any other line as it is.
[[nodiscard]] std::string_view without_listing_tail(std::string_view line);

/// Returns whether a cell after the first has a double quote that the line does not close. The next
/// lines are then a part of that value, and no keys.
[[nodiscard]] bool opens_quoted_cell(std::string_view line);

/// Whether the line has several cells between commas, semicolons or TABs, of which one is "key".
[[nodiscard]] bool has_key_title(std::string_view line);
/// Whether one of such cells is a number, or the last one is empty.
[[nodiscard]] bool has_amount_cell(std::string_view line);
/// Whether the line looks like a remark of an export. A single word, such as #tag, does not.
[[nodiscard]] bool is_comment(std::string_view line);

}  // namespace dynamo::cli
