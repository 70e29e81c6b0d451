#include "cli/redis/commands/parser.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace dynamo::cli::redis {
namespace {

constexpr std::size_t max_line_bytes = 64U << 10;
constexpr std::string_view line_end = "\r\n";
constexpr std::string_view blanks = " \t\r\v\f";

std::unexpected<Error> protocol_error(const std::string& what) {
    return fail(Code::bad_request, "Protocol error: " + what);
}

/// Takes what follows a backslash between double quotes.
char take_escape(std::string_view& rest) {
    constexpr int hexadecimal = 16;
    unsigned char byte = 0;
    if (rest.size() > 2 && rest.front() == 'x' &&
        std::from_chars(&rest[1], &rest[1] + 2, byte, hexadecimal).ptr == &rest[1] + 2) {
        rest.remove_prefix(3);
        return static_cast<char>(byte);
    }
    const char letter = rest.front();
    rest.remove_prefix(1);
    const std::size_t known = std::string_view("nrtba").find(letter);
    return known == std::string_view::npos ? letter : std::string_view("\n\r\t\b\a")[known];
}

/// Returns none if its quotes are not balanced.
std::optional<std::string> take_word(std::string_view& rest) {
    std::string word;
    char quote = 0;
    while (!rest.empty() && (quote != 0 || !blanks.contains(rest.front()))) {
        const char next = rest.front();
        rest.remove_prefix(1);
        if (quote != 0 && next == quote)
            return rest.empty() || blanks.contains(rest.front()) ? std::optional(word)
                                                                 : std::nullopt;
        if (quote == 0 && (next == '"' || next == '\''))
            quote = next;
        else if (next == '\\' && !rest.empty() &&
                 (quote == '"' || (quote == '\'' && rest.front() == quote)))
            word += take_escape(rest);
        else
            word += next;
    }
    return quote == 0 ? std::optional(word) : std::nullopt;
}

Result<Words> inline_words(std::string_view rest) {
    Words words;
    for (std::size_t begin = 0;
         (begin = rest.find_first_not_of(blanks)) != std::string_view::npos;) {
        rest.remove_prefix(begin);
        auto word = take_word(rest);
        if (!word) return protocol_error("unbalanced quotes in request");
        words.push_back(std::move(*word));
    }
    return words;
}

}  // namespace

std::optional<std::int64_t> integer_in(std::string_view text) {
    std::int64_t number = 0;
    std::from_chars(std::to_address(text.begin()), std::to_address(text.end()), number);
    return std::to_string(number) == text ? std::optional(number) : std::nullopt;
}

std::string lower(std::string text) {
    for (char& one : text)
        if (one >= 'A' && one <= 'Z') one = static_cast<char>(one - 'A' + 'a');
    return text;
}

Result<void> Parser::take_line(std::string_view line, const RequestLimits& limits) {
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (words_left_ > 0) {
        if (!line.starts_with('$'))
            return protocol_error("expected '$', got '" + std::string(line.substr(0, 1)) + "'");
        const std::int64_t size = integer_in(line.substr(1)).value_or(-1);
        if (size < 0) return protocol_error("invalid bulk length");
        if (std::cmp_greater(size, limits.bytes - std::min(bytes_, limits.bytes)))
            return protocol_error(
                "the command has more than " + std::to_string(limits.bytes) +
                " bytes; --max-request sets the limit of callers that are logged in");
        bytes_ += static_cast<std::size_t>(size);
        bytes_left_ = static_cast<std::size_t>(size) + line_end.size();
        words_.emplace_back();
    } else if (line.starts_with('*')) {
        const auto count = integer_in(line.substr(1));
        if (!count) return protocol_error("invalid multibulk length");
        if (std::cmp_greater(*count, limits.words))
            return protocol_error("the command has more than " + std::to_string(limits.words) +
                                  " words");
        words_left_ = static_cast<std::size_t>(std::max<std::int64_t>(*count, 0));
    } else {
        auto words = inline_words(line);
        if (!words) return std::unexpected(words.error());
        if (words->size() > limits.words || line.size() > limits.bytes)
            return protocol_error("too big inline request");
        words_ = std::move(*words);
    }
    return {};
}

Result<std::optional<Words>> Parser::feed(std::string_view& input, const RequestLimits& limits) {
    while (!input.empty()) {
        const bool is_in_word = bytes_left_ > 0;
        const std::string_view part = input.substr(0, is_in_word ? bytes_left_ : input.find('\n'));
        input.remove_prefix(part.size());
        if (is_in_word) {
            std::string& word = words_.back().append(part);
            bytes_left_ -= part.size();
            if (bytes_left_ > 0) break;
            if (!word.ends_with(line_end))
                return protocol_error("a bulk string is longer than its length");
            word.resize(word.size() - line_end.size());
            --words_left_;
        } else {
            if (line_.append(part).size() > max_line_bytes)
                return protocol_error("too big inline request");
            if (input.empty()) break;
            input.remove_prefix(1);
            if (const auto taken = take_line(std::exchange(line_, {}), limits); !taken)
                return std::unexpected(taken.error());
        }
        if (words_left_ > 0 || words_.empty()) continue;
        bytes_ = 0;
        return std::exchange(words_, {});
    }
    return std::nullopt;
}

}  // namespace dynamo::cli::redis
