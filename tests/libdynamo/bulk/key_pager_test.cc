#include "libdynamo/bulk/key_pager.h"

#include <gtest/gtest.h>

namespace dynamo {
namespace {

KeyPage page_with_lock() { return {.keys = {{.key = ".lock/.update/1"}, {.key = ".lock/a"}}}; }

TEST(key_pager, follows_the_cursor_and_stays_after_an_error) {
    KeyPager pager({});
    EXPECT_TRUE(pager.advance(KeyPage{.cursor = "1:"}));
    EXPECT_FALSE(pager.advance(fail(Code::timed_out, "")));
    EXPECT_EQ(pager.query().cursor, "1:");
    EXPECT_FALSE(pager.at_end());
    EXPECT_TRUE(pager.advance(KeyPage{}));
    EXPECT_TRUE(pager.at_end());
}

TEST(key_pager, remembers_gaps_of_earlier_pages_and_listings) {
    KeyPager pager({});
    EXPECT_TRUE(pager.advance(KeyPage{.lost = true, .partial = true}));
    pager.restart({.partition = 1});
    EXPECT_FALSE(pager.at_end());
    EXPECT_TRUE(pager.advance(KeyPage{}));
    EXPECT_TRUE(pager.is_lost());
    EXPECT_TRUE(pager.is_partial());
}

TEST(key_pager, hides_the_locks_of_updates_unless_asked_for_them) {
    KeyPager pager({});
    EXPECT_EQ(pager.advance(page_with_lock())->keys.size(), 1U);
    EXPECT_EQ(pager.keys_listed(), 2U);
    EXPECT_EQ(KeyPager({}, {.shows_hidden = true}).advance(page_with_lock())->keys.size(), 2U);
    EXPECT_EQ(KeyPager({.prefix = ".lock/.update/"}).advance(page_with_lock())->keys.size(), 2U);
}

}  // namespace
}  // namespace dynamo
