#include "cli/common/lists/text_finder.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <ranges>
#include <utility>

#include "cli/common/io/output.h"
#include "cli/common/lists/json_item.h"
#include "cli/common/lists/printed_lists.h"

namespace dynamo::cli {
namespace {

constexpr std::string_view exact_ways = "JSON lines and, with -0, items that end in NUL are exact";

struct Cell {
    std::string text;
    std::size_t end = 0;  ///< after the closing quote
};

/// Returns the cell whose opening quote is at `begin`; none if it is not closed.
std::optional<Cell> cell_at(std::string_view here, std::size_t begin) {
    Cell cell;
    for (std::size_t from = begin + 1;;) {
        const auto quote = here.find('"', from);
        if (quote == std::string_view::npos) {
            return std::nullopt;
        }
        cell.text += here.substr(from, quote - from);
        if (!here.substr(quote + 1).starts_with('"')) {
            cell.end = quote + 1;
            return cell;
        }
        cell.text += '"';
        from = quote + 2;
    }
}

/// Skips the empty cells that a spreadsheet may write at the end of a line.
std::size_t past_empty_cells(std::string_view here, std::size_t at) {
    return std::min(here.find_first_not_of('\t', at), here.size());
}

std::string_view without_empty_cells(std::string_view value) {
    return value.substr(0, value.find_last_not_of('\t') + 1);
}

bool is_line_end(std::string_view here, std::size_t at) {
    return at == here.size() || here[at] == '\n' || here[at] == '\r';
}

bool is_blank(std::string_view text) {
    return text.find_first_not_of(" \t") == std::string_view::npos;
}

/// Compares a title as people write it above a column.
bool is_word(std::string_view text, std::string_view word) {
    text = text.substr(0, text.find_last_not_of(' ') + 1);
    return std::ranges::equal(
        text, word, [](char a, char b) { return (a >= 'A' && a <= 'Z' ? a + 32 : a) == b; });
}

}  // namespace

std::size_t TextFinder::End::past() const {
    return at + (ending == Ending::none ? 0 : ending == Ending::crlf ? 2 : 1);
}

std::optional<TextFinder::Item> TextFinder::refuse(const std::string& what) {
    failure_ = Error{Code::bad_request, fmt::format("line {} {}", line_, what)};
    return std::nullopt;
}

std::optional<TextFinder::End> TextFinder::end_from(std::string_view here, std::size_t from,
                                                    bool last) const {
    // Look for the usual line end first, so that the other one is only searched in this line.
    const char usual = ending_ == Ending::cr ? '\r' : '\n';
    const char other = ending_ == Ending::cr ? '\n' : '\r';
    const auto far = std::min(here.find(usual, from), here.size());
    const auto at = std::min(here.substr(0, far).find(other, from), far);
    if (at == here.size()) {
        return last ? std::optional(End{at, Ending::none}) : std::nullopt;
    }
    if (here[at] == '\n') {
        return End{at, Ending::lf};
    }
    if (at + 1 == here.size() && !last) {
        return std::nullopt;  // a line feed may follow
    }
    return End{at, here.substr(at + 1).starts_with('\n') ? Ending::crlf : Ending::cr};
}

/// Lines that end in LF usually come from a program, where quotes belong to the value; others come
/// from a spreadsheet.
bool TextFinder::is_exact(Ending of_line) const {
    const Ending usual = ending_ == Ending::none ? of_line : ending_;
    return usual == Ending::lf || usual == Ending::none;
}

bool TextFinder::is_ambiguous_row(std::string_view line) {
    const auto tab = line.find('\t');
    const bool has_tail = without_listing_tail(line) != line;
    is_listing_ = items_ == 0 ? has_tail : is_listing_;
    all_have_tabs_ = all_have_tabs_ && tab != std::string_view::npos;
    if (is_listing_) {
        return !has_tail;
    }
    if (!pairs_ || tab == std::string_view::npos) {
        return all_have_tabs_ && opens_quoted_cell(line);
    }
    // Rows of dyn-keys --largest begin with a size, and those of dyn-watch have more cells.
    const std::string_view value = without_empty_cells(line.substr(tab + 1));
    const bool is_pair = all_have_tabs_ && (value.starts_with('"') || !value.contains('\t'));
    return !is_pair || (items_ == 0 && line.find_first_not_of("0123456789") == tab);
}

bool TextFinder::check_amount(std::string_view text, Line& line) {
    if (!may_be_csv_ || skipping_ || is_blank(text) || is_comment(text)) {
        return true;
    }
    const bool is_plain = !text.contains('\t') && !text.starts_with("{\"");
    all_have_commas_ =
        all_have_commas_ && is_plain && text.find_first_of(",;") != std::string_view::npos;
    if (!is_plain || !has_amount_cell(text)) {
        return true;
    }
    const std::string doubt = fmt::format(
        "may be a key and an amount: '{}'; for a table give --format csv, for whole lines "
        "--format tsv",
        shortened(std::string(text)));
    // One odd key must not end a stream of plain ones.
    if (all_have_commas_) {
        refuse(doubt);
    }
    line.wrong = Error{Code::bad_request, "the line " + doubt};
    return !failure_;
}

std::optional<TextFinder::Item> TextFinder::item_at(std::string_view here, bool last) {
    if (here.front() == '"' && !skipping_) {
        return quoted_key(here, last);
    }
    const auto end = end_from(here, scanned_, last);
    const std::size_t here_of_it = end ? end->at : here.size() - (here.back() == '\r' ? 1 : 0);
    if (here_of_it > longest_) {
        constexpr std::size_t shown = 1024;
        return Item{
            {.text = std::string(here.substr(0, std::min(longest_, shown))), .too_long = true},
            end.value_or(End{here_of_it})};
    }
    if (!end) {
        scanned_ = here_of_it;
        return std::nullopt;
    }
    const std::string_view line = here.substr(0, end->at);
    const auto tab = pairs_ ? line.find('\t') : std::string_view::npos;
    all_are_listed_ = all_are_listed_ && without_listing_tail(line) != line;
    if (kind_ == ListKind::keys && !skipping_ && !is_blank(line) && is_ambiguous_row(line)) {
        return refuse(fmt::format(
            "may be a row of a table; name the column of the keys with --key-column; {}",
            exact_ways));
    }
    Item item{{.text = std::string(is_listing_ ? without_listing_tail(line) : line.substr(0, tab))},
              *end};
    if (!check_amount(line, item.line)) {
        return std::nullopt;
    }
    if (is_listing_ && !pairs_) {
        item.line.whole_line = line;
    }
    if (tab == std::string_view::npos || skipping_) {
        return item;
    }
    if (line.substr(tab + 1).starts_with('"')) {
        return quoted_value(here, tab + 1, last, std::move(item));
    }
    item.line.value = without_empty_cells(line.substr(tab + 1));
    return item;
}

std::optional<TextFinder::Item> TextFinder::unclosed(std::string_view here, bool last) {
    if (!last && here.size() <= longest_) {
        in_quotes_ = true;
        return std::nullopt;
    }
    return refuse(fmt::format("has a double quote without a closing one; {}", exact_ways));
}

std::optional<TextFinder::Item> TextFinder::quoted_key(std::string_view here, bool last) {
    auto cell = cell_at(here, 0);
    if (!cell || (cell->end == here.size() && !last)) {
        return unclosed(here, last);
    }
    const auto end = end_from(here, cell->end, last);
    if (!end) {
        return unclosed(here, last);
    }
    const std::string_view line = here.substr(0, end->at);
    if (!pairs_ && line.find('\\') != std::string_view::npos && nlohmann::json::accept(line)) {
        return refuse(fmt::format(
            "can be a JSON string or a spreadsheet cell; jq -r prints keys without quotes; {}",
            exact_ways));
    }
    Item item{{.text = std::move(cell->text)}, *end, true};
    all_are_listed_ = all_are_listed_ && without_listing_tail(line) != line;
    if (is_line_end(here, cell->end)) {
        return item;
    }
    if (here[cell->end] == ',' || here[cell->end] == ';') {
        return refuse(fmt::format(
            "has text after a closing double quote; for a table give --format csv{}; {}",
            kind_ == ListKind::keys ? " and --key-column" : "", exact_ways));
    }
    if (!pairs_ || here[cell->end] != '\t') {
        return refuse(fmt::format("has text after a closing double quote; {}", exact_ways));
    }
    if (line.substr(cell->end + 1).starts_with('"')) {
        return quoted_value(here, cell->end + 1, last, std::move(item));
    }
    item.line.value = without_empty_cells(line.substr(cell->end + 1));
    return item;
}

std::optional<TextFinder::Item> TextFinder::quoted_value(std::string_view here, std::size_t begin,
                                                         bool last, Item item) {
    auto cell = cell_at(here, begin);
    const std::size_t after = cell ? past_empty_cells(here, cell->end) : 0;
    if (!cell || (after == here.size() && !last)) {
        return unclosed(here, last);
    }
    if (!is_line_end(here, after)) {
        if (here[cell->end] == '\t' || cell->end > item.end.at || item.quoted) {
            return refuse(fmt::format("has text after a closing double quote; {}", exact_ways));
        }
        // A spreadsheet would have quoted this and doubled the quotes, so it is plain text.
        item.line.value = here.substr(begin, item.end.at - begin);
        return item;
    }
    const bool exact = is_exact(item.end.ending);
    const bool needs_quotes =
        cell->text.find_first_of(exact ? "\t\r\n\"" : "\t\r\n\",") != std::string::npos;
    if (!needs_quotes && !item.quoted && exact) {
        item.line.value = without_empty_cells(here.substr(begin, item.end.at - begin));
        return item;
    }
    if (!needs_quotes && !item.quoted) {
        return refuse(fmt::format(
            "has a value in unnecessary double quotes, which may or may not belong to it; {}",
            exact_ways));
    }
    const auto end = end_from(here, after, last);
    if (!end) {
        return unclosed(here, last);
    }
    item.end = *end;
    item.quoted = true;
    item.line.value = std::move(cell->text);
    return item;
}

bool TextFinder::agrees(const Item& item) {
    const Ending ending = item.end.ending;
    if (ending == Ending::none || ending == ending_) {
        return true;
    }
    if (ending_ == Ending::none) {
        ending_ = ending;
        return true;
    }
    const auto name = [](Ending of) {
        return of == Ending::lf ? "LF" : of == Ending::crlf ? "CR LF" : "CR";
    };
    refuse(
        fmt::format("ends in {}, the first line in {}; use the same line end everywhere, or an "
                    "exact format: {}",
                    name(ending), name(ending_), exact_ways));
    return false;
}

bool TextFinder::is_header(std::string_view key, std::string_view value) {
    return is_word(key, "key") && is_word(value, "value");
}

std::string TextFinder::wrong_titles(const Line& line) const {
    const std::string_view value = line.value ? std::string_view(*line.value) : "";
    if (is_header(line.text, value)) {
        return items_ > 0 && !had_header_ && !had_value_
                   ? "is the header 'key TAB value', but not the first line; remove the lines above"
                   : "";
    }
    bool has_key = is_word(line.text, "key");
    bool has_value = is_word(line.text, "value");
    for (const auto cell : std::views::split(value, '\t')) {
        has_key = has_key || is_word(std::string_view(cell), "key");
        has_value = has_value || is_word(std::string_view(cell), "value");
    }
    return items_ == 0 && !had_header_ && has_key && has_value
               ? "has other titles than 'key TAB value'; --format csv finds columns by their titles"
               : "";
}

bool TextFinder::check_key_title(const Line& line, std::string_view after, bool last) {
    if (!may_be_csv_ || had_key_ || line.value || !is_word(line.text, "key")) {
        return true;
    }
    if (after.find_first_not_of(" \r\n\t") == std::string_view::npos) {
        return last;
    }
    refuse(
        "may be a key or the title of a column; for a table give --format csv, for whole lines "
        "--format tsv");
    return false;
}

bool TextFinder::settle_header(const Item& item, std::string_view after, bool last,
                               bool& header) const {
    const Line& line = item.line;
    const bool may_be = line.value && is_header(line.text, *line.value);
    if (!may_be || (items_ > 0 && !had_header_)) {
        return true;
    }
    // A header needs other lines below it. Joined files have several headers.
    header = had_header_ || after.find_first_not_of(" \r\n\t") != std::string_view::npos;
    return header || last;
}

void TextFinder::pass(std::string_view text, const Item& item) {
    const char end = ending_ == Ending::cr ? '\r' : '\n';
    line_ += item.quoted ? static_cast<std::uint64_t>(std::ranges::count(text, end))
             : item.end.ending == Ending::none ? 0
                                               : 1;
    scanned_ = 0;
}

std::optional<Line> TextFinder::next(std::string_view here, bool last, std::size_t& taken) {
    taken = 0;
    while (!failure_ && taken < here.size()) {
        const std::string_view rest = here.substr(taken);
        if (scanned_ == 0 && !skipping_ && rest.starts_with(byte_order_mark)) {
            taken += byte_order_mark.size();
            continue;
        }
        if (scanned_ == 0 && !last && byte_order_mark.starts_with(rest)) {
            return std::nullopt;
        }
        auto item = item_at(rest, last);
        if (!item || !agrees(*item)) {
            return std::nullopt;
        }
        Line& line = item->line;
        const std::size_t past = item->end.past();
        bool is_header = false;
        if (const std::string wrong = wrong_titles(line); !wrong.empty()) {
            refuse(wrong);
            return std::nullopt;
        }
        if (!check_key_title(line, rest.substr(past), last) ||
            !settle_header(*item, rest.substr(past), last, is_header)) {
            return std::nullopt;
        }
        had_header_ = had_header_ || is_header;
        line.number = line_;
        pass(rest.substr(0, past), *item);
        taken += past;
        const bool was_skipping =
            std::exchange(skipping_, item->end.ending == Ending::none && line.too_long && !last);
        const bool blank = !item->quoted && !line.too_long && is_blank(line.text) &&
                           is_blank(line.value.value_or(""));
        if (was_skipping || blank || is_header) {
            continue;
        }
        ++items_;
        had_key_ = had_key_ || !is_comment(line.text);
        had_value_ = had_value_ || (line.value && !line.value->empty());
        in_quotes_ = false;
        if (item->quoted && ending_ != Ending::lf && ending_ != Ending::none) {
            const std::string_view written = ending_ == Ending::cr ? "\r" : "\r\n";
            unify_line_ends(line.text, written);
            if (line.value) {
                unify_line_ends(*line.value, written);
            }
        }
        const KeyObject object = key_object(line.text);
        if (object.kind == KeyObject::Kind::end) {
            continue;
        }
        if (object.kind == KeyObject::Kind::key) {
            line.object = std::exchange(line.text, object.key);
            line.is_key = true;
            line.wrong = object.wrong;
            line.unknown_fields = object.unknown_fields;
        }
        return line;
    }
    return std::nullopt;
}

}  // namespace dynamo::cli
