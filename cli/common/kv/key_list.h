// Writes lists of keys so that every tool reads back the same keys.
//
//     cart:7             a key stands as it is, one a line
//     {"key":"a\nb"}     one that is no plain line, or would be read as something else: the object
//     {"key_b64":"..."}  that --format ndjson begins with
//
// With -0 or --key-encoding no key needs JSON.
//
// Threads: any
#pragma once

#include <string>
#include <string_view>

#include "cli/common/lists/line.h"
#include "cli/common/tool/options.h"

namespace dynamo::cli {

/// Returns the line with its value, if -0 has kept the two together. The first TAB separates them.
[[nodiscard]] Line as_pair(const CommonOptions& common, Line line);
/// Parses a number for a counter.
[[nodiscard]] Result<std::int64_t> whole_number(const std::string& text);

/// Returns false, and reports it, for a key with a NUL, which -0 would split into other keys.
[[nodiscard]] bool can_list(const CommonOptions& common, std::string_view key);
/// Returns the key as an item of a list, with its separator; empty unless can_list().
[[nodiscard]] std::string key_line(const CommonOptions& common, std::string_view key);
/// Returns the key as a cell of a row with TABs; in a list of pairs `value` follows it.
[[nodiscard]] std::string key_cell(const CommonOptions& common, std::string_view key,
                                   std::string_view value = {});
/// Returns the key of an item.
[[nodiscard]] Result<std::string> key_of(const CommonOptions& common, const Line& line);

/// The same for a list of keys alone, in which an empty or a too long line is an error.
[[nodiscard]] Result<std::string> listed_key(const CommonOptions& common, const Line& line);
/// The longest line of such a list.
inline constexpr std::size_t max_key_line = 1u << 20;

/// Whether a line with exactly these bytes is read as this key.
[[nodiscard]] bool is_plain_line(std::string_view key);

/// Returns the prefix from the argument of `option`; empty for all keys. Prints a message if it
/// ends in *, because that is not a pattern.
[[nodiscard]] Result<std::string> prefix_from_text(const CommonOptions& common,
                                                   const std::string& text,
                                                   std::string_view option = "--prefix ");

}  // namespace dynamo::cli
