#include "libdynamo/client/session/session.h"

#include <set>

#include "libdynamo/wire/state_codec.h"
#include "session_fixture.h"

namespace dynamo {
namespace {

using std::chrono::milliseconds;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class session : public SessionTest {
  protected:
    void SetUp() override { open(with_seeds({"s1:7100", "s2:7100"})); }
    void open_without_resends() {
        auto options = with_seeds({"s1:7100", "s2:7100"});
        options.resend = Resend::off;
        open(options);
    }
};

// ------------------------------------------------------------------------------ the plain way

TEST_F(session, sends_the_first_request_at_once_and_fetches_no_ring_before_it) {
    const auto ticket = get();
    EXPECT_THAT(connects(), ElementsAre("s1:7100"));
    EXPECT_THAT(sends(), IsEmpty());
    connected("s1:7100");
    const auto send = sent_to("s1:7100");
    EXPECT_TRUE(std::holds_alternative<wire::GetRequest>(send.request.body));
    reply(send, wire::GetReply{.versions = {}, .context = "c"});
    const auto done = completion(ticket);
    ASSERT_TRUE(done && done->result);
    EXPECT_EQ(std::get<wire::GetReply>(*done->result).context, "c");
    EXPECT_EQ(done->address, "s1:7100");
    EXPECT_EQ(session_->in_flight(), 0u);
    EXPECT_THAT(sends(), IsEmpty());
}

TEST_F(session, keeps_its_connection_for_the_next_request) {
    get();
    connected("s1:7100");
    sent_to("s1:7100");
    connects();
    get();
    EXPECT_THAT(connects(), IsEmpty());
    sent_to("s1:7100");
}

TEST_F(session, matches_replies_that_come_in_another_order) {
    const auto first = get("a");
    const auto second = get("b");
    connected("s1:7100");
    const auto sent = sends();
    ASSERT_EQ(sent.size(), 2u);
    reply(sent[1], wire::GetReply{.versions = {}, .context = "b"});
    EXPECT_FALSE(completion(first));
    const auto done = completion(second);
    ASSERT_TRUE(done && done->result);
    EXPECT_EQ(std::get<wire::GetReply>(*done->result).context, "b");
    reply(sent[0], wire::GetReply{.versions = {}, .context = "a"});
    EXPECT_EQ(std::get<wire::GetReply>(*completion(first)->result).context, "a");
}

TEST_F(session, ignores_a_reply_given_twice_or_never_asked_for) {
    const auto ticket = get();
    connected("s1:7100");
    const auto send = sent_to("s1:7100");
    session_->on_reply(send.endpoint, {send.request.id + 1000, 0, wire::GetReply{}}, now_);
    EXPECT_FALSE(completion(ticket));
    reply(send, wire::GetReply{});
    EXPECT_TRUE(completion(ticket));
    reply(send, wire::GetReply{});
    EXPECT_FALSE(completion(ticket));
    EXPECT_EQ(session_->in_flight(), 0u);
}

TEST_F(session, ignores_a_reply_from_an_endpoint_that_was_not_asked) {
    const auto ticket = get();
    connected("s1:7100");
    auto send = sent_to("s1:7100");
    EXPECT_EQ(session_->op_of(send.endpoint, send.request.id), "get");
    EXPECT_EQ(session_->op_of(send.endpoint + 1, send.request.id), "");
    send.endpoint += 1;
    reply(send, wire::GetReply{});
    EXPECT_FALSE(completion(ticket));
}

TEST_F(session, tells_the_daemon_a_little_less_time_than_is_left) {
    get();
    pass(milliseconds(400));
    connected("s1:7100");
    const auto send = sent_to("s1:7100");
    EXPECT_LT(send.request.timeout, milliseconds(1600));
    EXPECT_GE(send.request.timeout, milliseconds(1400));
}

// -------------------------------------------------------------------- the daemon did nothing

class session_refusals : public session, public testing::WithParamInterface<Code> {};

TEST_P(session_refusals, send_a_put_to_another_node) {
    const auto ticket = put();
    connected("s1:7100");
    reply_error(sent_to("s1:7100"), GetParam());
    EXPECT_FALSE(completion(ticket));
    connected("s2:7100");
    reply(sent_to("s2:7100"), wire::PutReply{});
    EXPECT_TRUE(completion(ticket)->result);
}

TEST_P(session_refusals, end_a_put_if_it_may_have_been_applied_all_the_same) {
    const auto ticket = put();
    connected("s1:7100");
    reply_error(sent_to("s1:7100"), GetParam(), Applied::maybe);
    pass(milliseconds(402));
    const auto error = failure(ticket);
    EXPECT_EQ(error.code, GetParam());
    EXPECT_EQ(error.applied, Applied::maybe);
    EXPECT_THAT(sends(), IsEmpty());
}

INSTANTIATE_TEST_SUITE_P(codes, session_refusals,
                         testing::Values(Code::busy, Code::not_joined, Code::too_few_nodes,
                                         Code::wrong_cluster, Code::unreachable));

TEST_F(session, gives_the_last_refusal_when_all_nodes_refuse) {
    const auto ticket = put();
    connected("s1:7100");
    reply_error(sent_to("s1:7100"), Code::too_few_nodes);
    connected("s2:7100");
    reply_error(sent_to("s2:7100"), Code::too_few_nodes);
    const auto error = failure(ticket);
    EXPECT_EQ(error.code, Code::too_few_nodes);
    EXPECT_EQ(error.message, "it says no");
    EXPECT_EQ(error.node, "n9");
}

TEST_F(session, starts_elsewhere_after_a_node_that_has_not_joined) {
    put();
    connected("s1:7100");
    reply_error(sent_to("s1:7100"), Code::not_joined);
    connected("s2:7100");
    reply(sent_to("s2:7100"), wire::PutReply{});
    put();
    sent_to("s2:7100");
}

TEST_F(session, waits_and_tries_again_while_all_are_busy) {
    const auto ticket = put();
    connected("s1:7100");
    reply_error(sent_to("s1:7100"), Code::busy);
    connected("s2:7100");
    reply_error(sent_to("s2:7100"), Code::busy);
    EXPECT_FALSE(completion(ticket));
    EXPECT_THAT(sends(), IsEmpty()) << "not before a pause";
    pass(milliseconds(50));
    const auto again = sends();
    ASSERT_EQ(again.size(), 1u);
    reply(again[0], wire::PutReply{});
    EXPECT_TRUE(completion(ticket)->result);
}

TEST_F(session, is_busy_in_the_end_when_all_stay_busy) {
    const auto ticket = put();
    connected("s1:7100");
    bool s2_up = false;
    for (int i = 0; i < 300; ++i) {
        for (const auto& send : sends()) reply_error(send, Code::busy);
        if (!s2_up && !connects().empty() && i > 0) {
            connected("s2:7100");
            s2_up = true;
        }
        pass(milliseconds(10));
    }
    const auto error = failure(ticket);
    EXPECT_EQ(error.code, Code::busy);
    EXPECT_EQ(error.applied, Applied::no);
}

class session_verdicts : public session, public testing::WithParamInterface<Code> {};

TEST_P(session_verdicts, are_handed_to_the_caller_at_once) {
    const auto ticket = put();
    connected("s1:7100");
    reply_error(sent_to("s1:7100"), GetParam());
    EXPECT_EQ(failure(ticket).code, GetParam());
    EXPECT_THAT(sends(), IsEmpty());
}

INSTANTIATE_TEST_SUITE_P(codes, session_verdicts,
                         testing::Values(Code::bad_request, Code::too_large, Code::bad_context,
                                         Code::unknown_op, Code::conflict, Code::exists,
                                         Code::quorum_not_met, Code::timed_out, Code::object_full,
                                         Code::refused, Code::storage, Code::storage_full,
                                         Code::internal));

// --------------------------------------------------------------------------- silence and death

TEST_F(session, sends_no_unknown_put_twice_without_resends) {
    open_without_resends();
    const auto ticket = put();
    connected("s1:7100");
    sent_to("s1:7100");
    connects();
    pass(milliseconds(1999));
    EXPECT_FALSE(completion(ticket));
    pass(milliseconds(1));
    const auto error = failure(ticket);
    EXPECT_EQ(error.code, Code::timed_out);
    EXPECT_EQ(error.applied, Applied::maybe);
    EXPECT_EQ(error.node, "s1:7100");
    EXPECT_THAT(error.message, HasSubstr("s1:7100 did not answer within 2000 ms"));
    pass(milliseconds(20000));
    EXPECT_THAT(sends(), IsEmpty());
    EXPECT_THAT(connects(), IsEmpty());
}

TEST_F(session, does_not_know_of_a_put_whose_connection_closed) {
    open_without_resends();
    const auto ticket = put();
    connected("s1:7100");
    sent_to("s1:7100");
    connects();
    close("s1:7100");
    pass(milliseconds(402));
    const auto error = failure(ticket);
    EXPECT_EQ(error.code, Code::timed_out);
    EXPECT_EQ(error.applied, Applied::maybe);
    EXPECT_THAT(error.message, HasSubstr("s1:7100 closed the connection before it answered"));
    pass(milliseconds(20000));
    EXPECT_THAT(sends(), IsEmpty());
    EXPECT_THAT(connects(), IsEmpty());
}

TEST_F(session, ignores_the_answer_of_a_put_that_was_given_up) {
    const auto ticket = put();
    connected("s1:7100");
    const auto send = sent_to("s1:7100");
    pass(milliseconds(2000));
    failure(ticket);
    EXPECT_EQ(session_->op_of(send.endpoint, send.request.id), "");
    reply(send, wire::PutReply{});
    EXPECT_FALSE(completion(ticket));
}

TEST_F(session, may_have_applied_a_resent_put_whatever_the_second_node_says) {
    auto options = with_seeds({"s1:7100", "s2:7100"});
    options.resend = Resend::off;
    options.resend_unknown = true;
    for (const Code code : {Code::too_few_nodes, Code::conflict}) {
        open(options);
        const auto ticket = put();
        connected("s1:7100");
        sent_to("s1:7100");
        pass_until_resend("s1:7100");
        pass(milliseconds(501));
        connected("s2:7100");
        reply_error(sent_to("s2:7100"), code);
        pass(milliseconds(1000));
        EXPECT_EQ(failure(ticket).applied, Applied::maybe) << name_of(code);
    }
}

TEST_F(session, asks_another_node_for_a_read_when_nothing_is_known_of_its_speed) {
    const auto ticket = get();
    connected("s1:7100");
    const auto slow = sent_to("s1:7100");
    connects();
    pass(milliseconds(199));
    EXPECT_THAT(connects(), IsEmpty());
    pass(milliseconds(1));
    EXPECT_THAT(connects(), ElementsAre("s2:7100"));
    connected("s2:7100");
    reply(sent_to("s2:7100"), wire::GetReply{});
    const auto done = completion(ticket);
    ASSERT_TRUE(done && done->result);
    EXPECT_EQ(done->address, "s2:7100");
    reply(slow, wire::GetReply{});
    EXPECT_FALSE(completion(ticket)) << "a read completes once";
}

TEST_F(session, takes_the_first_nodes_answer_to_a_read_that_was_asked_twice) {
    const auto ticket = get();
    connected("s1:7100");
    const auto slow = sent_to("s1:7100");
    pass(milliseconds(1000));
    connected("s2:7100");
    sent_to("s2:7100");
    reply(slow, wire::GetReply{});
    EXPECT_EQ(completion(ticket)->address, "s1:7100");
}

TEST_F(session, waits_for_the_other_answer_when_one_node_refuses_a_read) {
    const auto ticket = get();
    connected("s1:7100");
    const auto slow = sent_to("s1:7100");
    pass(milliseconds(1000));
    connected("s2:7100");
    reply_error(sent_to("s2:7100"), Code::too_few_nodes);
    EXPECT_FALSE(completion(ticket));
    reply(slow, wire::GetReply{});
    EXPECT_TRUE(completion(ticket)->result);
}

TEST_F(session, waits_for_the_slow_answer_to_a_read_when_nobody_else_listens) {
    const auto ticket = get();
    connected("s1:7100");
    const auto slow = sent_to("s1:7100");
    pass(milliseconds(1000));
    refuse("s2:7100");
    EXPECT_FALSE(completion(ticket));
    reply(slow, wire::GetReply{});
    EXPECT_TRUE(completion(ticket)->result);
}

TEST_F(session, asks_another_node_for_a_read_when_the_connection_closes) {
    const auto ticket = get();
    connected("s1:7100");
    sent_to("s1:7100");
    close("s1:7100");
    EXPECT_FALSE(completion(ticket));
    connected("s2:7100");
    reply(sent_to("s2:7100"), wire::GetReply{});
    EXPECT_TRUE(completion(ticket)->result);
}

TEST_F(session, comes_back_to_the_only_node_for_a_read_when_the_connection_closed) {
    open(with_seeds({"s1:7100"}));
    const auto ticket = get();
    connected("s1:7100");
    sent_to("s1:7100");
    connects();
    close("s1:7100");
    pass(milliseconds(100));
    EXPECT_THAT(connects(), ElementsAre("s1:7100"));
    refuse("s1:7100");
    const auto error = failure(ticket);
    EXPECT_EQ(error.code, Code::unreachable);
    EXPECT_EQ(error.applied, Applied::no);
}

TEST_F(session, reads_are_never_applied_even_when_unanswered) {
    open(with_seeds({"s1:7100"}));
    const auto ticket = get();
    connected("s1:7100");
    sent_to("s1:7100");
    pass(milliseconds(2000));
    const auto error = failure(ticket);
    EXPECT_EQ(error.code, Code::timed_out);
    EXPECT_EQ(error.applied, Applied::no);
}

TEST_F(session, sends_new_requests_elsewhere_once_a_node_is_silent_for_half_the_time) {
    put();
    connected("s1:7100");
    sent_to("s1:7100");
    connects();
    pass(milliseconds(1000));
    put();
    EXPECT_THAT(connects(), ElementsAre("s2:7100"));
}

TEST_F(session, reads_elsewhere_soon_after_an_answer_is_late) {
    for (const auto* address : {"s1:7100", "s2:7100"}) {
        put_to(address);
        connected(address);
        reply(sent_to(address), wire::PutReply{});
    }
    pass(milliseconds(1));
    const auto ticket = get();
    sent_to("s1:7100");
    pass(milliseconds(19));
    EXPECT_TRUE(sends().empty());
    pass(milliseconds(1));
    const auto second = sent_to("s2:7100");
    reply(second, wire::GetReply{});
    EXPECT_TRUE(completion(ticket)->result);
    const auto write = put();
    sent_to("s2:7100");
    pass_until_resend("s2:7100");
    EXPECT_FALSE(completion(write));
}

TEST_F(session, does_not_blame_a_node_that_answers_others) {
    for (const auto* address : {"s1:7100", "s2:7100"}) {
        put_to(address);
        connected(address);
        reply(sent_to(address), wire::PutReply{});
    }
    get();
    sent_to("s1:7100");
    for (int i = 0; i < 1000; ++i) {
        pass(std::chrono::microseconds(500));
        put_to("s1:7100");
        reply(sent_to("s1:7100"), wire::PutReply{});
    }
    pass(milliseconds(20));
    sent_to("s2:7100");
}

TEST_F(session, sends_no_more_puts_to_a_silent_node_until_it_answers_a_probe) {
    open_without_resends();
    const auto lost = put();
    connected("s1:7100");
    sent_to("s1:7100");
    pass(milliseconds(2000));
    failure(lost);
    connects();
    // Nor after its backoff: only a hello goes there.
    for (int i = 0; i < 4; ++i) {
        pass(milliseconds(4000));
        put();
        for (const auto& address : connects())
            if (address == "s2:7100") connected(address);
        for (const auto& send : sends()) {
            if (session_->address_of(send.endpoint) == "s1:7100")
                EXPECT_TRUE(std::holds_alternative<wire::HelloRequest>(send.request.body));
            else
                reply(send, wire::PutReply{});
        }
    }
    EXPECT_EQ(session_->in_flight(), 0u);
}

TEST_F(session, trusts_a_silent_node_again_once_it_answers) {
    put();
    connected("s1:7100");
    const auto late = sent_to("s1:7100");
    pass_until_resend("s1:7100");
    pass(milliseconds(1501));
    reply(late, wire::PutReply{});
    put();
    sent_to("s1:7100");
}

TEST_F(session, leaves_a_node_alone_that_is_about_to_be_stopped_until_it_says_otherwise) {
    const auto served = put();
    connected("s1:7100");
    const auto first = sent_to("s1:7100");
    session_->on_reply(first.endpoint, {first.request.id, 0, wire::PutReply{}, true}, now_);
    EXPECT_TRUE(completion(served)->result);
    get();
    EXPECT_THAT(connects(), testing::Contains("s2:7100"));
    connected("s2:7100");
    reply(sent_to("s2:7100"), wire::GetReply{});

    const auto probe = [&](bool drained) {
        pass(milliseconds(1500));
        put();
        for (const auto& send : sends()) {
            const bool is_probe = std::holds_alternative<wire::HelloRequest>(send.request.body);
            EXPECT_EQ(session_->address_of(send.endpoint), is_probe ? "s1:7100" : "s2:7100");
            wire::ClientReply answer = wire::PutReply{};
            if (is_probe) answer = wire::HelloReply{.cluster = "c"};
            session_->on_reply(send.endpoint, {send.request.id, 0, answer, is_probe && drained},
                               now_);
        }
    };
    probe(true);
    probe(true);
    probe(false);
    put();
    sent_to("s1:7100");
}

// --------------------------------------------------------------------------- exactly one address

TEST_F(session, sends_a_pinned_request_nowhere_else) {
    const auto ticket = put_to("s2:7100");
    EXPECT_THAT(connects(), ElementsAre("s2:7100"));
    refuse("s2:7100");
    EXPECT_EQ(failure(ticket).code, Code::unreachable);
    EXPECT_THAT(connects(), IsEmpty());
}

}  // namespace
}  // namespace dynamo
