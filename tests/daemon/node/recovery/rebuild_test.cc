// How a node gets back copies that it has lost, or owns and never had.
#include <gtest/gtest.h>

#include <set>

#include "tests/daemon/node/anti_entropy/replicas.h"

namespace dynamo::test {
namespace {

using wire::ExchangeOffer;
using wire::ExchangeReply;
using wire::PeerStatusCode;

TEST(exchange, does_not_take_a_new_ring_for_a_loss) {
    Replica fresh(1, ring_of(3), RingAdoption::just_now);
    EXPECT_EQ(fresh.runtime.rebuilding.size(), 0u);
    // The notes last: the same storage under the same ring at the next start.
    EXPECT_TRUE(fresh.exchange.on_ring(RingAdoption::at_start).has_value());
    EXPECT_EQ(fresh.runtime.rebuilding.size(), 0u);
    EXPECT_EQ(fresh.runtime.counters.of("storage.losses"), 0u);
}

TEST(exchange, rebuilds_a_lost_copy_before_it_may_be_read) {
    Group group(3, {.partitions = 4});
    for (unsigned i = 0; i < 100; ++i)
        for (unsigned node = 0; node < 3; ++node)
            if (node != i % 3) group.at(node).keep(key(i), object(key(i)));
    group.lose(2);
    Replica& lost = group.at(2);
    EXPECT_EQ(lost.runtime.rebuilding.size(), 4u);
    for (std::uint16_t partition = 0; partition < 4; ++partition)
        EXPECT_FALSE(lost.objects.may(CopyUse::answer, partition));
    EXPECT_EQ(lost.runtime.counters.of("storage.losses"), 1u);
    EXPECT_EQ(lost.exchange.wake_at(), lost.runtime.now.instant) << "it does not wait for its turn";
    lost.exchange.tick();
    group.settle();
    EXPECT_EQ(lost.runtime.rebuilding.size(), 0u);
    EXPECT_EQ(lost.runtime.rebuilding.size(), 0u);
    EXPECT_EQ(lost.everything().size(), 100u);
    EXPECT_EQ(lost.exchange.passes(), 8u);
    lost.exchange.tick();
    EXPECT_TRUE(lost.exchange.on_ring(RingAdoption::at_start).has_value());
    EXPECT_EQ(lost.runtime.rebuilding.size(), 0u);
}

TEST(exchange, rebuilds_a_copy_that_it_owns_and_never_had) {
    Group group(3, {.partitions = 4});
    for (unsigned i = 0; i < 100; ++i)
        for (const unsigned node : {0u, 1u}) group.at(node).keep(key(i), object(key(i)));
    Replica& late = group.at(2);
    EXPECT_TRUE(late.exchange.rebuild({1, 2}, OwnCopy::kept).has_value());
    EXPECT_EQ(late.runtime.rebuilding, (std::set<std::uint16_t>{1, 2}));
    EXPECT_TRUE(late.exchange.on_ring(RingAdoption::at_start).has_value());
    EXPECT_EQ(late.runtime.rebuilding.size(), 2u) << "a restart goes on with it";
    group.pass(10ms);
    EXPECT_EQ(late.runtime.rebuilding.size(), 0u);
    std::size_t here = 0;
    for (unsigned i = 0; i < 100; ++i) here += late.kept(key(i)).empty() ? 0 : 1;
    EXPECT_GT(here, 0u);
    EXPECT_LT(here, 100u) << "of the others there was nothing to rebuild";
}

TEST(exchange, needs_one_owner_for_a_copy_that_it_never_had) {
    Group group(3, {.partitions = 4});
    for (unsigned i = 0; i < 50; ++i) group.at(0).keep(key(i), object(key(i)));
    Replica& late = group.at(2);
    late.failure_detector.unreachable(node_id(1));
    EXPECT_TRUE(late.exchange.rebuild({0, 1, 2, 3}, OwnCopy::kept).has_value());
    EXPECT_EQ(late.logged("4 partitions are being rebuilt"), 1u);
    group.pass(10ms);
    EXPECT_EQ(late.runtime.rebuilding.size(), 0u) << "what it has acknowledged itself it has";
    EXPECT_EQ(late.everything().size(), 50u);
}

TEST(exchange, needs_fewer_sources_the_more_nodes_a_write_reaches) {
    Group group(3, {.partitions = 4, .read_quorum = 1, .write_quorum = 3});
    group.lose(2);
    group.at(2).exchange.tick();
    group.settle();
    EXPECT_EQ(group.at(2).runtime.rebuilding.size(), 0u);
    EXPECT_EQ(group.at(2).exchange.passes(), 4u);
}

TEST(exchange, goes_on_rebuilding_after_a_restart_and_waits_for_who_is_down) {
    Group group(3, {.partitions = 4});
    for (unsigned i = 0; i < 50; ++i) group.at(0).keep(key(i), object(key(i)));
    group.lose(2);
    Replica& lost = group.at(2);
    lost.failure_detector.unreachable(node_id(1));
    group.pass(10ms);
    EXPECT_EQ(lost.runtime.rebuilding.size(), 4u) << "one of two sources is not enough";
    EXPECT_EQ(lost.everything().size(), 50u);
    EXPECT_GT(lost.exchange.wake_at(), lost.runtime.now.instant);
    EXPECT_TRUE(lost.exchange.on_ring(RingAdoption::at_start).has_value());
    EXPECT_EQ(lost.runtime.rebuilding.size(), 4u);
    lost.failure_detector.heard(node_id(1));
    group.pass(1s);
    EXPECT_EQ(lost.runtime.rebuilding.size(), 0u);
}

TEST(exchange, does_not_count_who_is_rebuilding_as_a_source) {
    // W = 3 needs one source only, so what counts as one makes the difference.
    Group group(3, {.partitions = 4, .read_quorum = 1, .write_quorum = 3});
    for (unsigned i = 0; i < 50; ++i) group.at(0).keep(key(i), object(key(i)));
    group.lose(1);
    group.lose(2);
    Replica& lost = group.at(2);
    lost.failure_detector.unreachable(node_id(0));
    lost.exchange.tick();
    group.settle();
    EXPECT_EQ(lost.exchange.passes(), 4u);
    EXPECT_EQ(lost.runtime.rebuilding.size(), 4u);
    lost.failure_detector.heard(node_id(0));
    group.pass(1s);
    EXPECT_EQ(lost.runtime.rebuilding.size(), 0u);
    EXPECT_EQ(lost.everything().size(), 50u);
    EXPECT_EQ(lost.runtime.counters.of("storage.lost_partitions"), 0u);
}

TEST(exchange, ends_rebuilding_when_nobody_is_left_to_learn_from) {
    Group group(3, {.partitions = 4});
    for (unsigned i = 0; i < 50; ++i) group.at(i % 3).keep(key(i), object(key(i)));
    for (unsigned i = 0; i < 3; ++i) group.lose(i);
    for (int second = 0; second < 3; ++second) group.pass(1s);
    std::uint64_t told = 0;
    for (unsigned i = 0; i < 3; ++i) {
        EXPECT_EQ(group.at(i).runtime.rebuilding.size(), 0u);
        told += group.at(i).runtime.counters.of("storage.lost_partitions");
    }
    EXPECT_GE(told, 4u);
}

TEST(exchange, rebuilds_with_long_runs_while_no_request_would_wait) {
    Group group(2, {.copies = 2, .partitions = 1, .read_quorum = 1, .write_quorum = 1});
    for (unsigned i = 0; i < 1000; ++i) group.at(0).keep(key(i), object(key(i)));
    group.lose(1);
    group.at(1).exchange.tick();
    group.settle();
    EXPECT_EQ(group.at(1).everything().size(), 1000u);
    EXPECT_EQ(group.offers, 1u);
}

TEST(exchange, resumes_an_abandoned_rebuild_where_it_had_come_to) {
    Group group(2, {.copies = 2, .partitions = 1, .read_quorum = 1, .write_quorum = 1});
    for (unsigned i = 0; i < 1000; ++i) group.at(0).keep(key(i), object(key(i)));
    // With any limit the runs are short.
    group.at(0).runtime.throttle.fix(BackgroundThrottle::most_rate - 1,
                                     group.at(0).runtime.now.instant);
    group.lose(1);
    std::size_t replies = 0;
    group.lost = [&](const NodeId&, const NodeId&, const wire::PeerMessage& message) {
        return std::holds_alternative<ExchangeReply>(message) && ++replies > 3;
    };
    group.at(1).exchange.tick();
    group.settle();
    EXPECT_EQ(group.at(1).everything().size(), 3 * states_an_answer);
    group.pass(400ms);
    group.pass(400ms);
    EXPECT_EQ(group.at(1).runtime.counters.of("exchange.abandoned"), 1u);
    group.lost = nullptr;
    group.offers = 0;
    group.at(1).failure_detector.heard(node_id(0));
    group.at(0).exchange.rolled_back();  // keeps its own turn out of the count
    group.at(1).pass(1s);
    group.at(1).exchange.tick();
    group.settle();
    EXPECT_EQ(group.at(1).runtime.rebuilding.size(), 0u);
    EXPECT_EQ(group.at(1).everything().size(), 1000u);
    EXPECT_EQ(group.offers, (1000 - 3 * states_an_answer - 1) / states_an_answer + 1);
}

TEST(exchange, goes_back_to_what_is_noted_when_a_commit_fails) {
    Group group(2, {.copies = 2, .partitions = 1, .read_quorum = 1, .write_quorum = 1});
    group.at(0).keep("cart", object("milk"));
    group.lose(1);
    Replica& lost = group.at(1);
    ASSERT_TRUE(lost.storage.commit(Durability::sync).has_value());
    lost.exchange.tick();
    group.settle();
    lost.exchange.tick();
    EXPECT_EQ(lost.runtime.rebuilding.size(), 0u);
    lost.storage.rollback();
    lost.exchange.rolled_back();
    EXPECT_EQ(lost.everything().size(), 0u);
    EXPECT_EQ(lost.runtime.rebuilding.size(), 1u);
    EXPECT_FALSE(lost.objects.may(CopyUse::answer, 0));
    group.pass(1s);
    EXPECT_EQ(lost.runtime.rebuilding.size(), 0u);
    EXPECT_EQ(lost.everything().size(), 1u);
}

TEST(exchange, notes_a_new_ring_again_when_its_commit_fails) {
    Replica fresh(1, ring_of(3), RingAdoption::just_now);
    fresh.storage.rollback();
    fresh.exchange.rolled_back();
    EXPECT_LE(fresh.exchange.wake_at(),
              fresh.runtime.now.instant + fresh.runtime.options.exchange_interval);
    fresh.exchange.tick();
    EXPECT_TRUE(fresh.exchange.on_ring(RingAdoption::at_start).has_value());
    EXPECT_EQ(fresh.runtime.rebuilding.size(), 0u);
}

TEST(exchange, has_nothing_to_rebuild_from_when_it_is_alone) {
    Replica alone(0, ring_of(1), RingAdoption::at_start);
    EXPECT_EQ(alone.runtime.rebuilding.size(), 0u);
    EXPECT_EQ(alone.logged("no other member to rebuild it from"), 1u);
    EXPECT_EQ(alone.exchange.wake_at(), Instant::max());
    EXPECT_TRUE(alone.exchange.on_ring(RingAdoption::at_start).has_value());
    EXPECT_EQ(alone.runtime.counters.of("storage.losses"), 1u);
}

TEST(exchange, rebuilds_everything_when_its_notes_cannot_be_what_it_wrote) {
    Replica replica(1, ring_of(3), RingAdoption::just_now);
    ASSERT_TRUE(replica.storage.put(Table::notes(), "rebuilding", "four").has_value());
    EXPECT_TRUE(replica.exchange.on_ring(RingAdoption::at_start).has_value());
    EXPECT_EQ(replica.runtime.rebuilding.size(), 8u);
}

TEST(exchange, takes_no_copy_that_is_out_of_date_for_a_source) {
    Group group(3, {.partitions = 1});
    group.at(0).keep("k", object("deleted since the backup"));
    group.at(0).runtime.fence.out_of_date(true);
    group.lose(2);
    group.rounds();
    EXPECT_TRUE(group.at(2).kept("k").empty());
    EXPECT_FALSE(group.at(2).objects.may(CopyUse::answer, 0));
    group.at(0).runtime.fence.out_of_date(false);
    group.rounds();
    EXPECT_TRUE(group.at(2).objects.may(CopyUse::answer, 0));
    EXPECT_FALSE(group.at(2).runtime.losses.is_lost(0));
}

}  // namespace
}  // namespace dynamo::test
