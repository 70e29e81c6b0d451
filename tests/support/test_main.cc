// main() of the GoogleTest programs.
//
//     PROGRAM [GoogleTest's options] [SOURCE...]
//
// With SOURCEs, such as tests/libdynamo/wire/codec_test.cc, only the tests in these files run.
// Exits 77 if no test has failed and one was skipped.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <iostream>
#include <span>
#include <string>
#include <string_view>

namespace {

constexpr int exit_usage = 2;
constexpr int exit_skipped = 77;

/// Returns the tests of a source file as a --gtest_filter, with a colon after each.
std::string filter_for(std::string_view source) {
    const testing::UnitTest& all = *testing::UnitTest::GetInstance();
    std::string filter;
    for (int suite_index = 0; suite_index < all.total_test_suite_count(); ++suite_index) {
        const testing::TestSuite& suite = *all.GetTestSuite(suite_index);
        for (int test_index = 0; test_index < suite.total_test_count(); ++test_index) {
            const testing::TestInfo& test = *suite.GetTestInfo(test_index);
            if (std::string_view(test.file()).ends_with(source)) {
                filter += std::string(suite.name()) + "." + test.name() + ":";
            }
        }
    }
    return filter;
}

}  // namespace

int main(int count, char** words) {
    testing::InitGoogleMock(&count, words);
    std::string filter;
    for (const char* const source : std::span(words + 1, words + count)) {
        const std::string tests = filter_for(source);
        if (tests.empty()) {
            std::cerr << words[0] << " has no test in " << source << "\n";
            return exit_usage;
        }
        filter += tests;
    }
    if (!filter.empty()) {
        GTEST_FLAG_SET(filter, filter);
    }
    if (RUN_ALL_TESTS() != 0) {
        return 1;
    }
    return testing::UnitTest::GetInstance()->skipped_test_count() > 0 ? exit_skipped : 0;
}
