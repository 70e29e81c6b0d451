// Deadlines and resends of writes.
#include "libdynamo/wire/state_codec.h"
#include "session_fixture.h"

namespace dynamo {
namespace {

using std::chrono::milliseconds;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

class Writes : public SessionTest {
  protected:
    void SetUp() override { open(with_seeds({"s1:7100", "s2:7100"})); }
    /// Returns the first attempt of a put, at s1.
    Session::Send begin() {
        ticket_ = put();
        connected("s1:7100");
        return sent_to("s1:7100");
    }
    Session::Send resend() {
        close("s1:7100");
        pass(window);
        connected("s2:7100");
        return sent_to("s2:7100");
    }

    /// Returns the first attempt and the resend, neither of which is answered yet.
    std::pair<Session::Send, Session::Send> two_attempts() {
        const auto first = begin();
        pass_until_resend("s1:7100");
        pass(milliseconds(1));
        connected("s2:7100");
        return {first, sent_to("s2:7100")};
    }
    static wire::PutReply stored_by(const Actor& actor) {
        Context context{.cluster = {}, .key = position_of("k"), .seen = {}, .fastest = {}};
        context.seen.add({actor, 1});
        return {wire::encode(context)};
    }

    static constexpr milliseconds window{402};  ///< with the upload, before any answer is timed
    Ticket ticket_ = 0;
};

TEST_F(Writes, are_not_sent_to_a_node_that_does_not_answer_a_hello) {
    open(with_seeds({"s1:7100"}));
    greeting_.reset();
    const Ticket ticket = put();
    connected("s1:7100");
    pass(milliseconds(2000));
    for (const auto& send : sends()) EXPECT_EQ(wire::op_of(send.request.body), "hello");
    const Error error = failure(ticket);
    EXPECT_EQ(error.applied, Applied::no);
    EXPECT_EQ(error.code, Code::unreachable);
}

TEST_F(Writes, have_a_deadline_in_the_time_of_the_daemon) {
    const wire::Attempt attempt = begin().request.attempt;
    EXPECT_LE(attempt.deadline_us, greeting_->steady_us + 402'000);
    EXPECT_GE(attempt.deadline_us, greeting_->steady_us + 401'000);
    EXPECT_FALSE(attempt.is_resend());
}

TEST_F(Writes, are_resent_as_the_same_call_after_the_window) {
    const wire::Attempt first = begin().request.attempt;
    connects();
    close("s1:7100");
    pass(window - milliseconds(1));
    EXPECT_THAT(connects(), IsEmpty());
    pass(milliseconds(1));
    connected("s2:7100");
    const auto second = sent_to("s2:7100");
    EXPECT_EQ(second.request.attempt.call, first.call);
    EXPECT_EQ(second.request.attempt.began_ms, first.began_ms);
    EXPECT_EQ(second.request.attempt.age_ms, 402U);
    reply(second, wire::PutReply{});
    EXPECT_TRUE(completion(ticket_)->result);
}

TEST_F(Writes, are_resent_soon_although_a_pause_has_held_up_the_hello) {
    open(with_seeds({"s1:7100"}));
    const auto hello = std::exchange(greeting_, std::nullopt);
    (void)session_->submit(wire::PutRequest{"k", "v"}, now_, milliseconds(20'000));
    connected("s1:7100");
    const auto asked = sent_to("s1:7100");
    pass(milliseconds(1900));
    reply(asked, *hello);
    EXPECT_LE(sent_to("s1:7100").request.attempt.deadline_us, hello->steady_us + 902'000);
}

TEST_F(Writes, return_only_when_no_attempt_can_read_any_more) {
    const auto slow = two_attempts().first;
    reply(slow, wire::PutReply{});
    pass(window - milliseconds(1));
    EXPECT_FALSE(completion(ticket_));
    pass(milliseconds(1));
    EXPECT_TRUE(completion(ticket_)->result);
}

TEST_F(Writes, take_the_first_success_only_when_the_resend_is_refused) {
    const auto [first, second] = two_attempts();
    reply(first, stored_by({}));
    pass(window);
    EXPECT_FALSE(completion(ticket_));
    reply_error(second, Code::busy);
    EXPECT_TRUE(completion(ticket_)->result);
}

TEST_F(Writes, may_be_applied_while_the_resend_of_a_success_is_in_doubt) {
    reply(two_attempts().first, stored_by({}));
    pass(milliseconds(1500));
    EXPECT_EQ(failure(ticket_).applied, Applied::maybe);
}

TEST_F(Writes, of_a_register_take_the_first_success) {
    reply(two_attempts().first, stored_by(register_actor));
    pass(window);
    EXPECT_TRUE(completion(ticket_)->result);
}

TEST_F(Writes, say_whether_an_earlier_resend_may_be_applied) {
    for (const Applied applied : {Applied::no, Applied::maybe}) {
        open(with_seeds({"s1:7100", "s2:7100", "s3:7100"}));
        begin();
        const auto second = resend();
        EXPECT_FALSE(second.request.attempt.follows_resend);
        reply_error(second, applied == Applied::no ? Code::busy : Code::timed_out, applied);
        pass(applied == Applied::no ? milliseconds(0) : window);
        connected("s3:7100");
        EXPECT_EQ(sent_to("s3:7100").request.attempt.follows_resend, applied == Applied::maybe);
    }
}

TEST_F(Writes, are_resent_to_a_release_without_calls_only_for_consistent_keys) {
    greeting_->features = {"resend"};
    begin();
    close("s1:7100");
    pass(window);
    EXPECT_EQ(failure(ticket_).applied, Applied::maybe);
    open(with_seeds({"s1:7100", "s2:7100"}));
    put(".lock/k");
    connected("s1:7100");
    sent_to("s1:7100");
    EXPECT_TRUE(resend().request.attempt.is_resend());
}

TEST_F(Writes, give_an_older_daemon_the_expiry_as_a_ttl_by_its_own_clock) {
    begin();
    (void)session_->submit(wire::TimedPutRequest{{"k", "v"}, 1, greeting_->time_ms + 9000}, now_);
    EXPECT_EQ(std::get<wire::TimedPutRequest>(sent_to("s1:7100").request.body).ttl_ms, 9000U);
}

TEST_F(Writes, stay_in_doubt_when_only_the_resend_is_refused) {
    begin();
    reply(resend(), wire::to_reply({Code::exists, "the key has a value; nothing was written"}));
    const Error error = failure(ticket_);
    EXPECT_EQ(error.code, Code::timed_out);
    EXPECT_EQ(error.applied, Applied::maybe);
    EXPECT_THAT(error.message, Not(HasSubstr("nothing was written")));
}

TEST_F(Writes, are_not_applied_when_the_daemon_says_so_of_all_attempts) {
    begin();
    wire::ErrorReply never = wire::to_reply({Code::conflict, "it has changed"});
    never.applied = wire::applied_never;
    reply(resend(), never);
    const Error error = failure(ticket_);
    EXPECT_EQ(error.code, Code::conflict);
    EXPECT_EQ(error.applied, Applied::no);
}

TEST_F(Writes, stay_in_doubt_when_the_daemon_says_so_before_the_last_attempt) {
    open(with_seeds({"s1:7100", "s2:7100", "s3:7100"}));
    begin();
    const auto second = resend();
    pass_until_resend("s2:7100");
    pass(milliseconds(1));
    connected("s3:7100");
    const auto third = sent_to("s3:7100");
    wire::ErrorReply never = wire::to_reply({Code::conflict, "it has changed"});
    never.applied = wire::applied_never;
    reply(second, never);
    pass(window);
    EXPECT_FALSE(completion(ticket_));
    reply(third, wire::PutReply{});
    EXPECT_TRUE(completion(ticket_)->result);
}

TEST_F(Writes, get_a_long_window_after_they_have_missed_a_short_one) {
    reply_error(begin(), Code::busy);
    connected("s2:7100");
    const wire::Attempt attempt = sent_to("s2:7100").request.attempt;
    EXPECT_GT(attempt.deadline_us, greeting_->steady_us + 1'400'000);
    EXPECT_FALSE(attempt.is_resend());
}

TEST_F(Writes, get_no_longer_window_from_a_longer_timeout) {
    auto options = with_seeds({"s1:7100", "s2:7100"});
    options.timeout = std::chrono::minutes(1);
    open(options);
    reply_error(begin(), Code::busy);
    connected("s2:7100");
    EXPECT_LE(sent_to("s2:7100").request.attempt.deadline_us, greeting_->steady_us + 1'502'000);
}

TEST_F(Writes, get_time_to_upload_a_large_value) {
    begin();
    (void)session_->submit(wire::PutRequest{"k", Bytes(1U << 20, 'v')}, now_);
    EXPECT_GT(sent_to("s1:7100").request.attempt.deadline_us, greeting_->steady_us + 1'400'000);
}

TEST_F(Writes, are_not_resent_by_a_forked_process) {
    begin();
    session_->on_fork(2);
    close("s1:7100");
    EXPECT_EQ(failure(ticket_).applied, Applied::maybe);
}

TEST_F(Writes, reset_their_connection_to_an_old_daemon_when_they_time_out) {
    greeting_ = wire::HelloReply{};
    EXPECT_EQ(begin().request.attempt.deadline_us, 0U);
    pass(milliseconds(2000));
    EXPECT_EQ(failure(ticket_).applied, Applied::maybe);
    EXPECT_THAT(closes(), testing::ElementsAre("s1:7100"));
    EXPECT_THAT(sends(), IsEmpty());
}

}  // namespace
}  // namespace dynamo
