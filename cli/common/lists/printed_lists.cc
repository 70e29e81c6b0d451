#include "cli/common/lists/printed_lists.h"

#include <algorithm>
#include <string>
#include <vector>

#include "cli/common/lists/table_layout.h"

namespace dynamo::cli {
namespace {

/// Splits at every comma, semicolon and TAB, and drops quotes. Returns none for a line without
/// them.
std::vector<std::string> guessed_cells(std::string_view line) {
    if (line.find_first_of(",;\t") == std::string_view::npos) return {};
    std::vector<std::string> cells(1);
    for (const char byte : line) {
        if (byte == ',' || byte == ';' || byte == '\t')
            cells.emplace_back();
        else if (byte != '"')
            cells.back() += byte;
    }
    std::ranges::transform(cells, cells.begin(), folded_title);
    return cells;
}

/// A number as a spreadsheet may show it: 5, -5.0, 1.200, 1 200, 5% or 1E+06.
bool is_amount(std::string_view cell) {
    cell.remove_prefix(cell.starts_with('-') || cell.starts_with('+') ? 1 : 0);
    cell = cell.substr(0, cell.find("e+"));
    constexpr int dots_of_address = 3;
    return cell.find_first_of("0123456789") != std::string_view::npos &&
           cell.find_first_not_of("0123456789. '%") == std::string_view::npos &&
           std::ranges::count(cell, '.') < dots_of_address;
}

}  // namespace

std::optional<bool> has_printed_titles(std::string_view text, bool is_last) {
    const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
    const bool is_whole = is_last || line.size() < text.size();
    for (const std::string_view titles :
         {"key,value", "key,siblings,tombstone,partition", "bytes,key"}) {
        if (is_whole && line == titles) return true;
        if (!is_whole && titles.starts_with(line)) return std::nullopt;
    }
    return false;
}

bool is_listing_tail(std::string_view cells) {
    return cells.find_first_not_of("0123456789\t") == std::string_view::npos &&
           std::ranges::count(cells, '\t') == 2 &&
           (cells == "\t\t" || cells.contains("\t0\t") || cells.contains("\t1\t"));
}

std::string_view without_listing_tail(std::string_view line) {
    const auto tab = line.find('\t');
    return tab != std::string_view::npos && is_listing_tail(line.substr(tab + 1))
               ? line.substr(0, tab)
               : line;
}

bool opens_quoted_cell(std::string_view line) {
    const auto quote = line.find("\t\"");
    return quote != std::string_view::npos && std::ranges::count(line.substr(quote), '"') % 2 == 1;
}

bool has_key_title(std::string_view line) {
    return std::ranges::count(guessed_cells(line), "key") > 0;
}

bool has_amount_cell(std::string_view line) {
    const std::vector<std::string> cells = guessed_cells(line);
    return !cells.empty() && (cells.back().empty() || std::ranges::any_of(cells, is_amount));
}

bool is_comment(std::string_view line) {
    return line == "#" || (line.starts_with('#') && line.contains(' '));
}

}  // namespace dynamo::cli
