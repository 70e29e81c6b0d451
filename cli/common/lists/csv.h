// Writes the cells of CSV files (RFC 4180), so that a spreadsheet shows the text and `--format csv`
// reads the same bytes back.
//
//     cart:7,milk
//     note,"a comma, and ""quotes"""
//     sum,'=1+1
//
// Quotes stand around a cell with a comma, semicolon, TAB, line end, quote or outer space. An
// apostrophe stands before text that a spreadsheet would compute.
//
// Threads: any
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace dynamo::cli {

/// Returns a line with its line feed.
[[nodiscard]] std::string csv_line(const std::vector<std::string_view>& cells);

/// Removes the apostrophe that csv_line() wrote before a text.
void remove_csv_guard(std::string& cell);

}  // namespace dynamo::cli
