// Cleans up the text of a configuration file before TOML reads it, and reads lines with values
// without quotes, which TOML does not accept.
//
// Shape:   plain texts
// Threads: thread-safe
// Errors:  bad_request with a message to which the reader adds file and line
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "dynamo/error.h"
#include "libdynamo/text/words.h"

namespace dynamo {

/// Returns UTF-8 without a byte-order mark, with a line feed after each line. Accepts UTF-8, and
/// UTF-16 as editors and shells on Windows save it.
[[nodiscard]] Result<std::string> plain_text(std::string bytes);

/// Returns the line without its comment; spaces from web pages and word processors become plain
/// ones. The comment may have any bytes; elsewhere anything but UTF-8 is refused.
[[nodiscard]] Result<std::string> without_comment(std::string_view line);

/// A line `KEY = VALUE`, both without quotes around them. Columns count from 1.
struct BareSetting {
    std::string key;
    std::string value;     ///< for a list: its members, separated by commas
    bool is_list = false;  ///< the value is in brackets
    std::size_t key_column = 1;
    std::size_t value_column = 1;
};

/// `line` comes from without_comment(). Refuses a line that can be read in two ways.
[[nodiscard]] Result<BareSetting> bare_setting(std::string_view line);

/// Changes ASCII letters only.
[[nodiscard]] std::string lower_case(std::string_view text);

}  // namespace dynamo
