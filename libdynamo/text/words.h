// Words as people type them.
//
// Threads: thread-safe
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace dynamo {

/// Returns the text without white space around it.
[[nodiscard]] std::string_view trimmed(std::string_view text);

/// Leaves out empty parts.
[[nodiscard]] std::vector<std::string> split_at_commas(std::string_view text);

/// Returns the edit distance; swapped neighbours count once.
[[nodiscard]] std::size_t edits_between(std::string_view from, std::string_view to);

/// Returns whether `left` comes first when digits count as numbers: n1, n2, n10.
[[nodiscard]] bool is_named_before(std::string_view left, std::string_view right);

}  // namespace dynamo
