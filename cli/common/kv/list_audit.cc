#include "cli/common/kv/list_audit.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/common/io/output.h"
#include "cli/common/lists/printed_lists.h"

namespace dynamo::cli {
namespace {

/// A heading, remarks of the export, a total.
constexpr std::uint64_t max_lines_around_table = 10;

}  // namespace

void ListAudit::note(const Line& line) {
    note_unknown(line.unknown_fields);
    if (lines_++ == 0) first_ = shortened(line.text);
    const std::string_view text = line.is_key || line.is_row ? std::string_view() : line.text;
    has_titles_ = has_titles_ || (lines_ <= max_lines_around_table && has_key_title(text));
    all_have_tab_ = all_have_tab_ && text.contains('\t');
    ends_in_separator_ = text.ends_with('\0') || (lines_ == 1 && text.ends_with('\n'));
    if ((line.value && !line.is_row) || text.contains("  ") ||
        text.find_first_of(",;\t") != std::string_view::npos) {
        ++rows_;
        has_amount_ = has_amount_ || (rows_ <= max_lines_around_table && has_amount_cell(text));
    }
}

void ListAudit::note_key(const std::string& key) {
    constexpr std::size_t max_remembered = 500'000;
    const std::size_t hash = std::hash<std::string>()(key);
    if (key_hashes_.contains(hash) && repeats_++ == 0) repeated_ = shortened(key);
    if (key_hashes_.size() < max_remembered) key_hashes_.insert(hash);
}

void ListAudit::note_unknown(const std::vector<std::string>& fields) {
    constexpr std::size_t max_named = 20;
    for (const std::string& field : fields)
        if (unknown_fields_.size() < max_named) unknown_fields_.insert(shortened(field));
}

Result<void> ListAudit::conclude(const Reporter& reporter, bool found_none) const {
    if (!unknown_fields_.empty())
        reporter.advise(
            fmt::format("JSON fields that are not used: {}", fmt::join(unknown_fields_, ", ")));
    if (repeats_ > 0)
        reporter.warn(fmt::format(
            "the key column is not unique: {} had the key of an earlier one, such as '{}'",
            count_text(repeats_, "row"), repeated_));
    if (!found_none || lines_ == 0) return {};
    const std::string none =
        fmt::format("no key of the list exists, and the first is '{}'; ", first_);
    if (ends_in_separator_)
        return fail(Code::bad_request, none + "give -0 exactly if its items end in NUL");
    if (all_have_tab_)
        return fail(Code::bad_request,
                    none + "if it is a table, name the column of the keys, such as --key-column 1");
    if (has_titles_)
        return fail(Code::bad_request, none +
                                           "it looks like a table, so give --key-column key, and "
                                           "remove any lines above its titles");
    if (rows_ == 0 || lines_ - rows_ > std::max(rows_, max_lines_around_table)) return {};
    // One line without a number is more likely a key with a comma than a table.
    const std::string advice = none + "if that is no key, see --key-column";
    rows_ > 1 || has_amount_ ? reporter.warn(advice) : reporter.advise(advice);
    return {};
}

void ListAudit::conclude(const Reporter& reporter) const {
    static_cast<void>(conclude(reporter, false));
    if (lines_ > 0 && (all_have_tab_ || ends_in_separator_ || has_titles_))
        reporter.warn(fmt::format(
            "whole lines such as '{}' were taken for keys; see -0, or choose a column with cut(1)",
            first_));
}

}  // namespace dynamo::cli
