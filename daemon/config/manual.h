// What dynamod says of its options: --help, and the parts of its pages that dyn-docgen writes.
//
// In the texts for a page, --flags, page(7) and `literal text` are marked up. A line feed begins a
// paragraph, and a line that begins with a space is shown as it is.
//
// Threads: thread-safe
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace dynamo {

[[nodiscard]] std::string help_text();

/// Returns mdoc: the part "options" of dynamod(8), or "keys" of dynamod.conf(5); else nothing.
[[nodiscard]] std::optional<std::string> manual_part(std::string_view part);

}  // namespace dynamo
