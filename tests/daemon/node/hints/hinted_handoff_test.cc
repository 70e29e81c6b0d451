#include "daemon/node/hints/hinted_handoff.h"

#include <gtest/gtest.h>

#include <set>
#include <utility>

#include "tests/daemon/node/membership/node_fixture.h"
#include "tests/libdynamo/ring/settled.h"

namespace dynamo::test {
namespace {

using wire::PeerStatusCode;

/// The first node of a ring of four, which keeps hints for the others. N is 3.
class Keeper : public NodeFixture {
  public:
    Keeper() : NodeFixture(0, ring_of(4)), handback(runtime, objects, failure_detector, windows) {}

    /// The peer has answered so much that its window is no limit.
    void widen_window(const NodeId& peer) {
        windows.sent(peer, Traffic::writes, 1, 1U << 20);
        windows.answered(peer, Traffic::writes, 1);
    }

    /// A key that the node owns.
    [[nodiscard]] Bytes key_of(const NodeId& owner, unsigned number = 0) const {
        for (unsigned i = 0, found = 0;; ++i) {
            Bytes key = "key:" + std::to_string(i);
            if (runtime.routes.is_owner(owner, slot(key).partition) && found++ == number)
                return key;
        }
    }
    std::vector<wire::WriteRequest> tick() {
        handback.tick();
        return said_of<wire::WriteRequest>();
    }
    bool answer(const NodeId& from, const wire::WriteRequest& request,
                PeerStatusCode status = PeerStatusCode::ok) {
        return handback.on(from, {request.id, status});
    }

    Windows windows{runtime, failure_detector, 1};
    HintedHandoff handback;
};

TEST(handback, erases_a_hint_only_after_its_owner_has_confirmed) {
    Keeper keeper;
    const Bytes key = keeper.key_of(node_id(1));
    keeper.keep(key, object("milk"), node_id(1));
    const auto sent = keeper.tick();
    ASSERT_EQ(sent.size(), 1u);
    EXPECT_EQ(sent[0].key, key);
    EXPECT_TRUE(sent[0].hint_for.empty());
    EXPECT_EQ(*wire::decode_object(sent[0].object), object("milk"));
    EXPECT_EQ(keeper.objects.hints_held(), 1u);
    EXPECT_TRUE(keeper.answer(node_id(1), sent[0]));
    EXPECT_EQ(keeper.objects.hints_held(), 0u);
    EXPECT_TRUE(keeper.kept(key, node_id(1)).empty());
    EXPECT_EQ(keeper.runtime.counters.of("hints.delivered"), 1u);
    EXPECT_EQ(keeper.handback.wake_at(), Instant::max());
}

TEST(handback, keeps_a_hint_that_changed_on_the_way_and_sends_it_again) {
    Keeper keeper;
    const Bytes key = keeper.key_of(node_id(1));
    keeper.keep(key, object("milk"), node_id(1));
    const auto first = keeper.tick();
    ASSERT_EQ(first.size(), 1u);
    keeper.keep(key, object("bread", 2), node_id(1));
    EXPECT_TRUE(keeper.answer(node_id(1), first[0]));
    EXPECT_EQ(keeper.objects.hints_held(), 1u);
    keeper.pass(keeper.runtime.options.handback_interval);
    const auto second = keeper.tick();
    ASSERT_EQ(second.size(), 1u);
    EXPECT_EQ(wire::decode_object(second[0].object)->siblings.size(), 2u);
    EXPECT_TRUE(keeper.answer(node_id(1), second[0]));
    EXPECT_EQ(keeper.objects.hints_held(), 0u);
}

TEST(handback, takes_an_answer_only_from_whom_it_asked) {
    Keeper keeper;
    keeper.keep(keeper.key_of(node_id(1)), object("milk"), node_id(1));
    const auto sent = keeper.tick();
    ASSERT_EQ(sent.size(), 1u);
    EXPECT_TRUE(keeper.answer(node_id(2), sent[0]));
    EXPECT_EQ(keeper.objects.hints_held(), 1u);
    EXPECT_FALSE(keeper.handback.on(node_id(1), {sent[0].id + 1, PeerStatusCode::ok}));
    EXPECT_EQ(keeper.objects.hints_held(), 1u);
}

TEST(handback, sleeps_while_the_owner_is_suspected_and_starts_when_it_is_heard) {
    Keeper keeper;
    keeper.failure_detector.unreachable(node_id(1));
    keeper.keep(keeper.key_of(node_id(1)), object("milk"), node_id(1));
    EXPECT_TRUE(keeper.tick().empty());
    EXPECT_EQ(keeper.handback.wake_at(), Instant::max());
    keeper.failure_detector.heard(node_id(1));
    keeper.handback.on_heard(node_id(1));
    EXPECT_LE(keeper.handback.wake_at(), keeper.runtime.now.instant);
    EXPECT_EQ(keeper.tick().size(), 1u);
}

TEST(handback, suspects_a_silent_owner_and_never_gives_up) {
    Keeper keeper;
    keeper.keep(keeper.key_of(node_id(1)), object("milk"), node_id(1));
    for (int attempt = 0; attempt < 20; ++attempt) {
        ASSERT_EQ(keeper.tick().size(), 1u) << "attempt " << attempt;
        EXPECT_TRUE(keeper.tick().empty()) << "it is on the way";
        keeper.pass(keeper.runtime.options.replica_timeout);
        EXPECT_TRUE(keeper.tick().empty());
        EXPECT_FALSE(keeper.failure_detector.healthy(node_id(1)));
        EXPECT_EQ(keeper.objects.hints_held(), 1u);
        keeper.pass(10s);
        keeper.failure_detector.heard(node_id(1));
        keeper.handback.on_heard(node_id(1));
    }
}

TEST(handback, tries_again_later_when_the_owner_has_no_room) {
    for (const auto status :
         {PeerStatusCode::full, PeerStatusCode::storage, PeerStatusCode::not_owner}) {
        Keeper keeper;
        keeper.keep(keeper.key_of(node_id(1)), object("milk"), node_id(1));
        const auto first = keeper.tick();
        ASSERT_EQ(first.size(), 1u);
        EXPECT_TRUE(keeper.answer(node_id(1), first[0], status));
        EXPECT_EQ(keeper.objects.hints_held(), 1u);
        EXPECT_TRUE(keeper.tick().empty());
        EXPECT_GT(keeper.handback.wake_at(), keeper.runtime.now.instant);
        keeper.pass(keeper.handback.wake_at() - keeper.runtime.now.instant);
        EXPECT_EQ(keeper.tick().size(), 1u);
    }
}

TEST(handback, keeps_a_bounded_number_on_the_way_and_goes_on_as_they_land) {
    Keeper keeper;
    keeper.widen_window(node_id(1));
    constexpr unsigned hints = 300;
    for (unsigned i = 0; i < hints; ++i)
        keeper.keep(keeper.key_of(node_id(1), i), object("milk"), node_id(1));
    std::set<Bytes> delivered;
    std::vector<wire::WriteRequest> sent = keeper.tick();
    EXPECT_EQ(sent.size(), 64u);
    EXPECT_GT(keeper.handback.wake_at(), keeper.runtime.now.instant)
        << "there is no room to work in";
    for (int round = 0; round < 100 && !sent.empty(); ++round) {
        EXPECT_LE(sent.size(), 64u);
        for (const auto& request : sent) {
            EXPECT_TRUE(keeper.answer(node_id(1), request));
            EXPECT_TRUE(delivered.insert(request.key).second) << "none is sent twice";
        }
        sent = keeper.tick();
    }
    EXPECT_EQ(delivered.size(), hints);
    EXPECT_EQ(keeper.objects.hints_held(), 0u);
}

TEST(handback, sends_fewer_while_its_owner_has_a_queue) {
    Keeper keeper;
    const NodeId owner = node_id(1);
    const auto answer_after = [&](Duration delay) {
        keeper.windows.sent(owner, Traffic::writes, 1, 64U << 10);
        keeper.pass(delay);
        keeper.windows.answered(owner, Traffic::writes, 1);
    };
    answer_after(Duration{0});
    const std::size_t share = keeper.windows.share_of_hints(owner);
    // That is late, but not so late that the window shrinks.
    answer_after(keeper.windows.queueing() / 2);
    for (unsigned i = 0; i < 60; ++i)
        keeper.keep(keeper.key_of(owner, i), object(std::string(share / 20, 'x')), owner);
    EXPECT_LE(keeper.tick().size(), 5u);
    answer_after(Duration{0});
    EXPECT_GE(keeper.windows.share_of_hints(owner), share);
}

/// The owner is quick at first, and then leaves a whole window unanswered.
void lose_window(Keeper& keeper, const NodeId& owner) {
    keeper.widen_window(owner);
    keeper.windows.sent(owner, Traffic::writes, 2, 64U << 10);
    keeper.pass(2s);
    keeper.windows.tick();
}

/// Returns how many of a hundred hints are sent at once.
std::size_t sent_at_once(Keeper& keeper, const NodeId& owner) {
    for (unsigned i = 0; i < 100; ++i) keeper.keep(keeper.key_of(owner, i), object("milk"), owner);
    return keeper.tick().size();
}

TEST(handback, starts_anew_after_a_loss_on_the_way_to_an_older_release) {
    const NodeId owner = node_id(1);
    Keeper fresh;
    Keeper keeper;
    keeper.runtime.heard(owner, {{}, 0, std::to_underlying(wire::Stores::calls)});
    lose_window(keeper, owner);
    EXPECT_EQ(sent_at_once(keeper, owner), sent_at_once(fresh, owner));
}

TEST(handback, sends_one_at_a_time_to_an_owner_that_is_stuck) {
    Keeper keeper;
    lose_window(keeper, node_id(1));
    EXPECT_EQ(sent_at_once(keeper, node_id(1)), 1u);
}

TEST(handback, bounds_the_bytes_on_the_way_too_but_lets_one_large_hint_pass) {
    Keeper keeper;
    const std::string large(3u << 20, 'x');
    const std::string huge(6u << 20, 'x');
    for (unsigned i = 0; i < 3; ++i)
        keeper.keep(keeper.key_of(node_id(1), i), object(i == 1 ? huge : large), node_id(1));
    std::set<Bytes> delivered;
    for (int round = 0; round < 10 && delivered.size() < 3; ++round) {
        const auto sent = keeper.tick();
        ASSERT_EQ(sent.size(), 1u);
        EXPECT_GT(keeper.handback.wake_at(), keeper.runtime.now.instant);
        delivered.insert(sent[0].key);
        EXPECT_TRUE(keeper.answer(node_id(1), sent[0]));
    }
    EXPECT_EQ(keeper.objects.hints_held(), 0u);
}

TEST(handback, reads_a_bounded_number_of_bytes_while_nothing_can_be_sent) {
    Keeper keeper;
    // Hints for a node that has left go to all owners, and one of them is down.
    for (unsigned i = 0; i < 20; ++i)
        keeper.keep(keeper.key_of(node_id(1), i), object(std::string(1u << 20, 'x')), node_id(60));
    keeper.failure_detector.unreachable(node_id(1));
    EXPECT_TRUE(keeper.tick().empty());
    EXPECT_LT(keeper.handback.wake_at(),
              keeper.runtime.now.instant + keeper.runtime.options.handback_interval)
        << "the rest is read in a later step";
}

TEST(handback, lets_every_owner_have_its_turn) {
    Keeper keeper;
    keeper.widen_window(node_id(1));
    for (unsigned i = 0; i < 200; ++i)
        keeper.keep(keeper.key_of(node_id(1), i), object("milk"), node_id(1));
    keeper.keep(keeper.key_of(node_id(2)), object("bread"), node_id(2));
    auto sent = keeper.tick();
    bool second_served = false;
    for (int round = 0; round < 2 && !second_served; ++round) {
        for (const auto& request : sent) keeper.answer(node_id(1), request);
        keeper.handback.tick();
        const auto said = keeper.said();
        sent.clear();
        for (const auto& to : said) {
            if (to.node == node_id(2)) second_served = true;
            sent.push_back(std::get<wire::WriteRequest>(to.message));
        }
    }
    EXPECT_TRUE(second_served);
}

TEST(handback, gives_a_departed_owners_hint_to_all_present_owners) {
    Keeper keeper;
    // The hint is for a node that the ring does not name; its key is one that we do not own.
    const NodeId departed = node_id(60);
    Bytes key;
    for (unsigned i = 0; key.empty(); ++i) {
        const Bytes candidate = "other:" + std::to_string(i);
        if (!keeper.runtime.routes.is_owner(node_id(0), keeper.slot(candidate).partition))
            key = candidate;
    }
    keeper.keep(key, object("milk"), departed);
    const auto owners = keeper.runtime.routes.owners(keeper.slot(key).partition);
    keeper.failure_detector.unreachable(owners[2]);
    EXPECT_TRUE(keeper.tick().empty()) << "all of them have to confirm, and one cannot";
    keeper.failure_detector.heard(owners[2]);
    keeper.handback.on_heard(owners[2]);
    const auto sent = keeper.tick();
    ASSERT_EQ(sent.size(), 3u);
    EXPECT_TRUE(keeper.answer(owners[0], sent[0]));
    EXPECT_TRUE(keeper.answer(owners[1], sent[0]));
    EXPECT_TRUE(keeper.answer(owners[0], sent[0]));
    EXPECT_EQ(keeper.objects.hints_held(), 1u);
    EXPECT_TRUE(keeper.answer(owners[2], sent[0]));
    EXPECT_EQ(keeper.objects.hints_held(), 0u);
}

/// Returns how many of 60 hints for a departed owner leave at once. All other windows are wide.
std::size_t sent_for_departed(const NodeId& departed, const NodeId& narrow) {
    Keeper keeper;
    for (const NodeId& node : {node_id(1), node_id(2), node_id(3), departed})
        if (node != narrow) keeper.widen_window(node);
    for (unsigned i = 0; i < 60; ++i)
        keeper.keep(keeper.key_of(node_id(1), i), object(std::string(2000, 'x')), departed);
    (void)keeper.tick();
    return keeper.runtime.counters.of("hints.sent");
}

TEST(handback, follows_the_windows_of_the_present_owners_and_not_that_of_a_departed_one) {
    const NodeId departed = node_id(60);
    EXPECT_EQ(sent_for_departed(departed, departed), 60u);
    EXPECT_LE(sent_for_departed(departed, node_id(1)), 5u);
}

TEST(handback, takes_over_what_it_keeps_for_somebody_whose_place_it_has) {
    Keeper keeper;
    const NodeId departed = node_id(60);
    const Bytes key = keeper.key_of(node_id(0));
    keeper.keep(key, object("milk"), departed);
    const auto sent = keeper.tick();
    EXPECT_EQ(sent.size(), 2u);
    EXPECT_EQ(keeper.kept(key), object("milk"));
    for (const NodeId& owner : keeper.runtime.routes.owners(keeper.slot(key).partition))
        if (owner != node_id(0)) keeper.answer(owner, sent[0]);
    EXPECT_EQ(keeper.objects.hints_held(), 0u);
}

TEST(handback, sends_a_hint_anew_when_its_own_copy_is_undone) {
    Keeper keeper;
    const Bytes key = keeper.key_of(node_id(0));
    keeper.keep(key, object("milk"), node_id(60));
    ASSERT_TRUE(keeper.storage.commit(Durability::sync));
    const auto sent = keeper.tick();
    EXPECT_EQ(keeper.kept(key), object("milk"));
    keeper.storage.rollback();
    keeper.objects.forget_seen();
    keeper.handback.rolled_back();
    for (const NodeId& owner : keeper.runtime.routes.owners(keeper.slot(key).partition))
        if (owner != node_id(0)) keeper.answer(owner, sent[0]);
    EXPECT_EQ(keeper.objects.hints_held(), 1u);
    keeper.pass(1s);
    EXPECT_EQ(keeper.tick().size(), 2u);
    EXPECT_EQ(keeper.kept(key), object("milk"));
}

TEST(handback, counts_again_when_the_ring_changed_on_the_way) {
    Keeper keeper;
    const Bytes key = keeper.key_of(node_id(1));
    keeper.keep(key, object("milk"), node_id(1));
    const auto sent = keeper.tick();
    ASSERT_EQ(sent.size(), 1u);
    RingState ring = ring_of(4);
    stage(ring, node_id(0), MemberOp::Kind::add, member(9), "", 9000);
    ring.epochs.push_back(*plan(ring, wire::digest_of(ring.head())));
    test::settle(ring);
    keeper.follow(ring);
    EXPECT_TRUE(keeper.answer(node_id(1), sent[0]));
    EXPECT_EQ(keeper.objects.hints_held(), 1u);
    keeper.pass(1s);
    EXPECT_FALSE(keeper.tick().empty());
}

TEST(handback, gives_up_a_damaged_hint_and_hands_back_the_others) {
    Keeper keeper;
    const Bytes bad = keeper.key_of(node_id(1), 0);
    const Bytes good = keeper.key_of(node_id(1), 1);
    keeper.keep(bad, object("milk"), node_id(1));
    keeper.keep(good, object("bread"), node_id(1));
    ASSERT_TRUE(
        keeper.storage.put(Table::hints(), keeper.slot(bad, node_id(1)).storage_key(), "damaged")
            .has_value());
    const auto sent = keeper.tick();
    ASSERT_EQ(sent.size(), 1u);
    EXPECT_EQ(sent[0].key, good);
    EXPECT_EQ(keeper.logged("is damaged"), 1u);
    EXPECT_EQ(keeper.objects.hints_held(), 1u);
}

}  // namespace
}  // namespace dynamo::test
