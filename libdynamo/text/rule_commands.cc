#include "libdynamo/text/rule_commands.h"

#include <algorithm>

#include "libdynamo/text/utf8.h"

namespace dynamo {
namespace {

std::string prefix_command(std::string_view prefix, const std::string& option) {
    const auto is_plain = [](char byte) {
        return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
               (byte >= '0' && byte <= '9') || std::string_view("_-.:/").contains(byte);
    };
    std::string word(prefix);
    if (word.size() > 64 || printable(word) != word || word.contains('\''))
        word = "PREFIX";
    else if (word.empty() || !std::ranges::all_of(word, is_plain))
        word = "'" + word + "'";
    return "dyn-ring prefix " +
           (prefix.starts_with('-') ? option + " -- " + word : word + " " + option);
}

}  // namespace

std::string_view usual_prefix(std::string_view key) {
    return key.substr(0, std::min(key.find_first_of(":/", 1), key.size()) + 1);
}

std::string last_write_wins_command(std::string_view prefix) {
    return prefix_command(prefix, "--last-write-wins") + " && dyn-ring commit --wait";
}

std::string consistent_command(std::string_view prefix) {
    return prefix_command(prefix, "--consistent");
}

std::string siblings_advice(std::string_view key) {
    return "; if the newest value may win for all keys that begin so: " +
           last_write_wins_command(usual_prefix(key));
}

}  // namespace dynamo
