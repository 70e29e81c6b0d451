// A resent write of an ordinary key is the same write as its first attempt.
#include <gtest/gtest.h>

#include <chrono>

#include "daemon/node/downgrade/downgrade.h"
#include "daemon/node/local/local_store.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class ResentWrite : public testing::Test {
  protected:
    void SetUp() override { rig_.pass(seconds(3)); }

    wire::Attempt first() {
        const auto hello = std::get<wire::HelloReply>(rig_.call(1, wire::HelloRequest{}));
        return {hello.steady_us + 1'500'000, ++calls_, hello.time_ms, 0};
    }
    wire::Attempt again(wire::Attempt attempt, bool follows_resend = false) {
        attempt.deadline_us = first().deadline_us;
        attempt.age_ms = 200;
        attempt.follows_resend = follows_resend;
        return attempt;
    }
    /// Returns "ok", or the name of the error. Keeps the context of a put.
    std::string send(std::size_t node, wire::ClientRequest body, const wire::Attempt& attempt) {
        const std::size_t request = rig_.ask(node, std::move(body), 1, attempt);
        rig_.settle();
        for (int step = 0; step < 300 && rig_.answer(request) == nullptr; ++step)
            rig_.pass(milliseconds(10));
        const wire::ClientReply* const reply = rig_.answer(request);
        if (const auto* const put = std::get_if<wire::PutReply>(reply)) context_ = put->context;
        const auto* const error = std::get_if<wire::ErrorReply>(reply);
        return error == nullptr ? "ok" : error->name;
    }
    Bytes read_context(std::size_t node, const Bytes& key = "k") {
        return std::get<wire::GetReply>(rig_.call(node, wire::GetRequest{key})).context;
    }
    /// Leaves the version of a first attempt on the first node alone, which stays cut off.
    wire::Attempt strand(const wire::PutRequest& put) {
        const wire::Attempt attempt = first();
        rig_.isolate(0);
        EXPECT_EQ(send(0, put, attempt), "quorum_not_met");
        EXPECT_EQ(rig_.stored(0, put.key).siblings.size(), 1U);
        return attempt;
    }
    Bytes record_at(std::size_t node) {
        const auto slot = RecordLocation::of(rig_.routes(), "k");
        return rig_.storage(node).get(slot.table(), slot.row).value().value_or("");
    }

    test::TestCluster rig_;
    std::uint64_t calls_ = 0;
    Bytes context_;
};

TEST_F(ResentWrite, replaces_no_successor_of_its_call_in_any_mode_and_after_restarts) {
    rig_.set_rule({.prefix = "last:", .last_write_wins = true});
    for (const Bytes key : {"k", "last:k"})
        for (const PutMode mode : {PutMode::observe, PutMode::context, PutMode::blind}) {
            (void)rig_.call(0, wire::DelRequest{key});
            const wire::PutRequest open{key, "open", mode,
                                        mode == PutMode::context ? read_context(0, key) : ""};
            const wire::Attempt attempt = first();
            ASSERT_EQ(send(0, open, attempt), "ok");
            ASSERT_EQ(send(1, wire::PutRequest{key, "paid", PutMode::context, read_context(1, key)},
                           first()),
                      "ok");
            for (std::size_t node = 0; node < 3; ++node) rig_.restart(node);
            rig_.pass(seconds(1));
            EXPECT_EQ(send(2, open, again(attempt)), "ok");
            EXPECT_EQ(rig_.get(0, key), "paid");
        }
}

TEST_F(ResentWrite, does_not_outdate_a_later_write_that_it_only_reads) {
    rig_.set_rule({.prefix = "last:", .last_write_wins = true});
    ASSERT_EQ(send(0, wire::PutRequest{"last:k", "old"}, first()), "ok");
    const wire::PutRequest early{"last:k", "early", PutMode::context, read_context(0, "last:k")};
    const wire::Attempt attempt = first();
    rig_.pass(milliseconds(200));
    rig_.filter = [](std::size_t, std::size_t to, const wire::PeerMessage& message) {
        return to != 2 || !test::is_write(message);
    };
    ASSERT_EQ(send(0, wire::PutRequest{"last:k", "later"}, first()), "ok");
    ASSERT_NE(rig_.stored(2, "last:k"), rig_.stored(0, "last:k"));
    EXPECT_EQ(send(2, early, again(attempt)), "ok");
    EXPECT_EQ(rig_.get(0, "last:k"), "later");
}

TEST_F(ResentWrite, of_a_delete_or_touch_spares_a_later_value) {
    for (const wire::ClientRequest& request :
         {wire::ClientRequest(wire::DelRequest{"k"}),
          wire::ClientRequest(wire::TouchRequest{"k", 5000})}) {
        (void)rig_.put(0, "k", "old");
        const wire::Attempt attempt = first();
        ASSERT_EQ(send(0, request, attempt), "ok");
        ASSERT_EQ(send(1, wire::PutRequest{"k", "new"}, first()), "ok");
        EXPECT_EQ(send(2, request, again(attempt)), "ok");
        rig_.pass(seconds(6));
        EXPECT_EQ(rig_.get(0, "k"), "new");
    }
}

TEST_F(ResentWrite, of_a_touch_spares_a_later_value_whose_coordinator_missed_the_touch) {
    const auto misses = [](std::size_t, std::size_t to, const wire::PeerMessage& message) {
        return to != 2 || !test::is_write(message);
    };
    // Replicas compare large states by their digests.
    for (const Bytes& value : {Bytes("new"), Bytes(2000, 'v')})
        for (const PutMode mode : {PutMode::observe, PutMode::context}) {
            ASSERT_EQ(send(0, wire::TimedPutRequest{{"k", "old"}, 3000}, first()), "ok");
            rig_.filter = misses;
            const wire::TouchRequest longer{"k", 5000};
            const wire::Attempt attempt = first();
            ASSERT_EQ(send(0, longer, attempt), "ok");
            const Bytes seen = mode == PutMode::context ? read_context(0) : "";
            rig_.filter = {};
            ASSERT_NE(rig_.stored(2, "k"), rig_.stored(0, "k"));
            ASSERT_EQ(send(2, wire::PutRequest{"k", value, mode, seen}, first()), "ok");
            EXPECT_EQ(send(2, longer, again(attempt)), "ok");
            rig_.pass(seconds(6));
            EXPECT_TRUE(rig_.get(0, "k") == value) << value.size();
        }
}

TEST_F(ResentWrite, of_a_touch_is_known_from_the_context_of_its_reader) {
    ASSERT_EQ(send(0, wire::TimedPutRequest{{"k", "old"}, 9000}, first()), "ok");
    rig_.filter = [](std::size_t from, std::size_t, const wire::PeerMessage& message) {
        return from != 0 || !test::is_write(message);
    };
    const wire::TouchRequest longer{.key = "k", .ttl_ms = 12'000, .w = 1};
    const wire::Attempt attempt = first();
    ASSERT_EQ(send(0, longer, attempt), "ok");
    const Bytes seen = read_context(0);
    rig_.stop(0);
    ASSERT_EQ(send(1, wire::PutRequest{"k", "new", PutMode::context, seen}, first()), "ok");
    EXPECT_EQ(send(2, longer, again(attempt)), "ok");
    rig_.pass(seconds(13));
    EXPECT_EQ(rig_.get(1, "k"), "new");
}

TEST_F(ResentWrite, expires_with_its_first_attempt) {
    const wire::TimedPutRequest put{{.key = "k", .value = "v", .w = 1}, 9000};
    rig_.filter = [](std::size_t, std::size_t, const wire::PeerMessage& message) {
        return !test::is_write(message);
    };
    const wire::Attempt attempt = first();
    ASSERT_EQ(send(0, put, attempt), "ok");
    rig_.isolate(0);
    rig_.pass(milliseconds(again(attempt).age_ms));
    ASSERT_EQ(send(1, put, again(attempt)), "ok");
    const Sibling resent = rig_.stored(1, "k").siblings.at(0);
    EXPECT_TRUE(resent.call.is_resent());
    EXPECT_EQ(resent.ends_ms, rig_.stored(0, "k").siblings.at(0).ends_ms);
}

TEST_F(ResentWrite, returns_a_context_that_covers_no_other_value) {
    const wire::PutRequest mine{"k", "mine", PutMode::blind};
    const wire::Attempt attempt = first();
    ASSERT_EQ(send(0, mine, attempt), "ok");
    ASSERT_EQ(send(0, wire::PutRequest{"k", "other", PutMode::blind}, first()), "ok");
    ASSERT_EQ(send(1, mine, again(attempt)), "ok");
    (void)rig_.put(0, "k", "second", PutMode::context, context_);
    EXPECT_EQ(rig_.get(2, "k"), "other,second");
}

TEST_F(ResentWrite, removes_a_first_copy_that_turns_up_after_a_delete) {
    const wire::PutRequest put{"k", "v", PutMode::blind};
    ASSERT_EQ(send(1, put, again(strand(put))), "ok");
    ASSERT_EQ(send(2, wire::DelRequest{"k"}, first()), "ok");
    rig_.restart(0);
    rig_.heal();
    rig_.pass(seconds(30));
    for (std::size_t node = 0; node < 3; ++node)
        EXPECT_EQ(rig_.stored(node, "k").value_bytes(), 0U);
}

TEST_F(ResentWrite, makes_no_version_after_another_resend_and_succeeds_only_by_that_one) {
    const wire::PutRequest put{"k", "v", PutMode::blind};
    const wire::Attempt attempt = strand(put);
    EXPECT_EQ(send(1, put, again(attempt, true)), "busy");
    ASSERT_EQ(send(1, put, again(attempt)), "ok");
    EXPECT_EQ(send(2, put, again(attempt, true)), "ok");
    EXPECT_EQ(rig_.stored(2, "k").siblings.size(), 1U);

    rig_.heal();
    rig_.pass(seconds(3));
    const wire::Attempt found = first();
    ASSERT_EQ(send(1, put, found), "ok");
    EXPECT_EQ(send(2, put, again(found, true)), "busy") << "the second copy may still turn up";
}

TEST_F(ResentWrite, is_recognized_by_a_node_that_knows_the_call_only_from_a_context) {
    const wire::PutRequest open{"k", "open", PutMode::blind};
    const wire::Attempt attempt = strand(open);
    const Bytes seen = std::get<wire::GetReply>(rig_.call(0, wire::GetRequest{"k", 1})).context;
    ASSERT_EQ(send(1, wire::PutRequest{"k", "paid", PutMode::context, seen}, first()), "ok");
    EXPECT_EQ(send(2, wire::PutRequest{"k", "open"}, again(attempt)), "ok");
    EXPECT_EQ(rig_.get(1, "k"), "paid");
}

TEST_F(ResentWrite, is_refused_when_the_key_has_forgotten_its_time) {
    const wire::PutRequest put{"k", "old"};
    const wire::Attempt attempt = first();
    ASSERT_EQ(send(0, put, attempt), "ok");
    rig_.pass(seconds(16));
    ASSERT_EQ(send(0, wire::PutRequest{"k", "new"}, first()), "ok");
    EXPECT_EQ(send(1, put, again(attempt)), "refused");
    ASSERT_EQ(send(0, wire::DelRequest{"k"}, first()), "ok");
    rig_.pass(std::chrono::minutes(15));
    ASSERT_EQ(rig_.copies("k"), 0U);
    EXPECT_EQ(send(1, put, again(attempt)), "refused");
}

TEST_F(ResentWrite, is_refused_while_a_member_stores_no_calls) {
    const wire::Attempt attempt = first();
    rig_.filter = [](std::size_t, std::size_t, const wire::PeerMessage& message) {
        return !std::holds_alternative<wire::GossipDigest>(message);
    };
    rig_.deliver(2, 0,
                 wire::GossipDigest{{}, 0, static_cast<std::uint32_t>(wire::Stores::dropped)});
    EXPECT_EQ(send(0, wire::PutRequest{"k", "v"}, again(attempt)), "refused");
    EXPECT_EQ(send(0, wire::PutRequest{".lock/k", "v"}, again(attempt)), "ok");
}

TEST_F(ResentWrite, costs_a_record_twelve_bytes_which_a_downgrade_removes) {
    ASSERT_EQ(send(0, wire::PutRequest{"k", "v"}, first()), "ok");
    const Bytes before = record_at(0);
    EXPECT_EQ(remove_calls(rig_.storage(0), 8), 1U);
    const Bytes after = record_at(0);
    EXPECT_EQ(after.size() + 12, before.size());
    EXPECT_EQ(after.front(), 1);
    EXPECT_EQ(known_object_bytes(after), known_object_bytes(before));
}

TEST_F(ResentWrite, keeps_the_record_of_a_hot_key_bounded_while_a_member_is_down) {
    rig_.stop(2);
    rig_.pass(seconds(3));
    wire::Attempt attempt = first();
    std::size_t largest = 0;
    for (int put = 0; put < 60'000; ++put) {
        if (put % 10 == 0) {
            rig_.pass(milliseconds(10));
            attempt = first();
            largest = std::max(largest, record_at(0).size());
        }
        attempt.call = ++calls_;
        ASSERT_EQ(send(put % 2 == 0 ? 0 : 1, wire::PutRequest{"k", "v"}, attempt), "ok");
    }
    EXPECT_LT(largest, 3000U);
    EXPECT_LE(rig_.stored(0, "k", rig_.id(2)).replaced.size(), 256U);
}

}  // namespace
}  // namespace dynamo
