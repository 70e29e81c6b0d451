#include "libdynamo/client/session/retry_schedule.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace dynamo {
namespace {

using std::chrono::milliseconds;
using testing::ElementsAre;

class RetryScheduleTest : public testing::Test {
  protected:
    using Step = RetrySchedule::Step;

    [[nodiscard]] std::optional<EndpointIndex> next() {
        return retries_.next(router_, wire::GetRequest{.key = "k"}, call_.now);
    }
    /// Tries the endpoints that are left in this cycle, and returns their addresses.
    std::vector<std::string> try_all() {
        std::vector<std::string> addresses;
        while (const auto index = next()) {
            retries_.on_tried(*index);
            addresses.push_back(router_.endpoints()[*index].address);
        }
        return addresses;
    }
    /// Runs a cycle in which an endpoint is busy.
    Step fail_cycle() {
        try_all();
        retries_.on_transient_failure();
        return retries_.end_cycle(call_);
    }
    [[nodiscard]] Step pause_for(Duration duration) const {
        return {Step::Kind::pause, call_.now + duration};
    }
    [[nodiscard]] Step await_answers() const { return {Step::Kind::await_answers, call_.deadline}; }
    [[nodiscard]] static Step give_up() { return {Step::Kind::give_up}; }

    Router router_{Routing::coordinator, {"a:1", "b:1"}};
    RetrySchedule retries_;
    RetrySchedule::Situation call_{.now = Instant{std::chrono::seconds(100)},
                                   .deadline = Instant{std::chrono::seconds(110)}};
};

TEST_F(RetryScheduleTest, tries_each_endpoint_once_in_a_cycle) {
    EXPECT_EQ(RetrySchedule::hold_back(call_), std::nullopt);
    EXPECT_THAT(try_all(), ElementsAre("a:1", "b:1"));
}

TEST_F(RetryScheduleTest, sends_a_pinned_call_to_its_endpoint_alone) {
    retries_ = RetrySchedule(router_.endpoints().intern("c:1"));
    EXPECT_THAT(try_all(), ElementsAre("c:1"));
    EXPECT_EQ(fail_cycle(), pause_for(milliseconds(20)));
    EXPECT_THAT(try_all(), ElementsAre("c:1"));
}

TEST_F(RetryScheduleTest, tries_an_endpoint_again_whose_try_is_forgotten) {
    try_all();
    retries_.forget_try(router_.endpoints().intern("a:1"));
    EXPECT_THAT(try_all(), ElementsAre("a:1"));
}

TEST_F(RetryScheduleTest, gives_up_after_a_cycle_without_a_transient_failure) {
    EXPECT_EQ(fail_cycle(), pause_for(milliseconds(20)));
    EXPECT_THAT(try_all(), ElementsAre("a:1", "b:1"));
    EXPECT_EQ(retries_.end_cycle(call_), give_up());
}

TEST_F(RetryScheduleTest, doubles_the_back_off_up_to_half_a_second) {
    for (const int expected : {20, 40, 80, 160, 320, 500, 500})
        EXPECT_EQ(fail_cycle(), pause_for(milliseconds(expected)));
}

TEST_F(RetryScheduleTest, begins_no_cycle_at_the_deadline) {
    call_.now = call_.deadline - milliseconds(20);
    EXPECT_EQ(fail_cycle(), give_up());
    call_.now -= Duration(1);
    EXPECT_EQ(fail_cycle(), pause_for(milliseconds(20)));
}

TEST_F(RetryScheduleTest, lets_a_read_wait_for_its_open_attempts) {
    call_.has_open_attempts = true;
    EXPECT_EQ(fail_cycle(), await_answers());
    EXPECT_FALSE(retries_.has_cycle_failed(call_));
}

TEST_F(RetryScheduleTest, resends_a_write_beside_an_open_attempt_only_after_a_failure) {
    call_.is_write = true;
    call_.has_open_attempts = true;
    try_all();
    EXPECT_EQ(retries_.end_cycle(call_), await_answers());
    EXPECT_EQ(fail_cycle(), pause_for(milliseconds(20)));
    call_.now = call_.deadline - milliseconds(1);
    EXPECT_EQ(fail_cycle(), await_answers());
}

TEST_F(RetryScheduleTest, goes_on_with_a_write_whose_effect_is_unknown) {
    call_.has_unknown_effect = true;
    try_all();
    EXPECT_EQ(retries_.end_cycle(call_), give_up());
    call_.is_write = true;
    EXPECT_EQ(retries_.end_cycle(call_), pause_for(milliseconds(20)));
}

TEST_F(RetryScheduleTest, holds_a_write_back_until_its_window_ends) {
    call_.is_write = true;
    call_.window_ends = call_.now + milliseconds(200);
    EXPECT_EQ(RetrySchedule::hold_back(call_), pause_for(milliseconds(200)));
    call_.now = call_.window_ends;
    EXPECT_EQ(RetrySchedule::hold_back(call_), std::nullopt);
}

TEST_F(RetryScheduleTest, never_repeats_what_may_be_applied_unless_that_is_safe) {
    call_.may_repeat = false;
    EXPECT_EQ(RetrySchedule::hold_back(call_), std::nullopt);
    call_.has_open_attempts = true;
    EXPECT_EQ(RetrySchedule::hold_back(call_), await_answers());
    call_.has_open_attempts = false;
    call_.has_unknown_effect = true;
    EXPECT_EQ(RetrySchedule::hold_back(call_), give_up());
    call_.may_repeat = true;
    EXPECT_EQ(RetrySchedule::hold_back(call_), std::nullopt);
}

TEST_F(RetryScheduleTest, skips_a_slow_endpoint_if_another_may_take_the_write_by_now) {
    call_.is_write = true;
    try_all();
    EXPECT_FALSE(retries_.skips_slow_endpoint(call_));
    retries_.on_transient_failure();
    EXPECT_TRUE(retries_.skips_slow_endpoint(call_));
    call_.is_write = false;
    EXPECT_FALSE(retries_.skips_slow_endpoint(call_));
    call_.is_write = true;
    retries_.forget_try(retries_.last_tried());
    EXPECT_FALSE(retries_.skips_slow_endpoint(call_));
}

}  // namespace
}  // namespace dynamo
