// Finds keys, or keys and values, in lines from people, spreadsheets and other tools.
//
//     a key
//     "a ""quoted"" key"  TAB  "a value         a cell in double quotes may hold TAB, line ends
//     of two lines"                             and doubled quotes
//     {"key":"a\nb"}      TAB  a value          how key_list.h writes a key that is no plain line
//
// All lines end like the first one: in LF, CR LF or CR. Blank lines, byte-order marks and a header
// line "key TAB value" are not items.
//
// Threads: a plain value
// Errors:  failure() if the list can be read in more than one way; no items follow it
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cli/common/lists/line.h"

namespace dynamo::cli {

class TextFinder {
  public:
    /// `has_cells`: a TAB ends the key, also in a list of keys.
    TextFinder(ListKind kind, bool has_cells, std::size_t longest)
        : pairs_(has_cells || kind != ListKind::keys),
          may_be_csv_(!has_cells && kind == ListKind::amounts),
          kind_(kind),
          longest_(longest) {}

    /// Returns the next item of `here`, which begins where `taken` of the last call ended. None:
    /// more text is needed or there is a failure, or, if `last` is true, nothing is left.
    [[nodiscard]] std::optional<Line> next(std::string_view here, bool last, std::size_t& taken);
    [[nodiscard]] const std::optional<Error>& failure() const { return failure_; }
    /// Whether the last text ended within double quotes.
    [[nodiscard]] bool is_in_quotes() const { return in_quotes_; }
    /// Whether these two cells are a header.
    [[nodiscard]] static bool is_header(std::string_view key, std::string_view value);
    /// Whether all values look like the columns of dyn-keys --format tsv.
    [[nodiscard]] bool has_listing_as_values() const {
        return kind_ != ListKind::keys && items_ > 0 && all_are_listed_ && had_value_;
    }
    /// Whether the first line was a header.
    [[nodiscard]] bool had_header() const { return had_header_; }

  private:
    enum class Ending : std::uint8_t { none, lf, crlf, cr };
    struct End {
        std::size_t at = 0;
        Ending ending = Ending::none;  ///< none: end of the text
        [[nodiscard]] std::size_t past() const;
    };
    struct Item {
        Line line;
        End end;
        bool quoted = false;
    };

    [[nodiscard]] std::optional<End> end_from(std::string_view here, std::size_t from,
                                              bool last) const;
    [[nodiscard]] std::optional<Item> item_at(std::string_view here, bool last);
    [[nodiscard]] std::optional<Item> quoted_key(std::string_view here, bool last);
    /// `item` has its key, and its value begins with a quote at `begin`.
    [[nodiscard]] std::optional<Item> quoted_value(std::string_view here, std::size_t begin,
                                                   bool last, Item item);
    [[nodiscard]] bool is_exact(Ending of_line) const;
    /// The closing quote has not arrived yet.
    [[nodiscard]] std::optional<Item> unclosed(std::string_view here, bool last);
    /// Returns whether the line is a row in which the key may be another cell than it would seem.
    [[nodiscard]] bool is_ambiguous_row(std::string_view line);
    /// Marks a line that may be a key and its amount. Returns false if the whole list may be CSV.
    [[nodiscard]] bool check_amount(std::string_view text, Line& line);
    [[nodiscard]] bool agrees(const Item& item);
    /// Returns why titles of columns show that this is another kind of list; usually empty.
    [[nodiscard]] std::string wrong_titles(const Line& line) const;
    /// Refuses a list of amounts whose first line is "key". Also returns false until it is known
    /// whether lines follow.
    [[nodiscard]] bool check_key_title(const Line& line, std::string_view after, bool last);
    /// Returns false if more text is needed to decide.
    [[nodiscard]] bool settle_header(const Item& item, std::string_view after, bool last,
                                     bool& header) const;
    void pass(std::string_view text, const Item& item);
    std::optional<Item> refuse(const std::string& what);

    bool pairs_;
    bool may_be_csv_;  ///< a line without a TAB may be a key, a comma and an amount
    ListKind kind_;
    std::size_t longest_;
    std::uint64_t line_ = 1;  ///< line of the next byte
    std::uint64_t items_ = 0;
    Ending ending_ = Ending::none;  ///< line end of the first line
    std::size_t scanned_ = 0;       ///< bytes of the next item that contain no line end
    bool skipping_ = false;         ///< skipping the rest of an item that was too long
    bool in_quotes_ = false;
    bool all_are_listed_ = true;
    bool all_have_tabs_ = true;
    bool all_have_commas_ = true;  ///< or semicolons
    bool is_listing_ = false;      ///< the first line is one of dyn-keys --format tsv
    bool had_header_ = false;
    bool had_key_ = false;    ///< an item that is no comment
    bool had_value_ = false;  ///< whether an item had a value that is not empty
    std::optional<Error> failure_;
};

}  // namespace dynamo::cli
