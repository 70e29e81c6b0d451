// When a session sends a read to a second node (libdynamo/client/session/response_time.h).
#include <algorithm>

#include "libdynamo/client/session/session.h"
#include "session_fixture.h"

namespace dynamo {
namespace {

using std::chrono::milliseconds;

class hedging : public SessionTest {
  protected:
    void SetUp() override { open(with_seeds({"s1:7100", "s2:7100"})); }
    /// Both seeds are connected; so many puts were answered, each after this time.
    void answer(int count, Duration after) {
        for (int i = 0; i < count; ++i) {
            const char* const address = i % 2 == 0 ? "s1:7100" : "s2:7100";
            put_to(address);
            if (i < 2) connected(address);
            const auto sent = sent_to(address);
            pass(after);
            reply(sent, wire::PutReply{});
        }
    }
    /// Returns after how long a read that the first seed does not answer goes to the second.
    Duration until_repeated(const Bytes& value = {}) {
        get();
        const auto first = sent_to("s1:7100");
        const Instant began = now_;
        std::vector<Session::Send> second;
        while ((second = sends()).empty() && now_ < began + milliseconds(500))
            pass(std::chrono::microseconds(100));
        const Duration waited = now_ - began;
        for (const auto& send : second) reply(send, wire::GetReply{.versions = {{.value = value}}});
        session_->on_late_replies(first.endpoint, now_);
        return waited;
    }
};

TEST_F(hedging, repeats_a_read_at_twice_the_median) {
    answer(20, milliseconds(2));
    EXPECT_EQ(until_repeated(), milliseconds(4));
}

TEST_F(hedging, waits_a_millisecond_at_least) {
    answer(20, std::chrono::microseconds(50));
    EXPECT_EQ(until_repeated(), milliseconds(1));
}

TEST_F(hedging, is_not_put_off_by_one_stall) {
    answer(20, milliseconds(2));
    put_to("s1:7100");
    const auto stalled = sent_to("s1:7100");
    pass(milliseconds(90));
    reply(stalled, wire::PutReply{});
    EXPECT_LT(until_repeated(), milliseconds(5));
}

TEST_F(hedging, waits_longer_when_many_answers_are_slow) {
    answer(20, milliseconds(1));
    for (int i = 0; i < 400; ++i) {
        put_to("s1:7100");
        const auto sent = sent_to("s1:7100");
        pass(milliseconds(i % 3 == 0 ? 10 : 1));
        reply(sent, wire::PutReply{});
    }
    const Duration waited = until_repeated();
    EXPECT_GT(waited, milliseconds(9));
    EXPECT_LT(waited, milliseconds(11));
}

TEST_F(hedging, does_not_double_a_sudden_load) {
    answer(50, milliseconds(1));
    for (int i = 0; i < 100; ++i) get();
    const auto is_get = [](const Session::Send& send) {
        return std::holds_alternative<wire::GetRequest>(send.request.body);
    };
    ASSERT_EQ(std::ranges::count_if(sends(), is_get), 100);
    pass(milliseconds(19));
    EXPECT_EQ(std::ranges::count_if(sends(), is_get), 50 / 4);
}

TEST_F(hedging, waits_longer_as_soon_as_a_few_answers_in_a_row_are_slow) {
    answer(200, milliseconds(1));
    answer(4, milliseconds(30));
    EXPECT_EQ(until_repeated(), milliseconds(60));
    answer(1, milliseconds(1));
    EXPECT_LT(until_repeated(), milliseconds(5));
}

TEST_F(hedging, pauses_when_a_repeated_read_is_late_too) {
    answer(200, milliseconds(1));
    get();
    const auto first = sent_to("s1:7100");
    pass(milliseconds(2));
    sent_to("s2:7100");
    pass(milliseconds(30));
    session_->on_late_replies(first.endpoint, now_);
    (void)sends();
    EXPECT_GE(until_repeated(), milliseconds(200));
}

TEST_F(hedging, pauses_after_a_large_value_was_fetched_twice) {
    answer(200, milliseconds(1));
    EXPECT_EQ(until_repeated(Bytes(1u << 20, 'v')), milliseconds(2));
    EXPECT_EQ(until_repeated(), milliseconds(20));
}

TEST_F(hedging, returns_to_a_node_as_soon_as_its_late_reply_has_come) {
    answer(20, milliseconds(1));
    (void)until_repeated();
    get();
    sent_to("s1:7100");
}

TEST_F(hedging, prefers_a_node_that_is_late_for_a_moment_to_a_frozen_one) {
    answer(20, milliseconds(1));
    put_to("s1:7100");
    sent_to("s1:7100");
    pass(milliseconds(50));
    put_to("s2:7100");
    reply(sent_to("s2:7100"), wire::PutReply{});
    put_to("s2:7100");
    sent_to("s2:7100");
    pass(milliseconds(5));
    put();
    sent_to("s2:7100");
}

TEST_F(hedging, sends_no_write_twice_before_a_quarter_of_its_time) {
    answer(20, milliseconds(1));
    put();
    sent_to("s1:7100");
    pass_until_resend("s1:7100");
}

}  // namespace
}  // namespace dynamo
