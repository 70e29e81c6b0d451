// Configuration files as people save them: the same result as the clean file, or a message that
// says where and what to write.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "daemon/config/config.h"
#include "tests/daemon/shell/temporary_directory.h"

namespace dynamo {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

CommandLine read_saved(const std::string& content) {
    const TemporaryDirectory directory;
    const auto file = directory.write("c.conf", content).string();
    const Environment environment{[](const std::string&) { return std::optional("/home/x"); },
                                  "host"};
    auto line = read_command_line(std::vector{std::string("--config"), file}, environment);
    // What stands after the file's name, which is another each time.
    if (const auto at = line.err.find(file); at != std::string::npos)
        line.err = line.err.substr(at + file.size());
    return line;
}

/// What the file comes to.
std::string meaning(const std::string& content) {
    const auto line = read_saved(content);
    return line.config ? to_toml(*line.config) : "refused: " + line.err;
}

const std::string clean =
    "# of the shop's Caf\u00E9\n"
    "data-dir = \"/srv/dynamo\"\n"
    "listen = \"127.0.0.1:7110\"\n"
    "weight = 250\n"
    "allow-insecure = true\n"
    "seeds = [\"127.0.0.1:7101\", \"[::1]:7121\"]\n"
    "cache-size = \"64MiB\"\n"
    "request-timeout = \"500ms\"\n"
    "log-level = \"debug\"\n";

std::string replaced(std::string text, const std::string& from, const std::string& to) {
    for (auto at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size()))
        text.replace(at, from.size(), to);
    return text;
}

/// As UTF-16; the clean file has one character beyond ASCII, and it is below U+0100.
std::string wide(const std::string& text, bool little, bool mark) {
    std::string out = !mark ? "" : little ? "\xFF\xFE" : "\xFE\xFF";
    for (const char byte : replaced(text, "\u00E9", "\xE9")) {
        if (!little) out += '\0';
        out += byte;
        if (little) out += '\0';
    }
    return out;
}

struct Saved {
    std::string name;
    std::string content;
};

std::vector<Saved> saved_in_other_ways() {
    return {
        {"byte_order_mark", "\xEF\xBB\xBF" + clean},
        {"windows_line_ends", replaced(clean, "\n", "\r\n")},
        {"old_mac_line_ends", replaced(clean, "\n", "\r")},
        {"utf16", wide(clean, true, true)},
        {"utf16_big_endian", wide(clean, false, true)},
        {"utf16_without_mark", wide(clean, true, false)},
        {"utf16_windows", wide(replaced(clean, "\n", "\r\n"), true, true)},
        {"comment_in_another_code_page", replaced(clean, "\u00E9", "\xE9")},
        {"no_last_line_end", clean.substr(0, clean.size() - 1)},
        {"tabs", replaced(clean, " = ", "\t=\t")},
        {"no_break_spaces", replaced(clean, " = ", "\u00A0=\u00A0")},
        {"no_spaces", replaced(clean, " = ", "=")},
        {"set_quotes", replaced(clean, "\"/srv/dynamo\"", "\u201C/srv/dynamo\u201D")},
        {"single_quotes", replaced(clean, "\"", "'")},
        {"bare_values", replaced(clean, "\"", "")},
        {"bare_values_with_comments",
         replaced(replaced(clean, "\"", ""), "7110\n", "7110  # mine\n")},
        {"other_comments", "; by hand\n// and so\n" + clean},
        {"numbers_as_text", replaced(clean, "250", "\"250\"")},
        {"underscores",
         replaced(replaced(clean, "data-dir", "data_dir"), "log-level", "log_level")},
        {"capitals", replaced(replaced(clean, "data-dir", "Data-Dir"), "log-level", "LOG_LEVEL")},
        {"camel_case", replaced(clean, "request-timeout", "requestTimeout")},
        {"keys_of_two_words", replaced(clean, "data-dir", "data dir")},
        {"as_flags", replaced(clean, "cache-size", "--cache-size")},
        {"switch_yes", replaced(clean, "true", "yes")},
        {"switch_on", replaced(clean, "true", "On")},
        {"switch_capital", replaced(clean, "true", "True")},
        {"switch_quoted", replaced(clean, "true", "\"true\"")},
        {"values_in_capitals", replaced(clean, "debug", "DEBUG")},
        {"size_with_a_space", replaced(clean, "64MiB", "64 MiB")},
        {"size_bare", replaced(clean, "\"64MiB\"", "64 MiB")},
        {"size_as_a_number", replaced(clean, "\"64MiB\"", "67_108_864")},
        {"duration_in_seconds", replaced(clean, "\"500ms\"", "0.5s")},
        {"seeds_in_one_text",
         replaced(clean, "[\"127.0.0.1:7101\", \"[::1]:7121\"]", "\"127.0.0.1:7101, [::1]:7121\"")},
        {"seeds_bare",
         replaced(clean, "[\"127.0.0.1:7101\", \"[::1]:7121\"]", "127.0.0.1:7101, [::1]:7121")},
        {"seeds_over_lines_beside_a_bare_value",
         replaced(replaced(clean, ", \"[::1]:7121\"]", ",\n  \"[::1]:7121\",\n]"), "\"debug\"",
                  "debug")},
    };
}

class SavedFiles : public testing::TestWithParam<Saved> {};

TEST_P(SavedFiles, mean_what_the_clean_one_means) {
    EXPECT_EQ(meaning(GetParam().content), meaning(clean)) << GetParam().content;
}

INSTANTIATE_TEST_SUITE_P(config_file, SavedFiles, testing::ValuesIn(saved_in_other_ways()),
                         [](const auto& test) { return test.param.name; });

TEST(config_file, empty_means_the_defaults) {
    const auto defaults = meaning("# nothing\n");
    EXPECT_THAT(defaults, HasSubstr("listen = \"127.0.0.1:7100\"\n"));
    for (const std::string content : {"", "\n", "\r\n\r\n", " \t\n", "\xEF\xBB\xBF", "\xFF\xFE"})
        EXPECT_EQ(meaning(content), defaults);
}

TEST(config_file, a_bare_name_is_taken_as_written) {
    EXPECT_THAT(meaning("name = 0x1f"), HasSubstr("\nname = \"0x1f\"\n"));
    EXPECT_THAT(meaning("name = 1_0\nzone = 1e5"), HasSubstr("\nname = \"1_0\"\nzone = \"1e5\"\n"));
    EXPECT_THAT(meaning("zone = 2026-01-02"), HasSubstr("\nzone = \"2026-01-02\"\n"));
    EXPECT_THAT(meaning("data-dir = /srv/my data"), HasSubstr("data-dir = \"/srv/my data\"\n"));
    EXPECT_THAT(meaning("listen = [::1]:7300"), HasSubstr("\nlisten = \"[::1]:7300\"\n"));
}

TEST(config_file, letters_beyond_ascii_stay_with_and_without_quotes) {
    for (const std::string letter : {"\u00E9", "\u025E", "\u3001", "\uFB56"}) {
        const auto expected = HasSubstr("data-dir = \"/" + letter + "\"\n");
        EXPECT_THAT(meaning("data-dir = \"/" + letter + "\""), expected);
        EXPECT_THAT(meaning("data-dir = /" + letter), expected);
        EXPECT_THAT(meaning("data-dir = \"\"\"/\\\n" + letter + "\"\"\""), expected);
        EXPECT_THAT(meaning("data-dir = \"/\" " + letter), HasSubstr(letter));
    }
}

class DoubtfulFiles : public testing::TestWithParam<std::pair<const char*, const char*>> {};

TEST_P(DoubtfulFiles, are_refused_with_the_line_and_what_to_write) {
    EXPECT_THAT(read_saved(GetParam().first).err, StartsWith(GetParam().second));
}

INSTANTIATE_TEST_SUITE_P(
    config_file, DoubtfulFiles,
    testing::Values(
        std::pair("name = x\ndata-dir = /srv/a#b\n", ":2:1: data-dir: '#' begins a comment"),
        std::pair("name = x\ndata-dir = /srv/a;\n", ":2:1: data-dir: it contains a ';'"),
        std::pair("data-dir = \"/a\"\ndata_dir = \"/b\"\n", ":2:1: data-dir: "),
        std::pair("name = x\n\nlisten: 127.0.0.1\n", ":3:1: 'listen: 127.0.0.1' has no '='"),
        std::pair("```toml\nname = \"x\"\n```\n", ":1:1: '```toml' has no '='"),
        std::pair("cluster =\n", ":1:1: cluster: no value"),
        std::pair("name = x\ndata-dir = \"/srv/Caf\xE9\"\n", ":2:1: a character that is not UTF-8"),
        std::pair("name = x\nzone = \"open\n", ":2:"),
        std::pair("name = x\nrequest-timeout = 2\n",
                  ":2:19: request-timeout: '2' is not a duration"),
        std::pair("name = x\ncache-size = 0,5 GiB\n", ":2:14: cache-size: '0,5 GiB' is not a size"),
        std::pair("max-clients = 4.096\n", ":1:15: max-clients: '4.096' is not a whole number"),
        // What only all options together show.
        std::pair("copies = 2\nread-quorum = 3\n", ":2:15: read-quorum: 3 copies cannot answer"),
        std::pair("partitions = 100\n", ":1:14: partitions: 100 is not a power of two"),
        std::pair("[server]\nname = \"x\"\n", ":1:1: server: there are no sections")));

TEST(config_file, that_is_something_else_is_refused_at_once) {
    const TemporaryDirectory directory;
    const auto file = directory.write("big", std::string(2u << 20, 'x'));
    const Environment environment{[](const std::string&) { return std::nullopt; }, "host"};
    const auto line =
        read_command_line(std::vector{std::string("--config"), file.string()}, environment);
    EXPECT_THAT(line.err, HasSubstr("not a configuration file"));
}

}  // namespace
}  // namespace dynamo
