// One item of a list, and the kinds of lists.
//
// Threads: plain values
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "dynamo/error.h"
#include "libdynamo/text/utf8.h"

namespace dynamo::cli {

/// The content of a list, which determines how its items are found.
enum class ListKind : std::uint8_t {
    exact,    ///< each item ends with a separator; all other bytes belong to it
    keys,     ///< one key per line, as written by people, spreadsheets and dyn-keys
    pairs,    ///< one key TAB value per line, from the same sources
    amounts,  ///< as `pairs`, and the value may be missing
    objects,  ///< JSON objects, on one or several lines, or in an array
};

/// The columns of a table that the user has named, each by its title or by its number from 1.
struct TableColumns {
    std::string key;
    std::string value;
    bool row_as_json = false;
    bool has_header = false;

    [[nodiscard]] bool are_given() const {
        return !key.empty() || !value.empty() || row_as_json || has_header;
    }
};

/// What the user has said of a list.
struct ListFormat {
    bool is_csv = false;
    bool is_tsv = false;
    TableColumns columns = {};
};

struct Line {
    std::uint64_t number = 0;  ///< number of its first line, from 1
    std::string text = {};     ///< the item; for a pair, its key
    bool too_long = false;     ///< `text` is only the beginning
    /// Value of a pair; none if the line has no TAB.
    std::optional<std::string> value = {};
    /// `text` is the key itself, whatever --key-encoding says, because it came from a JSON object.
    bool is_key = false;
    /// That JSON object.
    std::string object = {};
    /// Why the item cannot be used.
    std::optional<Error> wrong = {};
    std::vector<std::string> unknown_fields = {};  ///< of `object`
    bool is_row = false;                           ///< of a table
    /// Set if `text` is only the first cell, because the line looks like a row of dyn-keys.
    std::string whole_line = {};
};

/// U+FEFF in UTF-8, with which some programs begin a text.

/// Converts line breaks in a cell, written like those between lines, to line feeds.
void unify_line_ends(std::string& text, std::string_view written);

}  // namespace dynamo::cli
