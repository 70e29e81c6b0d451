// Lists as people, spreadsheets and other tools write them.
#include <gtest/gtest.h>

#include <array>
#include <fstream>

#include "cli/common/io/files.h"
#include "cli/common/kv/key_list.h"
#include "cli/common/lists/lines.h"

namespace dynamo::cli {
namespace {

using std::chrono::milliseconds;
using Texts = std::vector<std::string>;

std::string utf16(std::string_view ascii, bool little) {
    std::string out;
    for (const char letter : ascii) {
        out += little ? std::string{letter, '\0'} : std::string{'\0', letter};
    }
    return out;
}

class Lists : public testing::Test {
  protected:
    Result<LineReader> open(const std::string& text, ListKind kind, std::size_t longest = 1 << 20) {
        const std::string path = scratch_->path() / "list";
        std::ofstream(path, std::ios::binary) << text;
        return LineReader::open("@" + path, '\n', longest, kind);
    }
    /// Items in brackets, "key=value" of a pair; errors as they stand.
    Texts read(const std::string& text, ListKind kind, std::size_t longest = 1 << 20) {
        auto reader = open(text, kind, longest);
        if (!reader) {
            return {reader.error().message};
        }
        Texts items;
        while (!reader->at_end()) {
            if (const auto filled = reader->fill(milliseconds(1000)); !filled) {
                items.push_back(filled.error().message);
                return items;
            }
            while (const auto line = reader->next()) {
                items.push_back(line->wrong ? line->wrong->message
                                            : line->text + (line->too_long ? "..." : "") +
                                                  (line->value ? "=" + *line->value : ""));
                numbers_.push_back(line->number);
            }
        }
        remark_ = reader->remark();
        return items;
    }
    Texts keys(const std::string& text) { return read(text, ListKind::keys); }
    Texts pairs(const std::string& text) { return read(text, ListKind::pairs); }
    Texts objects(const std::string& text) { return read(text, ListKind::objects); }
    /// The only message.
    std::string refusal(const Texts& read) {
        return read.size() == 1 ? read.front() : "no refusal";
    }

    Result<ScratchDirectory> scratch_ = ScratchDirectory::make();
    std::vector<std::uint64_t> numbers_;
    std::string remark_;
};

using lists = Lists;

TEST_F(lists, mean_the_same_whatever_their_lines_end_in) {
    const Texts clean = {"a=1", "b=2", "c="};
    for (const std::string end : {"\n", "\r\n", "\r"}) {
        for (const std::string mark : {"", "\xEF\xBB\xBF"}) {
            EXPECT_EQ(pairs(mark + "a\t1" + end + "b\t2" + end + "c\t" + end), clean);
            EXPECT_EQ(pairs(mark + "a\t1" + end + end + "b\t2" + end + "c\t"), clean);
            EXPECT_EQ(keys(mark + "a" + end + end + "b" + end + end), (Texts{"a", "b"}));
        }
    }
}

TEST_F(lists, in_utf16_are_read_with_and_without_a_mark) {
    const std::string text = "a\t1\r\nb\t2\r\n";
    const Texts clean = {"a=1", "b=2"};
    EXPECT_EQ(pairs("\xFF\xFE" + utf16(text, true)), clean);
    EXPECT_EQ(pairs("\xFE\xFF" + utf16(text, false)), clean);
    EXPECT_EQ(pairs(utf16(text, true)), clean);
    EXPECT_EQ(pairs(utf16(text, false)), clean);
    // U+20AC and, as a pair of surrogates, U+1F600.
    EXPECT_EQ(keys(std::string("\xFF\xFE\xAC\x20\x3D\xD8\x00\xDE\n\0", 10)),
              (Texts{"\xE2\x82\xAC\xF0\x9F\x98\x80"}));
    EXPECT_NE(refusal(keys(std::string("\xFF\xFE"
                                       "a\0b",
                                       5)))
                  .find("UTF-16"),
              std::string::npos);
    EXPECT_NE(refusal(keys(std::string("\xFF\xFE\x00\xDE\n\0", 6))).find("UTF-16"),
              std::string::npos);
}

TEST_F(lists, hold_cells_as_spreadsheets_quote_them) {
    EXPECT_EQ(pairs("a\t\"1\t2\"\nb\t\"two\nlines\"\nc\t\"say \"\"hi\"\"\"\nd\t3\n"),
              (Texts{"a=1\t2", "b=two\nlines", "c=say \"hi\"", "d=3"}));
    EXPECT_EQ(numbers_, (std::vector<std::uint64_t>{1, 2, 4, 5}));
    EXPECT_EQ(pairs("a\t\"x, y\"\t\t\r\nb\t2\t\r\n"), (Texts{"a=x, y", "b=2"}));
    EXPECT_EQ(pairs("\"a\"\t\"1\"\r\n\"b\"\t\"two\r\nlines\"\r\n"), (Texts{"a=1", "b=two\nlines"}));
    EXPECT_EQ(keys("\"a\"\n\"two\nlines\"\nplain \"x\"\n"),
              (Texts{"a", "two\nlines", "plain \"x\""}));
    // No spreadsheet writes these, so their quotes are their own.
    EXPECT_EQ(pairs("a\t\"Hi,\" she said\nb\t{\"c\":\"d\"}\n"),
              (Texts{"a=\"Hi,\" she said", "b={\"c\":\"d\"}"}));
}

TEST_F(lists, of_a_program_keep_the_quotes_of_their_values) {
    EXPECT_EQ(pairs("a\t\"json\"\nb\t\"x, y\"\nc\t\"\"\nd\t1\t"),
              (Texts{"a=\"json\"", "b=\"x, y\"", "c=\"\"", "d=1"}));
}

TEST_F(lists, that_can_be_read_in_two_ways_are_refused_with_the_line) {
    const std::array refused = {
        std::pair{"a\t1\r\nb\t2\nc\t3\n", "line 2 ends in LF, the first line in CR LF"},
        std::pair{"a\t1\nb\t2\r\n", "line 2 ends in CR LF, the first line in LF"},
        std::pair{"a\t1\nb\t2\rc\n", "line 2 ends in CR, the first line in LF"},
        std::pair{"a\t1\nb\t\"2\nc\t3\n", "line 2 has a double quote without a closing one"},
        std::pair{"a\t1\r\nb\t\"2\"\r\n", "line 2 has a value in unnecessary double quotes"},
        std::pair{"a\t\"1\t2\"\t3\n", "line 1 has text after a closing double quote"},
        std::pair{"Prices\t\n\nkey\tvalue\na\t1\n", "line 3 is the header 'key TAB value', but"},
        std::pair{"value\tkey\n1\ta\n", "line 1 has other titles than"},
        std::pair{"Key\tValue\tNote\na\t1\tx\n", "line 1 has other titles than"},
    };
    for (const auto& [text, why] : refused) {
        EXPECT_TRUE(refusal(pairs(text)).starts_with(why)) << refusal(pairs(text));
    }
    EXPECT_TRUE(refusal(keys("a\n\"b\\nc\"\n")).starts_with("line 2 can be a JSON string"));
    EXPECT_TRUE(refusal(keys("\"b\\\"c\"\n")).starts_with("line 1 can be a JSON string"));
}

TEST_F(lists, may_have_a_header_above_their_items) {
    EXPECT_EQ(pairs("Key\tValue\r\na\t1\r\n"), (Texts{"a=1"}));
    EXPECT_NE(remark_.find("header"), std::string::npos);
    EXPECT_EQ(pairs("key\tvalue\na\t1\nkey\tvalue\nb\t2\n"), (Texts{"a=1", "b=2"})) << "joined";
    EXPECT_EQ(pairs("key\tvalue\n"), (Texts{"key=value"}));
    EXPECT_EQ(remark_, "");
    EXPECT_EQ(pairs("a\t1\nkey\tvalue\n"), (Texts{"a=1", "key=value"}));
    EXPECT_EQ(keys("key\na\n"), (Texts{"key", "a"}));
}

TEST_F(lists, of_pairs_keep_what_follows_the_first_tab) {
    EXPECT_EQ(pairs("a\t1\t\t\r\nb\t\"2,\"\t\r\nc\t\t\r\n"), (Texts{"a=1", "b=2,", "c="}))
        << "empty cells";
    EXPECT_EQ(pairs("a\t1\t2\nb\n"), (Texts{"a=1\t2", "b"}));
    EXPECT_EQ(pairs("a\t1\n\t\t\n  \nb\t2\n"), (Texts{"a=1", "b=2"})) << "empty rows";
}

TEST_F(lists, of_keys_take_the_objects_that_other_tools_print) {
    EXPECT_EQ(
        keys("{\"key\":\"a\\nb\",\"siblings\":1}\n{\"key_b64\":\"/wA=\"}\n{tag}:1\n{\"x\":1}\n"
             "{\"schema\":\"dyn.keys/1\",\"cursor\":\"7\"}\n"),
        (Texts{"a\nb", std::string("\xFF\0", 2), "{tag}:1", "{\"x\":1}"}));
    EXPECT_EQ(keys("{\n  \"key\": \"a\"\n}\n{\n  \"key\": \"b\"\n}\n"), (Texts{"a", "b"}));
    EXPECT_EQ(keys("[{\"key\":\"a\"},\n {\"key\":\"b\"}]\n"), (Texts{"a", "b"}));
    EXPECT_NE(refusal(keys("{\"key\":17}\n")).find("\"key\" is a JSON number"), std::string::npos);
}

TEST_F(lists, of_objects_are_read_however_they_are_spread) {
    const std::string a = R"({"key":"a","value":"}\"{"})";
    const std::string b = R"({"key":"b"})";
    for (const std::string end : {"\n", "\r\n", "\r"}) {
        EXPECT_EQ(objects("\xEF\xBB\xBF" + a + end + end + b + end), (Texts{a, b}));
        EXPECT_EQ(objects("[" + a + "," + end + b + "," + end + "]" + end), (Texts{a, b}));
    }
    EXPECT_EQ(objects("\xFF\xFE" + utf16(a + "\r\n" + b, true)), (Texts{a, b}));
    EXPECT_EQ(objects("{\n  \"key\": \"a\",\n  \"x\": {\n  }\n}\n" + b),
              (Texts{"{\n  \"key\": \"a\",\n  \"x\": {\n  }\n}", b}));
}

TEST_F(lists, of_objects_lose_only_what_is_broken) {
    const std::string good = R"({"key":"b"})";
    const Texts broken = {R"({"key":"a)", R"({"key":"a")", "nonsense", R"({"key":"a"} or so)", "{"};
    for (const std::string& line : broken) {
        numbers_.clear();
        const Texts read = objects(good + "\n" + line + "\n" + good + "\n");
        ASSERT_EQ(read.size(), 3u) << line;
        EXPECT_TRUE(read[1].starts_with(line)) << read[1];
        EXPECT_EQ(read[2], good);
        EXPECT_EQ(numbers_, (std::vector<std::uint64_t>{1, 2, 3}));
    }
}

TEST_F(lists, with_items_that_are_too_long_lose_only_those) {
    const std::string lengthy(300'000, 'x');
    for (const std::string end : {"\n", "\r\n", "\r"}) {
        EXPECT_EQ(read("a" + end + lengthy + end + "b" + end + lengthy, ListKind::keys, 10),
                  (Texts{"a", "xxxxxxxxxx...", "b", "xxxxxxxxxx..."}));
    }
    const std::string object = "{\"" + lengthy + "\":1}";
    EXPECT_EQ(read("{}\n" + object + "\n{ }\n" + object, ListKind::objects, 10),
              (Texts{"{}", "{\"xxxxxxxx...", "{ }", "{\"xxxxxxxx..."}));
}

TEST_F(lists, bring_back_every_key_that_was_written) {
    Texts all = {"\xEF\xBB\xBFmark",
                 "{\"key\":\"x\"}",
                 "{",
                 "[",
                 "[{\"key\":1}]",
                 "\"quoted\"",
                 "{\"k\":1}",
                 "\r\n",
                 " ",
                 "\t",
                 "key",
                 "{\"schema\":\"dyn.keys/1\",\"cursor\":\"\"}",
                 std::string("\0a\0b\0", 5),
                 std::string("a\0b\0", 4),
                 "\xFF\xFE"
                 "a"};
    for (int byte = 0; byte < 256; ++byte) {
        const std::string one(1, static_cast<char>(byte));
        all.insert(all.end(), {one, one + "ab", "a" + one + "b", "ab" + one});
    }
    const CommonOptions common("dyn-keys");
    std::string list;
    for (const std::string& key : all) {
        const std::string line = key_line(common, key);
        EXPECT_EQ(line.find_first_of("\r\n"), line.size() - 1);
        EXPECT_EQ(keys(line), Texts{key}) << line;  // as the first and only one
        list += line;
    }
    EXPECT_EQ(keys(list), all);
    EXPECT_EQ(key_line(common, "plain {key} \"x\""), "plain {key} \"x\"\n");
}

}  // namespace
}  // namespace dynamo::cli
