// Deadlines and resends, as the coordinator sees them (libdynamo/wire/attempt.h).
#include <gtest/gtest.h>

#include <chrono>

#include "daemon/node/admission/stalls.h"
#include "libdynamo/base/remote_clock.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class Attempts : public testing::Test {
  protected:
    /// The first attempt of a new call, with a window of 200 ms.
    wire::Attempt first() {
        const auto hello = std::get<wire::HelloReply>(rig_.call(0, wire::HelloRequest{}));
        return {hello.steady_us + 200'000, ++calls_, hello.time_ms, 0};
    }
    wire::Attempt again(wire::Attempt attempt, std::uint64_t age_ms = 200) {
        attempt.deadline_us = first().deadline_us;
        attempt.age_ms = age_ms;
        return attempt;
    }
    std::size_t ask(std::size_t node, wire::ClientRequest body, const wire::Attempt& attempt) {
        return rig_.ask(node, std::move(body), 1, attempt);
    }
    wire::ClientReply call(std::size_t node, wire::ClientRequest body,
                           const wire::Attempt& attempt) {
        const std::size_t request = ask(node, std::move(body), attempt);
        rig_.settle();
        for (int step = 0; step < 300 && rig_.answer(request) == nullptr; ++step)
            rig_.pass(milliseconds(10));
        return *rig_.answer(request);
    }
    static std::string outcome(const wire::ClientReply& reply) {
        const auto* const error = std::get_if<wire::ErrorReply>(&reply);
        return error == nullptr ? "ok" : error->name + " " + error->applied;
    }

    test::TestCluster rig_{{.nodes = 4}};
    std::uint64_t calls_ = 0;
    Bytes seat_ = ".lock/seat";
};

TEST_F(Attempts, that_arrive_after_their_deadline_change_nothing) {
    for (const Bytes& key : {Bytes("k"), seat_}) {
        const wire::Attempt late = first();
        rig_.pass(milliseconds(300));
        (void)rig_.put(0, key, "new");
        for (std::size_t node = 0; node < 4; ++node) {
            EXPECT_EQ(outcome(call(node, wire::PutRequest{key, "old"}, late)), "busy no");
            EXPECT_EQ(outcome(call(node, wire::DelRequest{key}, late)), "busy no");
        }
        EXPECT_EQ(rig_.get(0, key), "new");
    }
}

TEST_F(Attempts, keep_their_deadline_when_they_are_forwarded) {
    const std::size_t stranger = rig_.stranger("k");
    (void)rig_.put(stranger, "k", "first");
    std::vector<std::pair<std::size_t, wire::PeerMessage>> held;
    rig_.filter = [&](std::size_t, std::size_t to, const wire::PeerMessage& message) {
        if (!std::holds_alternative<wire::ForwardRequest>(message)) return true;
        held.emplace_back(to, message);
        return false;
    };
    (void)ask(stranger, wire::PutRequest{"k", "old"}, first());
    rig_.pass(milliseconds(300));
    rig_.filter = {};
    ASSERT_EQ(held.size(), 1U);
    (void)rig_.put(held[0].first, "k", "new");
    rig_.deliver(stranger, held[0].first, held[0].second);
    EXPECT_EQ(rig_.get(0, "k"), "new");
}

TEST_F(Attempts, of_one_create_recognize_their_own_value) {
    const wire::PutRequest create{.key = "k", .value = "mine", .if_absent = true};
    const wire::Attempt attempt = first();
    ASSERT_EQ(outcome(call(0, create, attempt)), "ok");
    EXPECT_EQ(outcome(call(1, create, again(attempt))), "ok");
    EXPECT_EQ(outcome(call(1, create, first())), "exists no");
    rig_.pass(milliseconds(100));
    EXPECT_EQ(outcome(call(1, create, again(first()))), "exists no") << "it is older than the call";
}

TEST_F(Attempts, of_one_put_leave_one_version_and_one_expiry) {
    const wire::TimedPutRequest put{{.key = "k", .value = "v", .mode = PutMode::blind}, 60'000};
    const wire::Attempt attempt = first();
    ASSERT_EQ(outcome(call(0, put, attempt)), "ok");
    const std::size_t owner = rig_.owners("k")[1];
    const WallMs expiry = rig_.stored(owner, "k").siblings.at(0).ends_ms;
    rig_.pass(milliseconds(500));
    ASSERT_EQ(outcome(call(owner, put, again(attempt, 500))), "ok");
    const Object stored = rig_.stored(owner, "k");
    ASSERT_EQ(stored.siblings.size(), 1U);
    EXPECT_EQ(stored.siblings[0].ends_ms, expiry);
}

TEST_F(Attempts, of_one_delete_both_find_the_value) {
    for (const Bytes& key : {Bytes("k"), seat_}) {
        (void)rig_.put(0, key, "v");
        const wire::Attempt attempt = first();
        EXPECT_TRUE(std::get<wire::DelReply>(call(0, wire::DelRequest{key}, attempt)).existed);
        EXPECT_TRUE(
            std::get<wire::DelReply>(call(1, wire::DelRequest{key}, again(attempt))).existed);
    }
}

TEST_F(Attempts, add_to_an_ordinary_counter_only_as_the_first) {
    const wire::Attempt attempt = first();
    ASSERT_EQ(outcome(call(0, wire::AddRequest{"n"}, attempt)), "ok");
    EXPECT_EQ(outcome(call(1, wire::AddRequest{"n"}, again(attempt))), "refused no");
    EXPECT_EQ(rig_.get(0, "n"), "1");
}

TEST_F(Attempts, add_to_a_consistent_counter_once_and_repeat_the_total) {
    const wire::Attempt applied = first();
    const wire::Attempt lost = first();
    ASSERT_EQ(outcome(call(0, wire::AddRequest{seat_}, applied)), "ok");
    for (int other = 0; other < 20; ++other) (void)call(0, wire::AddRequest{seat_}, first());
    for (std::size_t node = 0; node < 4; ++node) rig_.restart(node);
    rig_.pass(seconds(2));
    EXPECT_EQ(std::get<wire::AddReply>(call(1, wire::AddRequest{seat_}, again(applied))).total, 1);
    EXPECT_EQ(std::get<wire::AddReply>(call(1, wire::AddRequest{seat_}, again(lost))).total, 22);
    EXPECT_EQ(rig_.get(0, seat_), "22");
}

TEST_F(Attempts, stay_unknown_when_the_register_has_forgotten_their_time) {
    const wire::Attempt attempt = first();
    ASSERT_EQ(outcome(call(0, wire::PutRequest{seat_, "old"}, attempt)), "ok");
    ASSERT_EQ(outcome(call(0, wire::DelRequest{seat_}, first())), "ok");
    rig_.pass(seconds(4));
    EXPECT_EQ(outcome(call(1, wire::PutRequest{seat_, "old"}, again(attempt))), "refused maybe");
    ASSERT_EQ(outcome(call(0, wire::PutRequest{seat_, "new"}, first())), "ok");
    EXPECT_EQ(outcome(call(1, wire::PutRequest{seat_, "old"}, again(attempt))), "refused maybe");
    EXPECT_EQ(rig_.get(0, seat_), "new");
}

TEST_F(Attempts, of_a_client_with_a_long_timeout_are_recognized) {
    const wire::Attempt attempt = first();
    ASSERT_EQ(outcome(call(0, wire::AddRequest{seat_}, attempt)), "ok");
    rig_.pass(seconds(8));
    ASSERT_EQ(outcome(call(0, wire::AddRequest{seat_}, first())), "ok");
    EXPECT_EQ(outcome(call(1, wire::AddRequest{seat_}, again(attempt))), "ok");
    EXPECT_EQ(rig_.get(0, seat_), "2");
}

TEST_F(Attempts, that_lose_a_resend_are_never_applied) {
    (void)rig_.put(0, seat_, "taken");
    const wire::PutRequest create{.key = seat_, .value = "taken", .if_absent = true};
    EXPECT_EQ(outcome(call(1, create, again(first()))), "exists never");
}

TEST_F(Attempts, with_the_context_of_an_absent_key_win_once_at_any_node) {
    const Bytes absent = std::get<wire::GetReply>(rig_.call(0, wire::GetRequest{seat_})).context;
    const wire::PutRequest swap{seat_, "v", PutMode::context, absent};
    ASSERT_EQ(outcome(rig_.call(0, swap)), "ok");
    ASSERT_EQ(outcome(rig_.call(0, wire::DelRequest{seat_})), "ok");
    rig_.settle();
    for (std::size_t node = 0; node < 4; ++node)
        EXPECT_EQ(outcome(rig_.call(node, swap)), "conflict no");
}

TEST_F(Attempts, that_may_be_resent_are_refused_while_a_member_is_old) {
    const wire::Attempt attempt = first();
    rig_.filter = [](std::size_t, std::size_t, const wire::PeerMessage& message) {
        return !std::holds_alternative<wire::GossipDigest>(message);
    };
    rig_.deliver(1, 0, wire::GossipDigest{{}, 0, static_cast<std::uint32_t>(wire::Stores::deltas)});
    EXPECT_EQ(outcome(call(0, wire::AddRequest{"n"}, attempt)), "busy no");
    EXPECT_EQ(outcome(call(0, wire::AddRequest{"n"}, {attempt.deadline_us})), "ok");
}

TEST_F(Attempts, from_the_far_future_leave_no_trace_in_a_register) {
    wire::Attempt attempt = first();
    attempt.began_ms = INT64_MAX;
    EXPECT_EQ(outcome(call(0, wire::PutRequest{seat_, "v"}, attempt)), "busy no");
}

TEST_F(Attempts, that_wait_for_their_turn_are_refused_at_their_deadline) {
    const std::size_t owner = rig_.owners(seat_)[0];
    rig_.filter = [](std::size_t, std::size_t, const wire::PeerMessage&) { return false; };
    (void)ask(owner, wire::AddRequest{seat_}, first());
    const std::size_t second = ask(owner, wire::AddRequest{seat_}, first());
    rig_.pass(milliseconds(210));
    ASSERT_NE(rig_.answer(second), nullptr);
    EXPECT_EQ(outcome(*rig_.answer(second)), "busy no");
}

TEST(stalls, age_what_is_found_after_them_but_not_after_a_sleep) {
    Stalls stalls(seconds(2));
    const auto deadline_us = [&](auto request, Duration now) {
        stalls.add_deadline(request, Instant(now));
        return request.attempt.deadline_us;
    };
    stalls.look(Instant(seconds(100)));
    stalls.look(Instant(seconds(101)), seconds(1));
    EXPECT_EQ(deadline_us(wire::Request{}, seconds(101)), 103'000'000U);
    stalls.look(Instant(seconds(111)), seconds(1));
    EXPECT_EQ(deadline_us(wire::Request{}, milliseconds(111'400)), 103'000'000U);
    EXPECT_EQ(deadline_us(wire::ForwardRequest{.timeout_us = 5}, seconds(111)), 101'000'005U);
    EXPECT_EQ(deadline_us(wire::Request{.attempt = {7}}, seconds(111)), 7U);
    EXPECT_EQ(deadline_us(wire::Request{.timeout = seconds(1)}, seconds(112)), 113'000'000U);
}

TEST(remote_clock, keeps_the_best_bound_unless_the_clock_has_stood_still) {
    RemoteClock clock;
    const Instant start{seconds(100)};
    EXPECT_EQ(clock.at(start), 1U);
    clock.add(5'000'000, start, start);
    EXPECT_EQ(clock.at(start + seconds(1)), 5'999'000U);
    clock.add(6'000'000, start + seconds(1), start + seconds(3));
    EXPECT_EQ(clock.at(start + seconds(3)), 7'997'000U);
    clock.add(6'500'000, start + seconds(4), start + seconds(4));
    EXPECT_EQ(clock.at(start + seconds(4)), 6'500'000U);
}

TEST(remote_clock, has_the_error_of_its_quickest_answer) {
    const Instant start{seconds(100)};
    RemoteClock paused_later;
    paused_later.add(5'000'000, start, start);
    paused_later.add(8'000'000, start, start + seconds(3));
    EXPECT_EQ(paused_later.at(start + seconds(3)), 8'000'000U);
    EXPECT_EQ(paused_later.error(start + seconds(3)), Duration(3000));

    RemoteClock paused_first;
    paused_first.add(8'000'000, start, start + seconds(3));
    paused_first.add(8'000'000, start + seconds(3), start + seconds(3));
    EXPECT_EQ(paused_first.error(start + seconds(3)), Duration(0));
}

}  // namespace
}  // namespace dynamo
