// Reads a list item by item from stdin or a file, without holding all of it.
//
// Shape:   the kind of the list (line.h) determines the items; they are numbered from 1
// Threads: one owner
// Errors:  an item over the limit is reported and skipped; a list that can be read in more than one
//          way is refused, a file before its first item is returned
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "cli/common/lists/csv_finder.h"
#include "cli/common/lists/line.h"
#include "cli/common/lists/object_finder.h"
#include "cli/common/lists/source.h"
#include "cli/common/lists/text_finder.h"
#include "dynamo/error.h"

namespace dynamo::cli {

/// Finds items that end with a separator; the last one may lack it.
class ExactFinder {
  public:
    ExactFinder(char separator, std::size_t longest) : separator_(separator), longest_(longest) {}
    [[nodiscard]] std::optional<Line> next(std::string_view here, bool last, std::size_t& taken);

  private:
    char separator_;
    std::size_t longest_;
    std::size_t scanned_ = 0;  ///< bytes at the beginning that contain no separator
    std::uint64_t number_ = 0;
    bool skipping_ = false;  ///< skipping the rest of an item that was too long
};

class LineReader {
  public:
    /// `source` is "-" for stdin or "@FILE". Items that end with NUL are exact, whatever the kind.
    [[nodiscard]] static Result<LineReader> open(const std::string& source, char separator,
                                                 std::size_t longest,
                                                 ListKind kind = ListKind::exact,
                                                 const ListFormat& format = {});
    /// Returns the next complete item that has arrived, if any.
    [[nodiscard]] std::optional<Line> next();
    /// Waits up to `wait` for more data and reads it. Does nothing at the end.
    [[nodiscard]] Result<void> fill(std::chrono::milliseconds wait);
    /// Whether all items were returned.
    [[nodiscard]] bool at_end() const { return source_.ended() && source_.here().empty(); }
    /// Returns the share of the list that was read, from 0 to 1, if it is known.
    [[nodiscard]] std::optional<double> share_read() const { return source_.share_read(); }
    /// Whether the first row of a CSV file was an item.
    [[nodiscard]] bool lacks_header() const {
        const auto* const csv = std::get_if<CsvFinder>(&finder_);
        return csv != nullptr && csv->lacks_header();
    }
    /// Whether all values look like the columns of dyn-keys --format tsv.
    [[nodiscard]] bool has_listing_as_values() const {
        const auto* const text = std::get_if<TextFinder>(&finder_);
        return text != nullptr && text->has_listing_as_values();
    }
    /// Returns, once, the first line of a list of keys that was taken for the titles of a CSV
    /// file without any option saying so.
    [[nodiscard]] std::optional<std::string> take_guessed_titles() {
        return std::exchange(guessed_titles_, std::nullopt);
    }
    /// Returns a message about how the list was read; usually empty.
    [[nodiscard]] std::string remark() const;

  private:
    using Finder = std::variant<ExactFinder, TextFinder, ObjectFinder, CsvFinder>;
    LineReader(Source source, ListKind kind, Finder finder, std::size_t longest)
        : source_(std::move(source)), kind_(kind), finder_(std::move(finder)), longest_(longest) {}

    /// Whether the list may be refused as a whole.
    [[nodiscard]] bool is_text() const {
        return std::holds_alternative<TextFinder>(finder_) ||
               std::holds_alternative<CsvFinder>(finder_);
    }
    [[nodiscard]] Result<void> check_file();
    [[nodiscard]] Result<void> look_ahead();
    [[nodiscard]] bool knows_form();

    Source source_;
    ListKind kind_;
    Finder finder_;
    std::size_t longest_;
    bool knows_form_ = false;  ///< whether it is known if the list has JSON objects
    bool may_be_csv_ = false;  ///< a list of keys with any titles
    bool looked_ahead_ = false;
    std::optional<std::string> guessed_titles_;
};

}  // namespace dynamo::cli
