// The commands that give keys the kind that a program needs, for error messages.
#pragma once

#include <string>
#include <string_view>

#include "dynamo/types.h"

namespace dynamo {

/// Returns the text as one word for a shell, in quotes only if it needs them.
[[nodiscard]] std::string shell_quoted(std::string_view text);
/// As shell_quoted(), but returns `placeholder` for bytes that a message cannot show.
[[nodiscard]] std::string shell_word(std::string_view text, std::string_view placeholder);

/// Returns the key up to its first colon or slash, or all of it.
[[nodiscard]] std::string_view usual_prefix(std::string_view key);
/// Return lines for a shell, in which the prefix stays one word.
[[nodiscard]] std::string last_write_wins_command(std::string_view prefix);
[[nodiscard]] std::string consistent_command(std::string_view prefix);
[[nodiscard]] std::string remove_rule_command(std::string_view prefix);
/// Returns the end of every message about siblings, with its semicolon. `rule`: that of the key;
/// null if it has none, or that is unknown.
[[nodiscard]] std::string siblings_advice(std::string_view key, const PrefixRule* rule);

}  // namespace dynamo
