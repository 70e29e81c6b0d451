#include "cli/common/bulk/rate_limit.h"

#include <gtest/gtest.h>

namespace dynamo::cli {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// How many begin within a time when each begins as soon as it may.
std::uint64_t begun_within(RateLimit limit, RateLimit::Clock::time_point from, seconds time) {
    std::uint64_t count = 0;
    for (auto now = from; now < from + time; now = std::max(now, limit.due())) {
        const std::size_t some = limit.at_once(1000);
        limit.count(some, now);
        count += some;
    }
    return count;
}

TEST(rate_limit, holds_from_the_first_second_on) {
    const auto now = RateLimit::Clock::now();
    for (const std::uint64_t rate : {1, 10, 500, 100'000}) {
        EXPECT_LE(begun_within(RateLimit(rate), now, seconds(1)), rate) << rate;
        EXPECT_GE(begun_within(RateLimit(rate), now, seconds(10)), rate * 9) << rate;
    }
}

TEST(rate_limit, makes_up_for_no_silence) {
    const auto now = RateLimit::Clock::now();
    RateLimit limit(500);
    limit.count(100, now);
    EXPECT_LE(begun_within(limit, now + seconds(60), seconds(1)), 500u + 125);  // one turn
}

TEST(rate_limit, of_none_never_waits) {
    RateLimit none;
    none.count(1'000'000);
    EXPECT_LT(none.due(), RateLimit::Clock::now() - milliseconds(1));
    EXPECT_EQ(none.at_once(64), 64u);
}

}  // namespace
}  // namespace dynamo::cli
