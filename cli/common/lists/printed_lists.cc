#include "cli/common/lists/printed_lists.h"

#include <algorithm>

namespace dynamo::cli {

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

}  // namespace dynamo::cli
