#include "libdynamo/client/session/call_state.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dynamo {
namespace {

using testing::ElementsAre;

CallState::Outcome success_at(const std::string& address) {
    return {wire::ClientReply(wire::PutReply{}), address};
}

TEST(call_state, waits_for_an_endpoint_until_it_has_sent) {
    CallState call;
    call.wait_for(3);
    EXPECT_EQ(call.waiting_on(), 3U);
    EXPECT_FALSE(call.may_be_applied());
    call.send(7);
    EXPECT_TRUE(call.is_in<CallState::Sent>());
    EXPECT_EQ(call.waiting_on(), std::nullopt);
    EXPECT_TRUE(call.may_be_applied());
}

TEST(call_state, keeps_an_attempt_open_through_a_pause) {
    CallState call;
    call.send(7);
    call.choose();
    call.pause();
    call.choose();
    call.send(8);
    EXPECT_THAT(call.open_attempts(), ElementsAre(7, 8));
}

TEST(call_state, tells_an_unsent_attempt_from_a_lost_one) {
    CallState call;
    call.send(7);
    call.on_unsent(7, 3);
    EXPECT_EQ(call.waiting_on(), 3U);
    EXPECT_FALSE(call.may_be_applied());
    call.send(8);
    call.on_lost(8);
    EXPECT_FALSE(call.has_open_attempts());
    EXPECT_TRUE(call.may_be_applied());
}

TEST(call_state, keeps_the_error_of_an_unknown_effect_until_nothing_was_applied) {
    CallState call;
    call.on_unknown_effect({Code::quorum_not_met, "one of two", "n1", Applied::maybe});
    call.send(7);
    call.send(8);
    call.on_lost(7);
    ASSERT_NE(call.unknown_effect_error(), nullptr);
    EXPECT_EQ(call.unknown_effect_error()->code, Code::quorum_not_met);
    EXPECT_THAT(call.on_never_applied(), ElementsAre(8));
    EXPECT_EQ(call.unknown_effect_error(), nullptr);
    EXPECT_FALSE(call.may_be_applied());
}

TEST(call_state, keeps_its_outcome_when_an_attempt_comes_back_unsent) {
    CallState call;
    call.send(7);
    call.end_with(success_at("a:1"));
    call.on_unsent(7, 3);
    EXPECT_EQ(call.waiting_on(), 3U);
    EXPECT_EQ(call.take_outcome().address, "a:1");
}

TEST(call_state, ends_with_a_first_success_only_if_it_has_one) {
    CallState call;
    call.end_with_first_success();
    EXPECT_FALSE(call.is_in<CallState::Ending>());
    call.keep_first_success(success_at("a:1"));
    EXPECT_FALSE(call.is_in<CallState::Ending>());
    call.end_with_first_success();
    EXPECT_EQ(call.take_outcome().address, "a:1");
}

}  // namespace
}  // namespace dynamo
