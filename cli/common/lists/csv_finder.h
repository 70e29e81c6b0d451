// Finds keys, or keys and values, in CSV files from spreadsheets and programs.
//
//     Key;Value;Note         titles name the columns, in any order; others are ignored
//     cart:7;"milk; tea";    cells are separated by commas, semicolons or TABs
//
// Without titles a row is a key and a value. A line `sep=;` names the separator, as for Excel.
//
// Threads: a plain value
// Errors:  failure() if the file can be read in more than one way; no items follow it
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/common/lists/csv_row.h"
#include "cli/common/lists/line.h"
#include "cli/common/lists/table_layout.h"

namespace dynamo::cli {

class CsvFinder {
  public:
    CsvFinder(ListKind kind, std::size_t longest, const ListFormat& format = {})
        : layout_(kind, format.columns),
          longest_(longest),
          delimiter_(format.is_tsv ? std::optional('\t') : std::nullopt) {}

    /// Returns the next item of `here`, which begins where `taken` of the last call ended. None:
    /// more text is needed or there is a failure, or, if `last` is true, nothing is left.
    [[nodiscard]] std::optional<Line> next(std::string_view here, bool last, std::size_t& taken);
    [[nodiscard]] const std::optional<Error>& failure() const { return failure_; }
    /// Whether the last text ended within double quotes.
    [[nodiscard]] bool is_in_quotes() const;
    [[nodiscard]] bool lacks_header() const {
        return titles_.empty() && items_ > 0 && delimiter_ != '\t';
    }
    /// Returns a message about the columns that are not used; usually empty.
    [[nodiscard]] std::string remark() const;

    /// Whether the first row of a list of keys has titles; none if it has not arrived.
    [[nodiscard]] static std::optional<bool> has_titles(std::string_view here, bool last);

  private:
    [[nodiscard]] std::optional<CsvRow> row_at(std::string_view here, bool last);
    [[nodiscard]] std::optional<CsvRow> chosen(std::vector<CsvRow> rows);
    [[nodiscard]] bool is_header(const CsvRow& row) const {
        return layout_.has_titles(row.cells());
    }
    /// Handles titles, blank rows and `sep=`. Returns whether the row was one of them.
    [[nodiscard]] bool settles_form(CsvRow& row, std::string_view text);
    [[nodiscard]] Line item_of(CsvRow& row);
    void refuse(const std::string& what);

    TableLayout layout_;
    std::size_t longest_;
    std::uint64_t line_ = 1;  ///< line of the next byte
    std::uint64_t items_ = 0;
    std::optional<char> delimiter_;  ///< none until a row has one
    bool spaced_ = false;            ///< the titles have spaces after the delimiters
    std::string titles_;             ///< the bytes of the row with the titles
    bool repeats_titles_ = false;
    std::string line_end_;      ///< of the last row
    std::vector<CsvRow> open_;  ///< the next row, read with each possible delimiter
    std::optional<Error> failure_;
};

}  // namespace dynamo::cli
