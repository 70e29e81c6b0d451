// The only file that uses toml++.
#define TOML_EXCEPTIONS 0
#define TOML_HEADER_ONLY 1
#define TOML_ENABLE_FORMATTERS 0
#include "daemon/config/file.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <system_error>

// toml++ asserts, before it checks, that a table's name begins with a valid character. With NDEBUG
// its assertions become assumptions of the optimizer, and TOML_ASSERT is ignored.
#pragma push_macro("NDEBUG")
#undef NDEBUG
#define TOML_ASSERT(condition) static_assert(true)
#include <toml++/toml.h>
#pragma pop_macro("NDEBUG")

#include "daemon/config/text.h"
#include "daemon/fs/files.h"
#include "libdynamo/text/utf8.h"

namespace dynamo {

namespace {

using Lines = std::vector<std::string_view>;

constexpr std::size_t most_lines_of_a_value = 1000;

Lines lines_of(std::string_view text) {
    Lines lines;
    while (!text.empty()) {
        const auto end = std::min(text.find('\n'), text.size());
        lines.push_back(text.substr(0, end));
        text.remove_prefix(std::min(end + 1, text.size()));
    }
    return lines;
}

/// toml++ 3.3 and 3.4 have undefined behaviour when they test whether one of these characters is a
/// space, for example after a missing quote.
bool is_unsafe(char32_t code) {
    return (code >= 0xA1 && code <= 0x499) ||
           (code >= 0x2C5E && code <= 0x3057 && code != 0x3000) ||
           (code >= 0xFB26 && code <= 0xFEFE);
}

/// toml++ sees each unsafe character at its place in this private use plane, which keeps the
/// columns.
constexpr char32_t mask_plane = 0x100000;

std::string utf8_of(char32_t code) {
    const unsigned tail = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    std::string bytes(1, static_cast<char>((0xFF80U >> tail) | (code >> (6 * tail))));
    for (unsigned left = tail; left-- > 0;)
        bytes += static_cast<char>(0x80 | ((code >> (6 * left)) & 0x3F));
    return bytes;
}

/// Moves the unsafe characters from one plane to another. Invalid UTF-8 stays as it is.
std::string moved(std::string_view text, char32_t from, char32_t to) {
    std::string out;
    while (!text.empty()) {
        const auto bytes = text.substr(0, std::max<std::size_t>(utf8_length(text), 1));
        char32_t code = static_cast<unsigned char>(bytes.front()) & (0x7FU >> bytes.size());
        for (const char byte : bytes.substr(1))
            code = (code << 6) | (static_cast<unsigned char>(byte) & 0x3FU);
        out += is_unsafe(code - from) ? utf8_of(code - from + to) : std::string(bytes);
        text.remove_prefix(bytes.size());
    }
    return out;
}

/// Call unmasked() on every text of the result.
toml::parse_result parse_masked(std::string_view text, const std::string& file) {
    return toml::parse(moved(text, 0, mask_plane), file);
}

std::string unmasked(std::string_view text) { return moved(text, mask_plane, 0); }

/// Maps the parts of a text to their places in the file.
struct Origin {
    const std::string& file;
    std::size_t lines_before = 0;

    [[nodiscard]] std::string place(const toml::source_position& at) const {
        return fmt::format("{}:{}:{}", file, at.line + lines_before, at.column);
    }
};

/// Returns a number, date or switch as written in the file: a name may look like one.
std::string as_written(const Lines& lines, const toml::source_position& at) {
    if (at.line == 0 || at.line > lines.size() || at.column == 0) return {};
    const auto line = lines[at.line - 1];
    const auto begin = std::min<std::size_t>(at.column - 1, line.size());
    return std::string(line.substr(begin, line.find_first_of(" \t#,]}", begin) - begin));
}

Result<Setting> setting_of(std::string_view key, const toml::node& node, const Lines& lines) {
    Setting setting;
    setting.key = key;
    if (node.is_table())
        return fail(Code::bad_request,
                    fmt::format("{}: there are no sections; write KEY = VALUE lines alone", key));
    if (const auto* text = node.as_string()) {
        setting.text = unmasked(text->get());
        return setting;
    }
    if (const auto* list = node.as_array()) {
        setting.is_list = true;
        for (const auto& element : *list) {
            if (!element.is_string())
                return fail(Code::bad_request,
                            fmt::format("{}: a list may hold only strings", key));
            setting.text +=
                (setting.text.empty() ? "" : ",") + unmasked(element.as_string()->get());
        }
        return setting;
    }
    setting.text = as_written(lines, node.source().begin);
    if (const auto* number = node.as_integer()) setting.number = number->get();
    return setting;
}

Result<void> add_table(std::vector<Setting>& settings, const toml::table& table, const Lines& lines,
                       const Origin& origin) {
    for (const auto& [key, node] : table) {
        auto setting = setting_of(unmasked(key.str()), node, lines);
        const auto value_place = origin.place(node.source().begin);
        if (!setting)
            return fail(Code::bad_request,
                        fmt::format("{}: {}", value_place, setting.error().message));
        setting->key_place = origin.place(key.source().begin);
        setting->value_place = value_place;
        settings.push_back(std::move(*setting));
    }
    return {};
}

/// Returns whether a list or a text is incomplete and continues in the next line.
bool goes_on(std::string_view setting) {
    const auto value = trimmed(setting.substr(std::min(setting.find('=') + 1, setting.size())));
    for (const std::string_view quotes : {"\"\"\"", "'''"})
        if (value.starts_with(quotes))
            return value.find(quotes, quotes.size()) == std::string_view::npos;
    if (!value.starts_with('[')) return false;
    int depth = 0;
    char quote = '\0';
    for (const char byte : value) {
        if (byte == quote)
            quote = '\0';
        else if (quote == '\0' && (byte == '"' || byte == '\''))
            quote = byte;
        else if (quote == '\0')
            depth += byte == '[' ? 1 : byte == ']' ? -1 : 0;
    }
    return depth > 0;
}

/// Adds the missing dash to "data dir = ...".
void join_key(std::string& line) {
    const auto equals = line.find('=');
    const auto first = line.find_first_not_of(" \t");
    if (equals == std::string::npos || first >= equals || line[first] == '"' || line[first] == '\'')
        return;
    const auto last = line.find_last_not_of(" \t", equals - 1);
    std::replace(line.begin() + static_cast<std::ptrdiff_t>(first),
                 line.begin() + static_cast<std::ptrdiff_t>(last), ' ', '-');
}

/// Reads each line by itself, for a file that is not TOML as a whole.
Result<std::vector<Setting>> read_line_by_line(const std::string& file, const Lines& lines) {
    std::vector<Setting> settings;
    for (std::size_t next = 0; next < lines.size();) {
        const Origin origin{file, next};
        const auto refuse = [&](std::size_t column, std::string_view why) {
            return fail(Code::bad_request,
                        fmt::format("{}:{}:{}: {}", file, origin.lines_before + 1, column, why));
        };
        auto line = without_comment(lines[next++]);
        if (!line) return refuse(1, line.error().message);
        if (trimmed(*line).empty()) continue;
        join_key(*line);
        const bool is_long = goes_on(*line);
        const auto last = std::min(lines.size(), next + most_lines_of_a_value);
        while (next < last && goes_on(*line)) *line += '\n' + std::string(lines[next++]);
        if (const auto parsed = parse_masked(*line, file)) {
            const auto added = add_table(settings, parsed.table(), lines_of(*line), origin);
            if (!added) return std::unexpected(added.error());
            continue;
        } else if (const auto value = trimmed(std::string_view(*line).substr(line->find('=') + 1));
                   is_long || value.starts_with('"') || value.starts_with('\'')) {
            return fail(Code::bad_request,
                        fmt::format("{}: {}", origin.place(parsed.error().source().begin),
                                    unmasked(parsed.error().description())));
        }
        const auto bare = bare_setting(*line);
        if (!bare) return refuse(1, bare.error().message);
        const auto at = [&](std::size_t column) {
            return fmt::format("{}:{}:{}", file, origin.lines_before + 1, column);
        };
        settings.push_back({.key = bare->key,
                            .text = bare->value,
                            .number = {},
                            .is_list = bare->is_list,
                            .key_place = at(bare->key_column),
                            .value_place = at(bare->value_column)});
    }
    return settings;
}

Result<std::string> read_text(const std::string& file) {
    constexpr std::uintmax_t most = 1u << 20;
    const auto refuse = [&](const std::string& why) {
        return fail(Code::bad_request, fmt::format("--config: {} cannot be read: {}", file, why));
    };
    std::error_code unknown;
    // The size of a pipe is not known.
    if (const auto size = std::filesystem::file_size(file, unknown); !unknown && size > most)
        return refuse("it is larger than 1 MiB, so it is not a configuration file");
    auto content = read_small_file(file);
    if (!content) return fail(Code::bad_request, "--config: " + content.error().message);
    if (!*content) return refuse(std::generic_category().message(ENOENT));
    auto text = plain_text(std::move(**content));
    return text ? text : fail(Code::bad_request, fmt::format("{}: {}", file, text.error().message));
}

}  // namespace

Result<std::vector<Setting>> read_settings(const std::string& file) {
    const auto text = read_text(file);
    if (!text) return std::unexpected(text.error());
    const auto lines = lines_of(*text);
    const auto parsed = parse_masked(*text, file);
    if (!parsed) return read_line_by_line(file, lines);
    std::vector<Setting> settings;
    if (const auto added = add_table(settings, parsed.table(), lines, {file}); !added)
        return std::unexpected(added.error());
    return settings;
}

}  // namespace dynamo
