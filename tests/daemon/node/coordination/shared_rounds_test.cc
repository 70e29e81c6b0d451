// A busy consistent key: its calls share rounds, and each keeps its own result.
#include <gtest/gtest.h>

#include <chrono>
#include <set>

#include "daemon/node/coordination/register_batch.h"
#include "libdynamo/wire/call_lanes.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

using namespace std::chrono_literals;

class SharedRounds : public testing::Test {
  protected:
    template <typename Reply>
    Reply reply_to(std::size_t request) {
        cluster_.settle();
        for (int step = 0; step < 100 && cluster_.answer(request) == nullptr; ++step)
            cluster_.pass(10ms);
        const auto* const reply = std::get_if<Reply>(cluster_.answer(request));
        EXPECT_NE(reply, nullptr) << "request " << request;
        return reply != nullptr ? *reply : Reply{};
    }
    std::size_t add(const wire::Attempt& attempt = {}) {
        return cluster_.ask(first_, wire::AddRequest{key_}, 1, attempt);
    }
    wire::Attempt call(std::uint64_t id) {
        const auto hello = reply_to<wire::HelloReply>(cluster_.ask(first_, wire::HelloRequest{}));
        return {.call = id, .began_ms = hello.time_ms};
    }
    static wire::Attempt resent(wire::Attempt attempt) {
        attempt.age_ms = 1;
        return attempt;
    }
    std::uint64_t token_in(const Bytes& context) {
        return wire::decode_context(context, cluster_.node(first_).ring()->cluster,
                                    position_of(key_))
            .value()
            .seen.top(register_actor);
    }
    std::size_t rows() {
        const RecordLocation slot = RecordLocation::of(cluster_.routes(), key_);
        std::size_t found = 0;
        for (const std::size_t node : cluster_.owners(key_))
            if (cluster_.storage(node)
                    .get(Table::notes(), register_key(slot.partition, slot.row))
                    .value())
                ++found;
        return found;
    }

    test::TestCluster cluster_;
    Bytes key_ = ".lock/busy";
    std::size_t first_ = cluster_.owners(key_).front();
    std::size_t last_ = cluster_.owners(key_).back();
};

TEST_F(SharedRounds, all_that_wait_are_decided_in_one_round) {
    std::set<wire::RegisterBallot> ballots;
    cluster_.filter = [&](std::size_t, std::size_t, const wire::PeerMessage& message) {
        if (const auto* ask = std::get_if<wire::RegisterAsk>(&message)) ballots.insert(ask->ballot);
        return true;
    };
    std::vector<std::size_t> requests(200);
    for (std::size_t& request : requests) request = add();
    std::int64_t total = 0;
    for (const std::size_t request : requests)
        EXPECT_EQ(reply_to<wire::AddReply>(request).total, ++total);
    EXPECT_EQ(ballots.size(), 2U);
}

TEST_F(SharedRounds, each_call_has_its_own_result_and_fencing_token) {
    const auto create = [&](const Bytes& value) {
        return cluster_.ask(first_,
                            wire::PutRequest{.key = key_, .value = value, .if_absent = true});
    };
    (void)add();
    const std::size_t freed = cluster_.ask(first_, wire::DelRequest{.key = key_});
    const std::size_t won = create("a");
    const std::size_t lost = create("b");
    const std::size_t read = cluster_.ask(first_, wire::GetRequest{key_});
    const std::size_t released = cluster_.ask(first_, wire::DelRequest{.key = key_});

    const std::uint64_t token = token_in(reply_to<wire::PutReply>(won).context);
    EXPECT_LT(token_in(reply_to<wire::DelReply>(freed).context), token);
    EXPECT_EQ(wire::to_error(reply_to<wire::ErrorReply>(lost)).code, Code::exists);
    EXPECT_EQ(reply_to<wire::GetReply>(read).versions.at(0).value, "a");
    EXPECT_GT(token_in(reply_to<wire::DelReply>(released).context), token);
    cluster_.pass(15s);
    EXPECT_EQ(rows(), 0U);
}

TEST_F(SharedRounds, overload_is_refused_at_once_as_not_applied) {
    const std::size_t admitted = (2 * RegisterBatch::max_calls) + 1;
    for (std::size_t count = 0; count < admitted; ++count) (void)add();
    const std::size_t refused = add();
    ASSERT_NE(cluster_.answer(refused), nullptr);
    EXPECT_EQ(reply_to<wire::ErrorReply>(refused).applied, "no");
    EXPECT_EQ(cluster_.get(first_, key_), std::to_string(admitted));
}

TEST_F(SharedRounds, a_resend_is_recognized_after_thousands_of_changes) {
    const wire::Attempt slow = call(1);
    EXPECT_EQ(reply_to<wire::AddReply>(add(slow)).total, 1);
    wire::Attempt other = call(2);
    for (std::uint64_t count = 3; count < 3003; ++count) {
        (void)reply_to<wire::AddReply>(add(other));
        other.call = wire::next_in_lane(other.call).value_or(count);
    }
    EXPECT_EQ(reply_to<wire::AddReply>(add(resent(slow))).total, 1);
    EXPECT_EQ(cluster_.get(first_, key_), "3001");
}

TEST_F(SharedRounds, a_new_register_knows_that_the_last_one_has_forgotten_calls) {
    const wire::Attempt slow = call(1);
    (void)reply_to<wire::AddReply>(add(slow));
    (void)reply_to<wire::DelReply>(cluster_.ask(first_, wire::DelRequest{.key = key_}));
    cluster_.pass(4s);
    ASSERT_EQ(rows(), 0U);
    // It changes nothing, but has "no value" accepted.
    (void)reply_to<wire::DelReply>(
        cluster_.ask(first_, wire::DelRequest{.key = key_}, 1, resent(call(2))));
    (void)reply_to<wire::AddReply>(add());
    EXPECT_EQ(reply_to<wire::ErrorReply>(add(resent(slow))).applied, "maybe");
    EXPECT_EQ(cluster_.get(first_, key_), "1");
}

using RegisterRemoval = SharedRounds;

TEST_F(RegisterRemoval, the_delete_of_an_absent_key_leaves_no_row_also_after_a_restart) {
    (void)reply_to<wire::DelReply>(cluster_.ask(first_, wire::DelRequest{.key = key_}));
    ASSERT_EQ(rows(), 3U);
    cluster_.restart(last_);
    cluster_.pass(25s);
    EXPECT_EQ(rows(), 0U);
}

TEST_F(RegisterRemoval, a_tombstone_waits_for_an_owner_that_is_down) {
    (void)reply_to<wire::AddReply>(add());
    cluster_.stop(last_);
    (void)reply_to<wire::DelReply>(cluster_.ask(first_, wire::DelRequest{.key = key_}));
    cluster_.pass(30s);
    EXPECT_EQ(rows(), 3U);
    EXPECT_EQ(reply_to<wire::GcReply>(cluster_.ask(first_, wire::GcRequest{})).waits.back().reason,
              "registers");
    cluster_.restart(last_);
    cluster_.pass(30s);
    EXPECT_EQ(rows(), 0U);
    EXPECT_EQ(cluster_.get(last_, key_), "");
}

TEST_F(RegisterRemoval, a_value_that_expires_during_an_outage_leaves_no_row) {
    cluster_.stop(last_);
    (void)reply_to<wire::AddReply>(
        cluster_.ask(first_, wire::AddRequest{.key = key_, .ttl_ms = 1000}));
    cluster_.pass(90s);
    cluster_.restart(last_);
    cluster_.pass(90s);
    EXPECT_EQ(rows(), 0U);
}

}  // namespace
}  // namespace dynamo
