#include "cli/common/lists/table_layout.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>
#include <set>

#include "cli/common/io/output.h"

namespace dynamo::cli {
namespace {

using Cells = TableLayout::Cells;

std::string trimmed_title(std::string_view cell) {
    const auto begin = std::min(cell.find_first_not_of(' '), cell.size());
    return std::string(cell.substr(begin, cell.find_last_not_of(' ') + 1 - begin));
}

std::optional<std::size_t> column_titled(const Cells& row, const std::string& name) {
    const auto found = std::ranges::find(row, folded_title(name), folded_title);
    return found == row.end() ? std::nullopt : std::optional<std::size_t>(found - row.begin());
}

std::optional<std::size_t> column_numbered(const Cells& row, const std::string& name) {
    std::size_t number = 0;
    const bool is_number = std::from_chars(name.data(), name.data() + name.size(), number).ptr ==
                           name.data() + name.size();
    return is_number && number >= 1 && number <= row.size() ? std::optional(number - 1)
                                                            : std::nullopt;
}

std::size_t filled_width(const Cells& row) {
    return static_cast<std::size_t>(
        row.rend() - std::find_if_not(row.rbegin(), row.rend(), std::mem_fn(&std::string::empty)));
}

/// They become the names of JSON fields.
Cells distinct_titles(const Cells& row) {
    Cells titles;
    std::set<std::string> taken = {""};
    for (std::size_t at = 0, width = filled_width(row); at < width; ++at) {
        std::string& title = titles.emplace_back(trimmed_title(row[at]));
        while (!taken.insert(title).second) title += fmt::format("_{}", at + 1);
    }
    return titles;
}

}  // namespace

std::string folded_title(std::string_view cell) {
    std::string text = trimmed_title(cell);
    std::ranges::transform(text, text.begin(), [](char c) {
        return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    });
    return text;
}

bool TableLayout::has_titles(const Cells& row) const {
    bool is_titled = false;
    for (const std::string& name : {key_name(), needs_value() ? value_name() : key_name()}) {
        if (column_numbered(row, name)) continue;
        if (!column_titled(row, name)) return false;
        is_titled = true;
    }
    return is_titled;
}

std::unexpected<Error> TableLayout::misfit(const std::string& what, const Cells& row) const {
    if (row.front().starts_with('#') && filled_width(row) == 1)
        return fail(Code::bad_request,
                    what + ", and looks like a comment; remove such lines with grep -v '^#'");
    constexpr std::size_t max_shown = 80;
    Cells shown;
    for (std::size_t at = 0; at < std::min(filled_width(row), max_shown); ++at)
        shown.push_back(fmt::format("{} '{}'", at + 1, shortened(trimmed_title(row[at]))));
    return fail(
        Code::bad_request,
        fmt::format("{}; its columns are {}{}; choose by title or number with --key-column{}", what,
                    fmt::join(shown, ", "), shown.size() < filled_width(row) ? ", ..." : "",
                    kind_ == ListKind::pairs     ? ", and --value-column or --row-json"
                    : kind_ == ListKind::amounts ? " and --value-column"
                                                 : ""));
}

Result<bool> TableLayout::begin_with(const Cells& row) {
    const bool is_header = has_titles(row) || wanted_.has_header || wanted_.row_as_json;
    const bool is_default = wanted_.key.empty() && wanted_.value.empty() && !wanted_.row_as_json;
    if (is_default && !has_titles(row) && filled_width(row) <= 2 && row != Cells{"bytes", "key"}) {
        may_be_wider_ = row.size() != 2;
        return is_header;
    }

    const auto column = [&](const std::string& name) {
        const auto titled = column_titled(row, name);
        const auto numbered = column_numbered(row, name);
        return !numbered || (is_header && titled) ? titled : numbered;
    };
    const auto key = column(key_name());
    const bool may_have_value = needs_value() || (kind_ == ListKind::amounts && is_header);
    value_ = may_have_value ? column(value_name()) : std::nullopt;
    // Any column but those of dyn-keys may be meant as the amount.
    const bool may_have_amount =
        kind_ == ListKind::amounts && is_default && filled_width(row) > 1 && !column("tombstone");
    if (!key || ((needs_value() || may_have_amount) && !value_))
        return misfit(fmt::format("has no column '{}'", key ? value_name() : key_name()), row);
    for (const std::string& name : {key_name(), value_ ? value_name() : key_name()})
        if (!column_numbered(row, name) &&
            std::ranges::count(row, folded_title(name), folded_title) > 1)
            return misfit("has the same title twice", row);
    key_ = *key;
    titles_ = is_header ? distinct_titles(row) : Cells();
    width_ = is_header ? std::max({titles_.size(), key_ + 1, value_.value_or(0) + 1}) : row.size();
    return is_header;
}

Result<void> TableLayout::take(Cells& row, Line& line) const {
    if (may_be_wider_ && filled_width(row) > 2)
        return misfit("has more cells than a key and a value, and the first row has no titles",
                      row);
    line.text = key_ < row.size() ? row[key_] : "";
    if (!wanted_.row_as_json) {
        if (value_ && *value_ < row.size())
            line.value = std::move(row[*value_]);
        else if (value_ && is_named() && needs_value())
            line.wrong = Error{Code::bad_request,
                               fmt::format("the line ends before column {}", *value_ + 1)};
        return {};
    }
    auto object = nlohmann::ordered_json::object();
    for (std::size_t at = 0; at < std::min(row.size(), titles_.size()); ++at) {
        if (!is_utf8(row[at]) || !is_utf8(titles_[at]))
            return fail(Code::bad_request,
                        "has a cell or a column title that is not UTF-8, which JSON needs; convert "
                        "the file, for example with iconv -f windows-1252 -t utf-8");
        object[titles_[at]] = std::move(row[at]);
    }
    line.value = dumped(object);
    return {};
}

TableLayout::Cells TableLayout::unused_titles() const {
    Cells unused;
    for (std::size_t at = 0; at < titles_.size() && !is_named() && value_; ++at)
        if (at != key_ && at != value_) unused.push_back(titles_[at]);
    return unused;
}

}  // namespace dynamo::cli
