#include "cli/common/lists/csv.h"

#include <algorithm>

#include "cli/common/lists/line.h"

namespace dynamo::cli {
namespace {

/// Whether the text is a negative number, which a spreadsheet keeps.
bool is_negative_number(std::string_view text) {
    const std::string_view digits = text.substr(1);
    const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
    return text.starts_with('-') && !digits.empty() && is_digit(digits.front()) &&
           is_digit(digits.back()) && std::ranges::count(digits, '.') <= 1 &&
           std::ranges::all_of(digits, [&](char c) { return is_digit(c) || c == '.'; });
}

bool begins_formula(std::string_view text) {
    return !text.empty() && std::string_view("=+-@").find(text.front()) != std::string_view::npos;
}

/// Whether the text would be read without its first byte.
bool looks_guarded(std::string_view text) {
    return text.starts_with('\'') && (begins_formula(text.substr(1)) || text.starts_with("''"));
}

}  // namespace

std::string csv_line(const std::vector<std::string_view>& cells) {
    std::string line;
    for (const std::string_view text : cells) {
        line += line.empty() ? "" : ",";
        const bool guarded =
            (begins_formula(text) && !is_negative_number(text)) || looks_guarded(text);
        const bool quoted = text.find_first_of(",;\t\"\r\n") != std::string_view::npos ||
                            text.starts_with(' ') || text.ends_with(' ') ||
                            text.starts_with(byte_order_mark);
        line += quoted ? "\"" : "";
        line += guarded ? "'" : "";
        for (const char byte : text) {
            line.append(byte == '"' ? 2 : 1, byte);
        }
        line += quoted ? "\"" : "";
    }
    return line + '\n';
}

void remove_csv_guard(std::string& cell) {
    if (looks_guarded(cell)) {
        cell.erase(0, 1);
    }
}

}  // namespace dynamo::cli
