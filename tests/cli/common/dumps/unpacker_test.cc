#include "cli/common/dumps/unpacker.h"

#include <gtest/gtest.h>

#include <random>

#include "cli/common/io/filter.h"

namespace dynamo::cli {
namespace {

/// What it hands on when the input comes in pieces of so many bytes.
Result<std::string> unpacked(std::string_view input, std::size_t piece) {
    Unpacker unpacker;
    std::string out;
    for (std::string_view left = input; !left.empty();) {
        const std::string_view some = left.substr(0, piece);
        left.remove_prefix(some.size());
        if (const auto done = unpacker.unpack(some, false, out); !done) {
            return std::unexpected(done.error());
        }
    }
    const auto done = unpacker.unpack({}, true, out);
    return done ? Result<std::string>(out) : std::unexpected(done.error());
}

std::string packed(const std::string& text) { return run_filter({"gzip", "-c"}, text).value(); }

std::string some_text() {
    std::string text(300'000, 'x');
    std::minstd_rand random(1);
    for (std::size_t at = 0; at < text.size(); at += 3) {
        text[at] = static_cast<char>(random());
    }
    return text;
}

TEST(unpacker, hands_on_what_is_not_packed) {
    for (const std::string text : {"", "x", "short", "DYNDUMP1 and more", "\x1f", "BZ"}) {
        EXPECT_EQ(unpacked(text, 1), text);
        EXPECT_EQ(unpacked(text, 100), text);
    }
}

TEST(unpacker, unpacks_what_gzip_has_packed_however_it_comes) {
    const std::string text = some_text();
    for (const std::size_t piece : {1u, 7u, 65536u}) {
        EXPECT_EQ(unpacked(packed(text), piece), text) << piece;
    }
    EXPECT_EQ(unpacked(packed(std::string(10'000'000, 'x')), 65536), std::string(10'000'000, 'x'));
    EXPECT_EQ(unpacked(packed("one ") + packed("") + packed("two"), 5), "one two");
    EXPECT_EQ(unpacked(packed("padded") + std::string(512, '\0'), 100), "padded");
    EXPECT_EQ(unpacked(packed(""), 100), "");
}

TEST(unpacker, says_when_it_is_damaged_or_cut_off) {
    const std::string whole = packed(some_text());
    EXPECT_NE(unpacked(whole.substr(0, whole.size() - 3), 1000).error().message.find("truncated"),
              std::string::npos);
    std::string flipped = whole;
    flipped[flipped.size() / 2] = static_cast<char>(flipped[flipped.size() / 2] ^ 0x10);
    EXPECT_EQ(unpacked(flipped, 1000).error().code, Code::corrupt);
    EXPECT_EQ(unpacked(whole + "more", 1000).error().code, Code::corrupt);
}

TEST(unpacker, names_the_command_for_other_packings) {
    const std::string zstd = "\x28\xb5\x2f\xfd and so on";
    EXPECT_NE(unpacked(zstd, 3).error().message.find("zstdcat FILE | "), std::string::npos);
    EXPECT_NE(unpacked(std::string("\xfd"
                                   "7zXZ\0..",
                                   8),
                       3)
                  .error()
                  .message.find("xzcat"),
              std::string::npos);
}

}  // namespace
}  // namespace dynamo::cli
