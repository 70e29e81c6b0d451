// The commands that give keys the kind that a program needs, for error messages.
#pragma once

#include <string>
#include <string_view>

namespace dynamo {

/// Returns the key up to its first colon or slash, or all of it.
[[nodiscard]] std::string_view usual_prefix(std::string_view key);
/// Return lines for a shell, in which the prefix stays one word.
[[nodiscard]] std::string last_write_wins_command(std::string_view prefix);
[[nodiscard]] std::string consistent_command(std::string_view prefix);
/// Returns the end of every message about siblings, with its semicolon.
[[nodiscard]] std::string siblings_advice(std::string_view key);

}  // namespace dynamo
