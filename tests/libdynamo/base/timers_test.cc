#include "libdynamo/base/timers.h"

#include <gtest/gtest.h>

#include <map>

namespace dynamo {
namespace {

Instant second(int number) { return Instant{std::chrono::seconds(number)}; }

TEST(timers, are_due_in_order_and_not_before_their_time) {
    Timers timers;
    EXPECT_FALSE(timers.take_due(Instant::max()));
    timers.add(second(3), 1);
    timers.add(second(2), 2);
    EXPECT_FALSE(timers.take_due(second(1)));
    EXPECT_EQ(timers.take_due(second(3)), (Timers::Timer{second(2), 2}));
    EXPECT_EQ(timers.take_due(second(3)), (Timers::Timer{second(3), 1}));
    EXPECT_EQ(timers.first(), Instant::max());
}

TEST(timers, of_requests_that_have_ended_or_have_a_new_one_are_not_waited_for) {
    struct Request {
        Instant wake;
    };
    std::map<std::uint64_t, Request> requests{{2, {second(5)}}};
    Timers timers;
    timers.add(second(1), 1);
    timers.add(second(2), 2);
    timers.add(second(5), 2);
    timers.drop_void(requests);
    EXPECT_EQ(timers.first(), second(5));
    requests.clear();
    timers.drop_void(requests);
    EXPECT_EQ(timers.first(), Instant::max());
}

}  // namespace
}  // namespace dynamo
