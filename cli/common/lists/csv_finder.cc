#include "cli/common/lists/csv_finder.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "cli/common/io/output.h"
#include "cli/common/lists/csv.h"
#include "cli/common/lists/json_item.h"

namespace dynamo::cli {
namespace {

constexpr std::string_view delimiters = ",;\t";

std::string delimiter_name(char delimiter) {
    return delimiter == '\t' ? "TAB" : std::string(1, delimiter);
}

/// Removes the empty cells that a spreadsheet may write at the end of a row.
void drop_empty_cells(std::vector<std::string>& cells, std::size_t wanted) {
    while (cells.size() > wanted && cells.back().empty()) {
        cells.pop_back();
    }
}

}  // namespace

void CsvFinder::refuse(const std::string& what) {
    failure_ = Error{Code::bad_request, fmt::format("line {} {}", line_, what)};
}

bool CsvFinder::is_in_quotes() const {
    return std::ranges::any_of(open_, [](const CsvRow& row) { return row.is_in_quotes(); });
}

/// Chooses the reading of a row from those with each delimiter.
std::optional<CsvRow> CsvFinder::chosen(std::vector<CsvRow> rows) {
    const CsvRow first = rows.front();
    std::erase_if(rows, [](const CsvRow& row) { return !row.problem().empty(); });
    if (rows.empty()) {
        refuse(first.problem());
        return std::nullopt;
    }
    const auto whole =
        std::ranges::find_if(rows, [](const CsvRow& row) { return row.cells().size() == 1; });
    std::optional<CsvRow> undivided = whole == rows.end() ? std::nullopt : std::optional(*whole);
    std::erase_if(rows, [](const CsvRow& row) { return row.cells().size() == 1; });
    if (std::ranges::any_of(rows, [this](const CsvRow& row) { return is_header(row); })) {
        std::erase_if(rows, [this](const CsvRow& row) { return !is_header(row); });
    }
    // Cells have commas far more often than TABs.
    if (rows.size() > 1 && layout_.is_named() && rows.back().delimiter() == '\t') {
        rows.erase(rows.begin(), rows.end() - 1);
    }
    if (rows.size() > 1) {
        refuse(
            fmt::format("can be divided at '{}' and at '{}'; begin the file with the titles "
                        "of its columns, key and value, or with a line such as sep=;",
                        delimiter_name(rows[0].delimiter()), delimiter_name(rows[1].delimiter())));
        return std::nullopt;
    }
    if (rows.empty()) {
        return undivided;
    }
    delimiter_ = rows.front().delimiter();
    return std::move(rows.front());
}

std::optional<CsvRow> CsvFinder::row_at(std::string_view here, bool last) {
    if (open_.empty()) {
        for (const char delimiter : delimiters) {
            if (delimiter_.value_or(delimiter) == delimiter) {
                open_.emplace_back(delimiter, spaced_);
            }
        }
    }
    bool is_whole = true;
    for (CsvRow& row : open_) {
        is_whole = row.read(here, last) && is_whole;
    }
    if (!is_whole && here.size() > longest_) {
        refuse(fmt::format("has more than {} MiB, or a double quote without a closing one",
                           longest_ >> 20));
        return std::nullopt;
    }
    return is_whole ? chosen(std::exchange(open_, {})) : std::nullopt;
}

bool CsvFinder::settles_form(CsvRow& row, std::string_view text) {
    const std::string first = folded_title(row.cells().front());
    const bool is_alone =
        std::ranges::all_of(row.cells() | std::views::drop(1), &std::string::empty);
    if (items_ == 0 && titles_.empty() && is_alone && first.starts_with("sep=")) {
        const char named = first.size() == 5 ? first[4] : row.delimiter();
        if (delimiters.find(named) == std::string_view::npos) {
            refuse(fmt::format("names the separator '{}'; commas, semicolons and TABs are read",
                               printable(first.substr(4))));
        }
        delimiter_ = named;
        return true;
    }
    // Joined files repeat their titles.
    repeats_titles_ = repeats_titles_ || (!titles_.empty() && text == titles_);
    if (row.is_blank() || (!titles_.empty() && text == titles_)) {
        return true;
    }
    if (!titles_.empty() || (items_ > 0 && (layout_.is_named() || !is_header(row)))) {
        return false;
    }
    if (items_ > 0) {
        refuse("has the titles of the columns, but is not the first; remove the lines above it");
        return true;
    }
    const auto is_titles = layout_.begin_with(row.cells());
    if (!is_titles) {
        refuse(is_titles.error().message);
    } else if (*is_titles) {
        titles_ = text;
        spaced_ = row.cells().size() > 1 && row.cells()[1].starts_with(' ');
    }
    return is_titles.value_or(true);
}

Line CsvFinder::item_of(CsvRow& row) {
    // As the tools print it with --format tsv.
    const bool is_tsv = layout_.is_named() && delimiter_ == '\t';
    auto& cells = row.cells();
    drop_empty_cells(cells, layout_.width());
    Line line{.number = line_, .is_row = true};
    for (std::string& cell : cells) {
        unify_line_ends(cell, row.line_end().empty() ? line_end_ : row.line_end());
        if (!is_tsv) {
            remove_csv_guard(cell);
        }
    }
    // Without titles, the last columns of a TSV file may be optional.
    if (cells.size() > layout_.width() && !(is_tsv && titles_.empty() && layout_.has_named_key())) {
        line.wrong =
            Error{Code::bad_request,
                  fmt::format("the line has {} cells instead of {}; write double quotes "
                              "around text with a '{}'",
                              cells.size(), layout_.width(), delimiter_name(row.delimiter()))};
    }
    if (const auto taken = layout_.take(cells, line); !taken) {
        refuse(taken.error().message);
    }
    if (KeyObject object = key_object(is_tsv ? line.text : ""); !object.key.empty()) {
        line.text = std::move(object.key);
        line.is_key = true;
    }
    return line;
}

std::optional<Line> CsvFinder::next(std::string_view here, bool last, std::size_t& taken) {
    taken = 0;
    while (!failure_ && taken < here.size()) {
        const std::string_view rest = here.substr(taken);
        if (open_.empty() && rest.starts_with(byte_order_mark)) {
            taken += byte_order_mark.size();
            continue;
        }
        if (open_.empty() && !last && byte_order_mark.starts_with(rest)) {
            return std::nullopt;
        }
        auto row = row_at(rest, last);
        if (!row) {
            return std::nullopt;
        }
        const std::string_view text = rest.substr(0, row->length());
        std::optional<Line> line;
        if (!settles_form(*row, text)) {
            line = item_of(*row);
            ++items_;
        }
        if (failure_) {
            return std::nullopt;
        }
        taken += row->length();
        line_ += static_cast<std::uint64_t>(
            std::ranges::count(text, row->line_end() == "\r" ? '\r' : '\n'));
        line_end_ = row->line_end();
        if (line) {
            return line;
        }
    }
    return std::nullopt;
}

std::string CsvFinder::remark() const {
    const std::string repeated =
        repeats_titles_ ? "lines that repeat the titles were left out; quote a cell to store one"
                        : "";
    const auto unused = layout_.unused_titles();
    return unused.empty()
               ? repeated
               : fmt::format("columns that are not used: {}{}{}", fmt::join(unused, ", "),
                             repeated.empty() ? "" : "; ", repeated);
}

std::optional<bool> CsvFinder::has_titles(std::string_view here, bool last) {
    constexpr std::size_t longest_titles = 65536;
    CsvFinder finder(ListKind::keys, longest_titles);
    std::size_t taken = 0;
    const auto item = finder.next(here, last, taken);
    if (!finder.titles_.empty()) {
        return true;
    }
    return item || finder.failure_ || last ? std::optional(false) : std::nullopt;
}

}  // namespace dynamo::cli
