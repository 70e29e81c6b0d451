// CSV as spreadsheets and programs write it.
#include "cli/common/lists/csv.h"

#include <gtest/gtest.h>

#include "cli/common/lists/csv_finder.h"

namespace dynamo::cli {
namespace {

using Texts = std::vector<std::string>;

constexpr std::size_t longest = 1 << 20;

/// Returns "key=value" of each row, the error of a row, and the refusal of the file at the end.
/// The text arrives in pieces of `piece` bytes.
Texts read(const std::string& text, std::size_t piece, bool pairs = true) {
    CsvFinder finder(pairs ? ListKind::pairs : ListKind::keys, longest);
    Texts items;
    std::size_t begin = 0;
    for (std::size_t end = 0; end < text.size();) {
        end = std::min(end + piece, text.size());
        for (std::size_t taken = 1; taken > 0;) {
            const auto line = finder.next(std::string_view(text).substr(begin, end - begin),
                                          end == text.size(), taken);
            begin += taken;
            if (line) {
                items.push_back(line->wrong ? line->wrong->message
                                            : line->text + (line->value ? "=" + *line->value : ""));
            }
        }
    }
    if (finder.failure()) {
        items.push_back(finder.failure()->message);
    }
    return items;
}

/// Reads the text whole and byte by byte.
Texts rows(const std::string& text, bool pairs = true) {
    const Texts whole = read(text, text.size(), pairs);
    EXPECT_EQ(read(text, 1, pairs), whole) << text;
    return whole;
}

TEST(csv, is_read_as_spreadsheets_save_it) {
    const Texts wanted = {"a=one, two", "b=say \"hi\"", "c=two\nlines", "d="};
    EXPECT_EQ(rows("a,\"one, two\"\nb,\"say \"\"hi\"\"\"\nc,\"two\nlines\"\nd,\n"), wanted);
    EXPECT_EQ(rows("a,\"one, two\"\r\nb,\"say \"\"hi\"\"\"\r\nc,\"two\nlines\"\r\nd,"), wanted);
    EXPECT_EQ(rows("\xEF\xBB\xBFKey;Value\r\na;one, two\r\nb;\"say \"\"hi\"\"\"\r\n;\r\n"
                   "c;\"two\r\nlines\"\r\nd;\r\n"),
              wanted);
    EXPECT_EQ(rows("\"a\"\t\"one, two\"\nb\tsay \"hi\"\nc\t\"two\nlines\"\nd\t\n"), wanted);
    EXPECT_EQ(rows("sep=;\r\na;one, two\r\nb;say \"hi\"\r\nc;\"two\nlines\"\r\nd;;\r\n"), wanted);
}

TEST(csv, finds_its_columns_by_their_titles) {
    EXPECT_EQ(rows("note,VALUE, Key ,,\nx,1,a,,\n\"\",2,b\n"), (Texts{"a=1", "b=2"}));
    EXPECT_EQ(rows("key,siblings\na,1\nb,2\n", false), (Texts{"a", "b"}));
    EXPECT_EQ(rows("key, value\na, 1\nb, \"2, 3\"\n"), (Texts{"a=1", "b=2, 3"})) << "typed";
    EXPECT_EQ(rows("key,value\na, 1\n"), (Texts{"a= 1"}));
    // Joined files repeat the titles; a row of other bytes is an item.
    EXPECT_EQ(rows("key,value\na,1\nkey,value\n\"key\",value\n"), (Texts{"a=1", "key=value"}));
    CsvFinder finder(ListKind::pairs, longest);
    std::size_t taken = 0;
    ASSERT_TRUE(finder.next("key,price,value,note\na,1,2,3\n", true, taken));
    EXPECT_EQ(finder.remark(), "columns that are not used: price, note");
}

TEST(csv, that_can_be_read_in_two_ways_is_refused_with_the_line) {
    const std::pair<std::string, std::string> refused[] = {
        {"a;1,5\nb;2\n", "line 1 can be divided at ',' and at ';'"},
        {"a,1\nb,\"2\nc,3\n", "line 2 has a double quote without a closing one"},
        {"a,1\nb,\"2\"x\n", "line 2 has text after a closing double quote"},
        {"a,1\nb, \"2, 3\"\n", "line 2 has a space before a double quote"},
        {"Prices,\n\nkey,value\na,1\n",
         "line 3 has the titles of the columns, but is not the first"},
        {"key,value,Value\na,1,2\n", "line 1 has the same title twice"},
        {"sep=|\na|1\n", "line 1 names the separator '|'"},
    };
    for (const auto& [text, why] : refused) {
        const Texts items = rows(text);
        ASSERT_FALSE(items.empty()) << text;
        EXPECT_TRUE(items.back().starts_with(why)) << items.back();
    }
}

TEST(csv, with_too_many_cells_loses_only_that_row) {
    const Texts items = rows("a,1\nb,2,3\nc\nd,4\n");
    ASSERT_EQ(items.size(), 4U);
    EXPECT_TRUE(items[1].starts_with("the line has 3 cells instead of 2")) << items[1];
    EXPECT_EQ(items[2], "c");
    EXPECT_EQ(items[3], "d=4");
}

TEST(csv, ends_a_row_without_end_at_the_limit) {
    const Texts items = read("a,\"" + std::string(2 * longest, 'x'), longest);
    ASSERT_EQ(items.size(), 1U);
    EXPECT_TRUE(items[0].starts_with("line 1 has more than 1 MiB")) << items[0];
}

TEST(csv, brings_back_every_cell_that_was_written) {
    Texts cells = {"plain",
                   " outer ",
                   "a,b;c\td",
                   "\"",
                   "\"\"",
                   "'",
                   "''",
                   "'=",
                   "''=x",
                   "'-5",
                   "two\r\nlines\r",
                   "=1+1",
                   "+49 123",
                   "-5",
                   "-5.5",
                   "-x",
                   "@home",
                   "key",
                   "sep=;",
                   std::string("\0\xFF", 2)};
    for (int byte = 0; byte < 256; ++byte) {
        cells.push_back(std::string(1, static_cast<char>(byte)));
        cells.push_back(cells.back() + "a");
    }
    std::string text = csv_line({"key", "value"});
    Texts wanted;
    for (const std::string& cell : cells) {
        text += csv_line({cell, cell});
        wanted.push_back(cell + "=" + cell);
    }
    EXPECT_EQ(rows(text), wanted);
}

TEST(csv, holds_no_text_that_a_spreadsheet_computes) {
    EXPECT_EQ(csv_line({"=1+1", "@x", "+1", "-x", "-5", "-1.5", "-1.5.5", "-"}),
              "'=1+1,'@x,'+1,'-x,-5,-1.5,'-1.5.5,'-\n");
    EXPECT_EQ(csv_line({"=HYPERLINK(\"x\",1)"}), "\"'=HYPERLINK(\"\"x\"\",1)\"\n");
}

}  // namespace
}  // namespace dynamo::cli
