#include "daemon/config/text.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "libdynamo/text/text_decoder.h"
#include "libdynamo/text/utf8.h"

namespace dynamo {

namespace {

constexpr std::string_view utf8_mark = "\xEF\xBB\xBF";

/// Returns the encoding that the first bytes indicate, or nullptr for UTF-8. Without a byte-order
/// mark, a zero beside a letter indicates it: no text in UTF-8 has one.
const char* wide_encoding(std::string_view bytes) {
    if (bytes.starts_with("\xFF\xFE")) return "UTF-16LE";
    if (bytes.starts_with("\xFE\xFF")) return "UTF-16BE";
    if (bytes.size() < 2 || (bytes[0] == '\0') == (bytes[1] == '\0')) return nullptr;
    return bytes[1] == '\0' ? "UTF-16LE" : "UTF-16BE";
}

Result<std::string> from_wide(std::string_view bytes, std::string_view encoding) {
    using Coding = TextDecoder::Coding;
    std::string out;
    if (!TextDecoder(encoding == "UTF-16LE" ? Coding::little : Coding::big)
             .decode(bytes, true, out))
        return fail(Code::bad_request,
                    fmt::format("is damaged {} text; save it as UTF-8", encoding));
    return out;
}

/// Recognizes no-break, wide and zero-width spaces, and a byte-order mark in the middle of joined
/// files.
bool is_odd_space(std::string_view character) {
    constexpr std::array<std::string_view, 7> spaces = {"\u00A0", "\u2002", "\u2003", "\u202F",
                                                        "\u3000", "\u200B", "\uFEFF"};
    return std::ranges::find(spaces, character) != spaces.end();
}

/// Removes a pair of quotes as word processors set them around a value.
std::string_view without_set_quotes(std::string_view text) {
    constexpr std::array<std::string_view, 8> quotes = {"\u201C", "\u201D", "\u201E", "\u2018",
                                                        "\u2019", "\u201A", "\u00AB", "\u00BB"};
    const auto* const begins = std::ranges::find_if(
        quotes, [&](std::string_view quote) { return text.starts_with(quote); });
    const auto* const ends =
        std::ranges::find_if(quotes, [&](std::string_view quote) { return text.ends_with(quote); });
    if (begins == quotes.end() || ends == quotes.end() ||
        text.size() < begins->size() + ends->size())
        return text;
    return text.substr(begins->size(), text.size() - begins->size() - ends->size());
}

std::string_view without_quotes(std::string_view text) {
    text = trimmed(text);
    for (const char quote : {'"', '\''})
        if (text.size() >= 2 && text.front() == quote && text.back() == quote)
            return text.substr(1, text.size() - 2);
    return without_set_quotes(text);
}

/// Matches "[a, b]", but not "[::1]:7101, [::1]:7111".
bool is_in_brackets(std::string_view text) {
    int depth = 0;
    for (std::size_t at = 0; at < text.size(); ++at) {
        depth += text[at] == '[' ? 1 : text[at] == ']' ? -1 : 0;
        if (depth == 0) return at > 0 && at + 1 == text.size();
    }
    return false;
}

std::string members_of(std::string_view list) {
    std::string out;
    while (!list.empty()) {
        const auto comma = std::min(list.find(','), list.size());
        const auto member = without_quotes(list.substr(0, comma));
        list.remove_prefix(std::min(comma + 1, list.size()));
        // Many lists have a comma after the last member.
        if (!member.empty() || !trimmed(list).empty())
            out += (out.empty() ? "" : ",") + std::string(member);
    }
    return out;
}

/// Returns why the value is ambiguous; empty when it is clear.
std::string_view doubt_about(std::string_view value) {
    if (value.find('#') != std::string_view::npos) return "'#' begins a comment";
    if (value.find_first_of("\"'") != std::string_view::npos) return "it contains a quote";
    if (value.find(';') != std::string_view::npos) return "it contains a ';'";
    if (value.ends_with(',')) return "it ends with a ','";
    if (value.find(" //") != std::string_view::npos) return "comments begin with '#'";
    return {};
}

}  // namespace

std::string lower_case(std::string_view text) {
    std::string out(text);
    for (char& byte : out)
        if (byte >= 'A' && byte <= 'Z') byte = static_cast<char>(byte - 'A' + 'a');
    return out;
}

Result<std::string> plain_text(std::string bytes) {
    if (const char* encoding = wide_encoding(bytes)) {
        auto converted = from_wide(bytes, encoding);
        if (!converted) return converted;
        bytes = std::move(*converted);
    }
    std::string_view rest = bytes;
    if (rest.starts_with(utf8_mark)) rest.remove_prefix(utf8_mark.size());
    std::string out;
    out.reserve(rest.size());
    for (std::size_t at = 0; at < rest.size(); ++at) {
        const bool pair = rest[at] == '\r' && at + 1 < rest.size() && rest[at + 1] == '\n';
        if (!pair) out += rest[at] == '\r' ? '\n' : rest[at];
    }
    return out;
}

Result<std::string> without_comment(std::string_view line) {
    std::string out;
    char quote = '\0';
    while (!line.empty()) {
        const char here = line.front();
        const bool after_space = out.empty() || out.back() == ' ' || out.back() == '\t';
        if (quote == '\0' && here == '#' && after_space) break;
        const auto size = utf8_length(line);
        if (size == 0)
            return fail(Code::bad_request,
                        "a character that is not UTF-8; save the file as UTF-8, or leave the "
                        "character out");
        const auto character = line.substr(0, size);
        line.remove_prefix(size);
        if (quote == '"' && here == '\\' && !line.empty()) {
            out += here;
            out += line.front();
            line.remove_prefix(1);
            continue;
        }
        if (here == quote)
            quote = '\0';
        else if (quote == '\0' && (here == '"' || here == '\''))
            quote = here;
        if (quote == '\0' && is_odd_space(character))
            out += ' ';
        else
            out += character;
    }
    // Files of other programs have such comments.
    const auto text = trimmed(out);
    if (text.starts_with(';') || text.starts_with("//")) return std::string();
    return out;
}

Result<BareSetting> bare_setting(std::string_view line) {
    const auto equals = line.find('=');
    if (equals == std::string_view::npos)
        return fail(Code::bad_request,
                    fmt::format("'{}' has no '='; write KEY = VALUE", trimmed(line)));
    BareSetting setting;
    setting.key = without_quotes(line.substr(0, equals));
    setting.key_column = std::min(line.find_first_not_of(" \t"), equals) + 1;
    const auto value = trimmed(line.substr(equals + 1));
    setting.value_column = value.empty() ? equals + 2 : line.find(value, equals + 1) + 1;
    if (setting.key.empty())
        return fail(Code::bad_request, "there is no key before '='; write KEY = VALUE");
    if (value.empty())
        return fail(Code::bad_request,
                    fmt::format("{}: no value; write one, or remove the line for the default",
                                setting.key));
    if (is_in_brackets(value)) {
        setting.value = members_of(value.substr(1, value.size() - 2));
        setting.is_list = true;
    } else {
        setting.value = without_set_quotes(value);
    }
    if (const auto doubt = doubt_about(setting.value); !doubt.empty())
        return fail(Code::bad_request,
                    fmt::format("{}: {} in a value without quotes; write {} = \"...\"", setting.key,
                                doubt, setting.key));
    return setting;
}

}  // namespace dynamo
