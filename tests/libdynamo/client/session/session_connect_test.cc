// How a session finds a node that takes a request, before anything was sent.
#include "session_fixture.h"

namespace dynamo {
namespace {

using std::chrono::milliseconds;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class session_connect : public SessionTest {
  protected:
    void SetUp() override { open(with_seeds({"s1:7100", "s2:7100"})); }
};

TEST_F(session_connect, goes_to_the_next_seed_when_one_refuses) {
    const auto ticket = put();
    EXPECT_THAT(connects(), ElementsAre("s1:7100"));
    refuse("s1:7100");
    EXPECT_FALSE(completion(ticket));
    EXPECT_THAT(connects(), ElementsAre("s2:7100"));
    connected("s2:7100");
    reply(sent_to("s2:7100"), wire::PutReply{});
    EXPECT_TRUE(completion(ticket)->result);
}

TEST_F(session_connect, ends_unreachable_and_not_applied_when_every_seed_refuses) {
    const auto ticket = put();
    refuse("s1:7100");
    refuse("s2:7100");
    const auto error = failure(ticket);
    EXPECT_EQ(error.code, Code::unreachable);
    EXPECT_EQ(error.applied, Applied::no);
    EXPECT_THAT(error.message, HasSubstr("s1:7100 refused the connection"));
    EXPECT_THAT(error.message, HasSubstr("s2:7100 refused the connection"));
    EXPECT_THAT(sends(), IsEmpty());
}

TEST_F(session_connect, avoids_an_endpoint_that_refused_but_not_for_ever) {
    get();
    refuse("s1:7100");
    connects();
    get();
    EXPECT_THAT(connects(), IsEmpty()) << "s2 is being connected to already";
    connected("s2:7100");
    for (const auto& send : sends()) reply(send, wire::GetReply{});
    pass(milliseconds(5000));
    get();
    EXPECT_THAT(connects(), ElementsAre("s1:7100"));
}

TEST_F(session_connect, asks_an_avoided_endpoint_when_there_is_no_other) {
    open(with_seeds({"s1:7100"}));
    const auto first = get();
    refuse("s1:7100");
    EXPECT_EQ(failure(first).code, Code::unreachable);
    connects();
    get();
    EXPECT_THAT(connects(), ElementsAre("s1:7100"));
}

TEST_F(session_connect, moves_on_when_a_connection_does_not_come_up) {
    const auto ticket = put();
    connects();
    pass(milliseconds(600));
    EXPECT_THAT(closes(), ElementsAre("s1:7100"));
    EXPECT_THAT(connects(), ElementsAre("s2:7100"));
    connected("s2:7100");
    reply(sent_to("s2:7100"), wire::PutReply{});
    EXPECT_TRUE(completion(ticket)->result);
}

TEST_F(session_connect, ends_unreachable_when_the_only_connection_does_not_come_up) {
    open(with_seeds({"s1:7100"}));
    const auto ticket = put();
    pass(milliseconds(1999));
    EXPECT_FALSE(completion(ticket));
    pass(milliseconds(1));
    const auto error = failure(ticket);
    EXPECT_EQ(error.code, Code::unreachable);
    EXPECT_EQ(error.applied, Applied::no);
    EXPECT_THAT(error.message, HasSubstr("s1:7100 did not accept the connection within 2000 ms"));
    EXPECT_THAT(closes(), ElementsAre("s1:7100"));
}

TEST_F(session_connect, sends_again_what_the_channel_could_not_hand_over) {
    const auto ticket = put();
    connected("s1:7100");
    const auto send = sent_to("s1:7100");
    session_->on_closed(send.endpoint, "closed the connection", {send.request.id}, now_);
    EXPECT_FALSE(completion(ticket));
    connected("s2:7100");
    reply(sent_to("s2:7100"), wire::PutReply{});
    EXPECT_TRUE(completion(ticket)->result);
}

TEST_F(session_connect, connects_to_the_only_node_again_for_what_could_not_be_handed_over) {
    open(with_seeds({"s1:7100"}));
    const auto ticket = put();
    connected("s1:7100");
    const auto send = sent_to("s1:7100");
    connects();
    session_->on_closed(send.endpoint, "closed the connection", {send.request.id}, now_);
    EXPECT_FALSE(completion(ticket));
    pass(milliseconds(100));
    EXPECT_THAT(connects(), ElementsAre("s1:7100"));
    connected("s1:7100");
    reply(sent_to("s1:7100"), wire::PutReply{});
    EXPECT_TRUE(completion(ticket)->result);
}

TEST_F(session_connect, knows_that_what_could_not_be_handed_over_was_not_applied) {
    const auto ticket = put();
    connected("s1:7100");
    const auto send = sent_to("s1:7100");
    connects();
    session_->on_closed(send.endpoint, "closed the connection", {send.request.id}, now_);
    for (int i = 0; i < 10 && session_->in_flight() > 0; ++i) {
        for (const auto& address : connects()) refuse(address);
        pass(milliseconds(100));
    }
    const auto error = failure(ticket);
    EXPECT_EQ(error.code, Code::unreachable);
    EXPECT_EQ(error.applied, Applied::no);
}

TEST_F(session_connect, takes_the_first_connection_of_two_when_one_does_not_come) {
    const auto ticket = put();
    EXPECT_THAT(connects(), ElementsAre("s1:7100"));
    pass(milliseconds(100));
    EXPECT_THAT(connects(), ElementsAre("s2:7100"));
    EXPECT_THAT(closes(), IsEmpty()) << "the first may still come";
    connected("s2:7100");
    pass(milliseconds(5));
    EXPECT_THAT(sends(), IsEmpty()) << "a hello comes first";
    pass(milliseconds(5));
    reply(sent_to("s2:7100"), wire::PutReply{});
    EXPECT_TRUE(completion(ticket)->result);
}

TEST_F(session_connect, wakes_rarely_while_no_connection_comes) {
    const auto ticket = get();
    int wakes = 0;
    for (const Instant until = now_ + milliseconds(400); now_ < until; ++wakes)
        pass(session_->wake_at() - now_);
    EXPECT_LT(wakes, 80);
    EXPECT_THAT(connects(), ElementsAre("s1:7100", "s2:7100"));
    connected("s2:7100");
    pass(milliseconds(20));
    reply(sent_to("s2:7100"), wire::GetReply{});
    EXPECT_TRUE(completion(ticket));
}

TEST_F(session_connect, uses_a_slow_connection_that_comes_before_the_second) {
    const auto ticket = put();
    pass(milliseconds(150));
    connected("s1:7100");
    reply(sent_to("s1:7100"), wire::PutReply{});
    EXPECT_TRUE(completion(ticket)->result);
}

}  // namespace
}  // namespace dynamo
