#include "libdynamo/text/rule_commands.h"

#include <algorithm>

#include "libdynamo/text/utf8.h"

namespace dynamo {
namespace {

std::string prefix_command(std::string_view prefix, const std::string& option) {
    constexpr std::size_t max_shown_bytes = 64;
    const std::string word =
        prefix.size() > max_shown_bytes ? "PREFIX" : shell_word(prefix, "PREFIX");
    return "dyn-ring prefix " +
           (prefix.starts_with('-') ? option + " -- " + word : word + " " + option);
}

}  // namespace

std::string shell_quoted(std::string_view text) {
    const auto is_plain = [](char byte) {
        return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
               (byte >= '0' && byte <= '9') || std::string_view("_-.:/").contains(byte);
    };
    if (!text.empty() && std::ranges::all_of(text, is_plain)) return std::string(text);
    std::string word = "'";
    for (const char byte : text) {
        word += byte;
        // Without a backslash, which logs and JSON would double.
        if (byte == '\'') word += R"("'"')";
    }
    return word + "'";
}

std::string shell_word(std::string_view text, std::string_view placeholder) {
    return printable(text) == text ? shell_quoted(text) : std::string(placeholder);
}

std::string_view usual_prefix(std::string_view key) {
    return key.substr(0, std::min(key.find_first_of(":/", 1), key.size()) + 1);
}

std::string last_write_wins_command(std::string_view prefix) {
    return prefix_command(prefix, "--last-write-wins --commit");
}

std::string consistent_command(std::string_view prefix) {
    return prefix_command(prefix, "--consistent");
}

std::string remove_rule_command(std::string_view prefix) {
    return prefix_command(prefix, "--remove");
}

std::string siblings_advice(std::string_view key, const PrefixRule* rule) {
    std::string_view prefix = usual_prefix(key);
    // The longest prefix decides alone.
    if (rule != nullptr && rule->prefix.size() > prefix.size()) prefix = rule->prefix;
    return "; if the newest value may win for all keys with its prefix, and none is a counter: " +
           last_write_wins_command(prefix);
}

}  // namespace dynamo
