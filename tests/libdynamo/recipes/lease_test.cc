#include "libdynamo/recipes/lease.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "libdynamo/recipes/holder.h"

namespace dynamo::recipes {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Moment start{1'000'000};

TEST(lease, leaves_time_for_two_renewals_before_the_command_is_asked_to_end) {
    const Lease lease(seconds(12), start);
    EXPECT_EQ(lease.renew_at(), start + seconds(4));
    EXPECT_EQ(lease.command_end().ask, start + seconds(9));
    EXPECT_EQ(lease.command_end().force, start + seconds(11));
}

TEST(lease, counts_from_the_last_renewal_that_succeeded) {
    Lease lease(seconds(12), start);
    lease.renewed(start + seconds(4));
    EXPECT_EQ(lease.renew_at(), start + seconds(8));
    EXPECT_EQ(lease.command_end().force, start + seconds(15));
    lease.not_renewed(start + seconds(9));
    EXPECT_GT(lease.renew_at(), start + seconds(9));
    EXPECT_LT(lease.renew_at(), start + seconds(10));
    EXPECT_EQ(lease.command_end().force, start + seconds(15));
}

TEST(lease, that_is_lost_ends_the_command_now_and_never_later_than_before) {
    for (const seconds ttl : {seconds(1), seconds(12), seconds(86400)}) {
        for (const Moment after : {Moment(0), Moment(ttl / 3), Moment(ttl * 8 / 9), Moment(ttl)}) {
            Lease lease(ttl, start);
            const CommandEnd before = lease.command_end();
            const Moment now = start + after;
            lease.lost(now);
            EXPECT_LE(lease.command_end().ask, now);
            EXPECT_LE(lease.command_end().force, std::min(before.force, now + seconds(10)));
            EXPECT_EQ(lease.renew_at(), Moment::max());
        }
    }
}

TEST(others_lock, may_be_taken_when_one_value_was_seen_for_its_whole_time) {
    OthersLock lock;
    EXPECT_FALSE(lock.has_ended("a1", seconds(5), start));
    EXPECT_FALSE(lock.has_ended("a1", seconds(5), start + milliseconds(4999)));
    EXPECT_FALSE(lock.has_ended("a2", seconds(5), start + seconds(5)));
    EXPECT_FALSE(lock.has_ended("a1", seconds(5), start + seconds(9)));
    EXPECT_TRUE(lock.has_ended("a1", seconds(5), start + seconds(14)));
}

/// The rule that makes it a lock, for any time at which the last renewal is seen and read again.
TEST(others_lock, never_ends_before_the_command_of_its_holder) {
    for (const milliseconds ttl :
         {milliseconds(1000), milliseconds(15000), milliseconds(3600000)}) {
        const Lease lease(ttl, start);
        for (milliseconds delay{0}; delay < ttl; delay += ttl / 7) {
            OthersLock lock;
            Moment now = start + delay;
            while (!lock.has_ended("a", ttl, now)) {
                now += milliseconds(200);
            }
            EXPECT_GT(now, lease.command_end().force + ttl / 20);
        }
    }
}

TEST(holder, is_the_same_after_it_was_stored) {
    Holder holder = this_process("back\"up\n", milliseconds(1500));
    holder.count = 7;
    const Holder read = holder_from(value_of(holder));
    EXPECT_EQ(value_of(read), value_of(holder));
    EXPECT_EQ(read.ttl, milliseconds(1500));
    EXPECT_EQ(read.count, 7);
    EXPECT_NE(read.id, this_process("x", seconds(1)).id);
    EXPECT_EQ(text_of(read).find('\n'), std::string::npos);
}

TEST(holder, of_any_other_value_is_unknown_and_gets_the_usual_time) {
    for (const char* value : {"", "maintenance", "[1]", "7", R"({"host":7,"pid":"x","ttl":"long"})",
                              R"({"ttl":-1,"count":1e99,"id":null})"}) {
        const Holder holder = holder_from(value);
        EXPECT_EQ(text_of(holder), "another process") << value;
        EXPECT_EQ(holder.id, "") << value;
        EXPECT_EQ(holder.ttl, default_lock_ttl) << value;
    }
    EXPECT_EQ(holder_from(R"({"ttl":1e99})").ttl, std::chrono::hours(24));
    EXPECT_EQ(holder_from(R"({"ttl":0.001})").ttl, shortest_lock_ttl);
}

}  // namespace
}  // namespace dynamo::recipes
