// What a session does when more is asked than a daemon or a link can take.
#include <algorithm>
#include <map>
#include <set>

#include "libdynamo/base/overload.h"
#include "libdynamo/base/sync_limits.h"
#include "session_fixture.h"

namespace dynamo {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

bool is_hello(const Session::Send& send) {
    return std::holds_alternative<wire::HelloRequest>(send.request.body);
}

class Overload : public SessionTest {
  protected:
    static constexpr std::size_t many = std::size_t{2} * RetryBudget::max_retries;

    void SetUp() override { open_with({"s1:7100", "s2:7100"}); }
    /// All seeds are connected and greeted, and the ring is never asked for.
    void open_with(const std::vector<std::string>& seeds, Routing routing = Routing::coordinator) {
        ClientOptions options = with_seeds(seeds);
        options.routing = routing;
        open(options);
        for (const std::string& seed : seeds) {
            const Ticket ticket = put_to(seed);
            connected(seed);
            reply(sent_to(seed), wire::PutReply{});
            ASSERT_TRUE(completion(ticket));
        }
    }
    /// Answers hellos at once, as a daemon with a free socket does, and returns the calls.
    std::vector<Session::Send> calls() {
        std::vector<Session::Send> found;
        for (auto sent = sends(); !sent.empty(); sent = sends())
            for (Session::Send& send : sent) {
                if (is_hello(send))
                    reply(send, *greeting_);
                else if (key_of(send.request.body) != nullptr)
                    found.push_back(std::move(send));
            }
        return found;
    }
    void refuse_call(const Session::Send& send) {
        reply(send, wire::to_reply(overloaded("the disk of n1 is the limit")));
    }
    /// Refuses all attempts of one call. Returns when they were sent.
    std::vector<Instant> refuse_until_it_fails(Ticket ticket, Error& error) {
        std::vector<Instant> times;
        for (;; pass(milliseconds(1))) {
            for (const auto& send : calls()) {
                times.push_back(now_);
                refuse_call(send);
            }
            if (const auto done = completion(ticket)) {
                error = done->result.error();
                return times;
            }
        }
    }
    /// Three owners of all keys are known and connected.
    void open_with_ring() {
        open(with_seeds({"10.0.0.1:7100"}));
        learn_ring(ring_of(3));
        for (const std::string owner : {"10.0.0.2:7100", "10.0.0.3:7100"}) {
            put_to(owner);
            connected(owner);
            reply(sent_to(owner), wire::PutReply{});
        }
    }
    void spend_budget() {
        Error error;
        while (refuse_until_it_fails(put(), error).size() > 1) continue;
    }
};

TEST_F(Overload, lets_a_single_call_retry_for_most_of_its_timeout) {
    open_with({"s1:7100"});
    const Instant began = now_;
    Error error;
    const auto times = refuse_until_it_fails(put(), error);
    EXPECT_TRUE(is_overloaded(error)) << error.message;
    EXPECT_EQ(error.applied, Applied::no);
    EXPECT_GE(times[1] - times[0], milliseconds(10));
    EXPECT_LT(times.size(), 16U);
    EXPECT_GT(times.back() - began, milliseconds(1200));
    EXPECT_LE(times.back() - began, milliseconds(1501)) << "a later attempt may end in doubt";
}

TEST_F(Overload, spreads_the_retries_of_calls_that_were_refused_together) {
    for (int i = 0; i < 50; ++i) put();
    for (const auto& send : calls()) refuse_call(send);
    std::set<Instant> times;
    for (int i = 0; i < 20; ++i) {
        pass(milliseconds(1));
        for (const auto& send : calls()) {
            EXPECT_EQ(session_->address_of(send.endpoint), "s2:7100");
            times.insert(now_);
        }
    }
    EXPECT_GT(times.size(), 5U);
}

TEST_F(Overload, does_not_take_a_refusal_for_a_failure_of_the_node) {
    get();
    refuse_call(calls().at(0));
    get();
    EXPECT_EQ(session_->address_of(calls().at(0).endpoint), "s1:7100");
}

TEST_F(Overload, ends_a_call_at_once_without_budget_until_successes_refill_it) {
    spend_budget();
    const Ticket ticket = put();
    refuse_call(calls().at(0));
    const auto done = completion(ticket);
    ASSERT_TRUE(done && done->refused);
    EXPECT_TRUE(is_overloaded(done->result.error()));

    pass(seconds(30));
    Error error;
    EXPECT_EQ(refuse_until_it_fails(put(), error).size(), 1U) << "time refills nothing";
    for (unsigned i = 0; i < RetryBudget::successes_per_retry; ++i) {
        put();
        reply(calls().at(0), wire::PutReply{});
    }
    EXPECT_EQ(refuse_until_it_fails(put(), error).size(), 2U);
}

TEST_F(Overload, neither_resends_nor_hedges_without_budget_and_takes_the_late_answers) {
    spend_budget();
    pass(milliseconds(600));
    const std::vector<Ticket> tickets = {put(), get()};
    const auto sent = calls();
    ASSERT_EQ(sent.size(), 2U);
    pass(milliseconds(1300));
    EXPECT_TRUE(calls().empty());
    reply(sent[0], wire::PutReply{});
    reply(sent[1], wire::GetReply{});
    for (const Ticket ticket : tickets) EXPECT_TRUE(completion(ticket).value().result);
}

TEST_F(Overload, asks_before_a_resend_whether_syncs_have_become_slow) {
    greeting_->features.emplace_back(long_syncs_feature);
    const Ticket ticket = put();
    const auto sent = calls();
    ASSERT_EQ(sent.size(), 1U);
    for (const Instant end = now_ + milliseconds(1400); now_ < end; pass(milliseconds(10)))
        ASSERT_TRUE(calls().empty());
    reply(sent[0], wire::PutReply{});
    EXPECT_TRUE(completion(ticket).value().result);
}

TEST_F(Overload, fails_over_from_a_closed_connection_without_budget) {
    spend_budget();
    pass(milliseconds(600));
    for (std::size_t i = 0; i < many; ++i) put();
    ASSERT_EQ(calls().size(), many);
    close("s1:7100");
    pass(milliseconds(300));
    EXPECT_EQ(calls().size(), many);
}

TEST_F(Overload, fails_over_from_a_silent_node_for_any_number_of_calls) {
    std::vector<Ticket> tickets(many);
    for (Ticket& ticket : tickets) ticket = put();
    for (int i = 0; i < 100; ++i) {
        pass(milliseconds(10));
        for (auto sent = sends(); !sent.empty(); sent = sends())
            for (const auto& send : sent)
                if (session_->address_of(send.endpoint) == "s2:7100")
                    reply(send, is_hello(send) ? wire::ClientReply(*greeting_) : wire::PutReply{});
    }
    for (const Ticket ticket : tickets) ASSERT_TRUE(completion(ticket).value().result);
}

TEST_F(Overload, does_not_call_a_silent_node_overloaded) {
    open_with({"s1:7100"});
    pass(milliseconds(1));
    Ticket last = 0;
    for (std::size_t i = 0; i < many; ++i, pass(milliseconds(1))) last = put();
    pass(seconds(2));
    const Error error = failure(last);
    EXPECT_EQ(error.code, Code::unreachable) << error.message;
    EXPECT_EQ(error.applied, Applied::no);
}

TEST_F(Overload, keeps_no_more_in_flight_than_the_daemon_has_accepted) {
    open_with({"s1:7100"});
    spend_budget();
    pass(seconds(2));
    for (int i = 0; i < 11; ++i) put();
    const auto sent = calls();
    refuse_call(sent.at(10));
    const Ticket cancelled = put();
    for (int i = 0; i < 5; ++i) put();
    session_->cancel(cancelled, now_);
    EXPECT_EQ(failure(cancelled).applied, Applied::no);
    EXPECT_TRUE(calls().empty());
    EXPECT_TRUE(session_->is_holding_back());
    reply(sent[0], wire::PutReply{});
    EXPECT_EQ(calls().size(), 2U) << "one in its place, and one that tries for more";
}

TEST_F(Overload, prefers_an_owner_that_has_capacity) {
    open_with_ring();
    for (int i = 0; i < 6; ++i) put();
    const auto first = calls();
    ASSERT_GT(std::ranges::count(first, first.at(0).endpoint, &Session::Send::endpoint), 1);
    refuse_call(first[0]);
    for (int i = 0; i < 6; ++i) {
        put();
        EXPECT_NE(calls().at(0).endpoint, first[0].endpoint);
    }
}

TEST_F(Overload, asks_no_owner_for_more_values_than_its_window_holds) {
    open_with_ring();
    constexpr std::size_t value_bytes = 50'000;
    const auto answer = [this](const Session::Send& send) {
        wire::GetReply got;
        got.versions.emplace_back().value = Bytes(value_bytes, 'v');
        reply(send, std::move(got));
    };
    get();
    answer(calls().at(0));
    for (int i = 0; i < 200; ++i) get("k" + std::to_string(i));
    // The link from one owner delivers nothing, and the others answer at once.
    std::size_t awaited_bytes = 0;
    for (auto sent = sends(); !sent.empty(); sent = sends())
        for (const Session::Send& send : sent) {
            const auto* const asked = std::get_if<wire::GetRequest>(&send.request.body);
            if (session_->address_of(send.endpoint) == "10.0.0.2:7100")
                awaited_bytes += asked != nullptr && !asked->brief ? value_bytes : 0;
            else if (asked != nullptr)
                answer(send);
        }
    EXPECT_GT(awaited_bytes, 0U);
    EXPECT_LE(awaited_bytes, SendWindow::initial_unread_bytes + value_bytes);
}

TEST_F(Overload, names_the_overload_although_the_last_attempts_were_only_late) {
    open_with({"s1:7100"});
    const Ticket ticket = put();
    refuse_call(calls().at(0));
    for (int i = 0; i < 2100; ++i) {
        pass(milliseconds(1));
        for (const auto& send : calls()) reply_error(send, Code::busy);
    }
    const auto done = completion(ticket);
    ASSERT_TRUE(done && done->refused);
    EXPECT_TRUE(done->result.error().message.contains("the disk of n1"));
    EXPECT_FALSE(without_verdict(done->result.error()).contains("not applied"));
}

TEST_F(Overload, names_the_outage_and_not_a_former_member_that_answered_last) {
    const Ticket ticket = get();
    reply_error(calls().at(0), Code::too_few_nodes);
    reply_error(calls().at(0), Code::not_joined);
    pass(seconds(2));
    EXPECT_EQ(failure(ticket).code, Code::too_few_nodes);
}

/// One daemon with a speed, and a client that puts at a rate.
class OfferedLoad : public Overload {
  protected:
    struct Daemon {
        Duration per_read{0};   ///< of each request from the socket, refused or not
        Duration per_write{0};  ///< of each accepted one, on the disk
        Duration sync{0};       ///< what each accepted one waits in addition
    };
    struct Tally {
        std::size_t failures = 0;
        std::size_t in_doubt = 0;
        std::vector<Duration> latencies;  ///< of the successes
        Instant last_failure;
    };

    void SetUp() override { open_with({"s1:7100"}, Routing::any); }

    /// Starts so many puts in each 10 ms.
    void offer(int puts, Duration lasting) {
        for (const Instant end = now_ + lasting; now_ < end;) {
            for (int i = 0; i < puts; ++i) began_[put()] = now_;
            for (int i = 0; i < 5; ++i) step();
        }
    }
    void expect_goals(int times) {
        constexpr std::size_t capacity = 1000;
        offer(5, seconds(1));
        EXPECT_EQ(std::exchange(tally_, {}).failures, 0U);
        offer(10 * times, seconds(8));
        const Instant burst_end = now_;
        EXPECT_GT(tally_.latencies.size(), 8 * capacity * 8 / 10);
        offer(7, seconds(3));
        EXPECT_LE(tally_.in_doubt, tally_.failures / 100);
        EXPECT_LT(tally_.last_failure, burst_end + seconds(2));
        std::ranges::sort(tally_.latencies);
        EXPECT_LE(tally_.latencies.at(tally_.latencies.size() * 99 / 100), seconds(1));
    }

    Daemon daemon_;
    Tally tally_;

  private:
    void serve(const Session::Send& send) {
        socket_free_ = std::max(socket_free_, now_) + daemon_.per_read;
        const Instant read = socket_free_;
        wire::Reply answer{send.request.id, 0, wire::PutReply{}};
        Instant at = read;
        if (is_hello(send)) {
            answer.body = *greeting_;
        } else if (disk_free_ > read + send.request.timeout / 4) {
            answer.body = wire::to_reply(overloaded("the disk of n1 is the limit"));
        } else {
            disk_free_ = std::max(disk_free_, read) + daemon_.per_write;
            at = disk_free_ + daemon_.sync;
        }
        replies_.emplace(at, std::move(answer));
    }
    void step() {
        Session::Outbox outbox = std::exchange(session_->outbox(), {});
        for (const Session::Send& send : outbox.sends) serve(send);
        for (const Session::Completion& done : outbox.completions) {
            if (done.result) {
                tally_.latencies.push_back(now_ - began_.at(done.ticket));
                continue;
            }
            ++tally_.failures;
            tally_.in_doubt += done.result.error().applied == Applied::no ? 0 : 1;
            tally_.last_failure = now_;
        }
        pass(milliseconds(2));
        while (!replies_.empty() && replies_.begin()->first <= now_)
            session_->on_reply(0, std::move(replies_.extract(replies_.begin()).mapped()), now_);
    }

    std::map<Ticket, Instant> began_;
    std::multimap<Instant, wire::Reply> replies_;
    Instant socket_free_;
    Instant disk_free_;
};

TEST_F(OfferedLoad, at_three_times_the_link_meets_the_goals) {
    daemon_ = {.per_read = milliseconds(1)};
    expect_goals(3);
}

TEST_F(OfferedLoad, at_ten_times_the_link_meets_the_goals) {
    daemon_ = {.per_read = milliseconds(1)};
    expect_goals(10);
}

TEST_F(OfferedLoad, at_three_times_the_disk_meets_the_goals) {
    daemon_ = {.per_write = milliseconds(1), .sync = milliseconds(50)};
    expect_goals(3);
}

TEST_F(OfferedLoad, at_ten_times_the_disk_meets_the_goals_although_refusals_would_fill_the_link) {
    daemon_ = {.per_read = std::chrono::microseconds(250), .per_write = milliseconds(1)};
    expect_goals(10);
}

TEST_F(OfferedLoad, is_not_limited_by_slow_syncs) {
    daemon_ = {.sync = milliseconds(900)};
    offer(30, seconds(3));
    offer(0, seconds(2));
    EXPECT_EQ(tally_.latencies.size(), 9000U);
}

TEST_F(OfferedLoad, in_one_burst_succeeds_if_it_fits_into_the_timeout) {
    daemon_ = {.per_read = std::chrono::microseconds(150)};
    offer(10'000, milliseconds(10));
    offer(0, seconds(2));
    EXPECT_EQ(tally_.latencies.size(), 10'000U);
}

}  // namespace
}  // namespace dynamo
