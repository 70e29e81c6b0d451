// The vote on the next ring among several members, some of them dead or out of reach: what becomes
// chosen.
#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <memory>
#include <set>

#include "daemon/node/node.h"
#include "tests/daemon/node/membership/vote_seat.h"
#include "tests/daemon/node/take_round.h"

namespace dynamo::test {
namespace {

using wire::Ballot;
using wire::VoteAsk;
using wire::VoteReply;

/// Members of one ring and the messages between them, which the test may lose.
class Assembly {
  public:
    explicit Assembly(unsigned members) {
        for (unsigned i = 0; i < members; ++i)
            seats_.push_back(std::make_unique<Seat>(i, about_to_change(members)));
    }

    /// False loses the message.
    std::function<bool(unsigned from, unsigned to, const wire::PeerMessage&)> filter;

    Seat& operator[](unsigned index) { return *seats_[index]; }
    /// A dead one hears and does nothing.
    void stop(unsigned index) { stopped_.insert(index); }
    /// As another process over the same disk.
    void restart(unsigned index) {
        Seat& before = *seats_[index];
        auto seat = std::make_unique<Seat>(index, *before.members.ring());
        seat->work.pass(passed_);
        seat->kept = before.kept;
        if (seat->kept) seat->vote.recall(*seat->kept);
        seats_[index] = std::move(seat);
        stopped_.erase(index);
    }
    void commit(unsigned index, Duration timeout = 60s) {
        Seat& seat = *seats_[index];
        const auto planned = seat.members.plan();
        ASSERT_TRUE(planned);
        send(index, seat.step([&] { seat.vote.commit({1, 1}, {planned->plan}, timeout); }));
    }
    void settle() {
        while (!letters_.empty()) {
            const Letter letter = std::move(letters_.front());
            letters_.pop_front();
            if (stopped_.contains(letter.to)) continue;
            if (filter && !filter(letter.from, letter.to, letter.message)) continue;
            Seat& seat = *seats_[letter.to];
            const auto envelope = envelope_from(letter.from);
            send(letter.to, seat.step([&] {
                if (const auto* state = std::get_if<wire::GossipState>(&letter.message))
                    seat.members.on(envelope, *state);
                if (const auto* ask = std::get_if<VoteAsk>(&letter.message))
                    seat.vote.on(envelope, *ask);
                if (const auto* reply = std::get_if<VoteReply>(&letter.message))
                    seat.vote.on(node_id(letter.from), *reply);
            }));
        }
    }
    void pass(Duration time) {
        for (Duration step = 10ms; time > Duration::zero(); time -= step) {
            passed_ += step;
            for (unsigned i = 0; i < seats_.size(); ++i) {
                Seat& seat = *seats_[i];
                seat.work.pass(step);
                if (!stopped_.contains(i)) send(i, seat.step([&] { seat.vote.tick(); }));
            }
            settle();
        }
    }
    /// How many know a ring with that number.
    [[nodiscard]] std::size_t at(std::uint64_t number) const {
        return static_cast<std::size_t>(std::ranges::count_if(
            seats_, [&](const auto& seat) { return seat->number() == number; }));
    }

  private:
    struct Letter {
        unsigned from;
        unsigned to;
        wire::PeerMessage message;
    };
    void send(unsigned from, const std::vector<Outbox::ToPeer>& said) {
        for (const auto& to : said)
            for (unsigned i = 0; i < seats_.size(); ++i)
                if (node_id(i) == to.node) letters_.push_back({from, i, to.message});
    }

    std::vector<std::unique_ptr<Seat>> seats_;
    std::set<unsigned> stopped_;
    std::deque<Letter> letters_;
    Duration passed_{0};
};

bool is_acceptance(const wire::PeerMessage& message) {
    const auto* ask = std::get_if<VoteAsk>(&message);
    return ask && !ask->value.empty();
}

/// The proposer hears nothing of it.
auto accepted_by_second_only(Assembly& assembly) {
    return [&](unsigned, unsigned to, const wire::PeerMessage& message) {
        if (is_acceptance(message)) return to == 1;
        return !std::holds_alternative<VoteReply>(message) || !assembly[1].vote.open();
    };
}

/// The proposer dies once 1 alone has heard what it is to accept.
void propose_and_die(Assembly& assembly) {
    assembly.filter = accepted_by_second_only(assembly);
    assembly.commit(0);
    assembly.pass(10ms);
    assembly.filter = {};
    assembly.stop(0);
}

TEST(vote, chooses_what_one_operator_commits_though_one_of_three_is_dead) {
    Assembly assembly(3);
    assembly.stop(2);
    assembly.commit(0);
    assembly.settle();
    EXPECT_EQ(assembly.at(3), 2u) << "1 is told at once";
    EXPECT_FALSE(assembly[1].vote.open());
    const auto outcomes = assembly[0].vote.take_outcomes();
    ASSERT_EQ(outcomes.size(), 1u);
    EXPECT_TRUE(outcomes[0].reply);
}

TEST(vote, chooses_nothing_by_a_half_and_goes_on_when_another_comes) {
    Assembly assembly(4);
    assembly.stop(2);
    assembly.stop(3);
    assembly.commit(0, 5min);
    assembly.pass(20s);
    EXPECT_EQ(assembly.at(2), 4u);
    EXPECT_TRUE(assembly[0].vote.take_outcomes().empty());
    assembly.restart(2);
    assembly.pass(5s);  // the proposer pauses for up to 12 replica timeouts
    EXPECT_EQ(assembly.at(3), 3u);
    EXPECT_TRUE(assembly[0].vote.take_outcomes().at(0).reply);
}

TEST(vote, brings_a_voter_that_is_behind_up_to_the_ring_first) {
    Assembly assembly(3);
    assembly.stop(2);
    assembly.commit(0);
    assembly.settle();
    ASSERT_EQ(assembly[2].number(), 2u);
    assembly.restart(2);
    Seat& first = assembly[0];
    first.step([&] {
        RingState settled = *first.members.ring();
        settle(settled);
        first.members.on(envelope_from(1), wire::GossipState{wire::encode(settled), false});
        const auto& leaver = member(1);
        ASSERT_TRUE(first.members.stage({2, Bytes(leaver.id.bytes()), "", "", 0, "", "", ""}));
    });
    assembly.commit(0);
    assembly.settle();
    EXPECT_EQ(assembly.at(4), 3u) << "ring 3 has four members, so 2 was needed";
}

TEST(vote, makes_one_ring_of_a_plan_that_two_operators_commit) {
    Assembly assembly(5);
    for (const unsigned operators : {0u, 1u}) assembly.commit(operators);
    assembly.pass(30s);
    EXPECT_EQ(assembly.at(3), 5u);
    for (const unsigned index : {0u, 1u}) {
        EXPECT_EQ(*assembly[index].members.ring(), *assembly[2].members.ring());
        const auto outcomes = assembly[index].vote.take_outcomes();
        ASSERT_EQ(outcomes.size(), 1u);
        ASSERT_TRUE(outcomes[0].reply);
        EXPECT_EQ(outcomes[0].reply->ring, 3u);
    }
}

TEST(vote, tells_who_asks_again_what_has_become_of_the_plan) {
    Assembly assembly(3);
    const std::string plan = assembly[0].members.plan()->plan;
    assembly.commit(0);
    assembly.settle();
    ASSERT_EQ(assembly.at(3), 3u);
    (void)assembly[0].vote.take_outcomes();
    assembly[0].step([&] { assembly[0].vote.commit({1, 2}, {plan}, 60s); });
    const auto outcomes = assembly[0].vote.take_outcomes();
    ASSERT_EQ(outcomes.size(), 1u);
    ASSERT_TRUE(outcomes[0].reply);
    EXPECT_EQ(outcomes[0].reply->ring, 3u);
}

TEST(vote, is_ended_by_a_voter_that_has_accepted_when_the_proposer_is_dead) {
    Assembly assembly(3);
    propose_and_die(assembly);
    ASSERT_TRUE(assembly[1].vote.open());
    ASSERT_FALSE(assembly[2].vote.open()) << "it has only promised";
    assembly.pass(4s);
    EXPECT_EQ(assembly.at(3), 0u) << "the proposer may still be at it";
    assembly.pass(until_taken_over - 4s);
    EXPECT_EQ(assembly[1].number(), 3u);
    EXPECT_EQ(assembly[2].number(), 3u);
    EXPECT_EQ(assembly[1].members.ring()->head().proposer, node_id(0)) << "what it had proposed";
    EXPECT_FALSE(assembly[1].vote.open());
    EXPECT_TRUE(assembly[1].vote.take_outcomes().empty()) << "no operator asked here";
}

TEST(vote, is_nothing_when_the_proposer_dies_before_anybody_has_accepted) {
    Assembly assembly(3);
    assembly.filter = [](unsigned, unsigned, const wire::PeerMessage& message) {
        return !is_acceptance(message);
    };
    assembly.commit(0);
    assembly.pass(10ms);
    assembly.filter = {};
    assembly.stop(0);
    assembly.pass(60s);
    EXPECT_EQ(assembly.at(2), 3u);
    EXPECT_FALSE(assembly[1].vote.open());
    assembly.commit(1);
    assembly.pass(2s);
    EXPECT_EQ(assembly[1].number(), 3u) << "and it is in nobody's way";
    EXPECT_EQ(assembly[1].members.ring()->head().proposer, node_id(1));
}

// All die when the ring has been chosen and none of them knows.
TEST(vote, is_ended_after_a_restart_of_all) {
    Assembly assembly(3);
    assembly.filter = [&](unsigned, unsigned to, const wire::PeerMessage& message) {
        return !(std::holds_alternative<VoteReply>(message) && to == 0 && assembly[1].vote.open());
    };
    assembly.commit(0);
    assembly.pass(10ms);
    assembly.filter = {};
    for (const unsigned index : {0u, 1u, 2u}) {
        ASSERT_EQ(assembly[index].number(), 2u);
        ASSERT_TRUE(assembly[index].kept && !assembly[index].kept->value.empty()) << index;
        assembly.restart(index);
    }
    assembly.stop(0);
    assembly.pass(4s);
    EXPECT_EQ(assembly.at(3), 0u);
    assembly.pass(until_taken_over - 4s);
    EXPECT_EQ(assembly[1].number(), 3u);
    EXPECT_EQ(assembly[2].number(), 3u);
}

// Accepted by a majority: chosen, whoever proposes something else afterwards.
TEST(vote, stays_with_what_was_chosen_though_nobody_knew) {
    Assembly assembly(3);
    assembly.filter = [&](unsigned, unsigned to, const wire::PeerMessage& message) {
        return !(to == 2 && is_acceptance(message)) &&
               !(std::holds_alternative<VoteReply>(message) && assembly[1].vote.open());
    };
    assembly.commit(0);
    assembly.settle();
    assembly.filter = {};
    ASSERT_EQ(assembly.at(2), 3u);
    ASSERT_TRUE(assembly[1].vote.open());
    assembly.stop(0);
    assembly.restart(1);
    assembly.commit(2);
    assembly.pass(2s);
    EXPECT_EQ(assembly[2].number(), 3u);
    EXPECT_EQ(assembly[2].members.ring()->head().proposer, node_id(0));
    const auto outcomes = assembly[2].vote.take_outcomes();
    ASSERT_EQ(outcomes.size(), 1u);
    EXPECT_TRUE(outcomes[0].reply) << "it is what was asked for here too";
}

TEST(vote, goes_on_until_there_is_a_majority_again) {
    Assembly assembly(3);
    propose_and_die(assembly);
    assembly.stop(2);
    assembly.pass(2min);
    EXPECT_EQ(assembly.at(3), 0u);
    EXPECT_TRUE(assembly[1].vote.open());
    assembly.restart(2);
    assembly.pass(30s);
    EXPECT_EQ(assembly[1].number(), 3u);
    EXPECT_EQ(assembly[2].number(), 3u);
}

// ----------------------------------------------------------------------------- the node

TEST(node, ends_a_vote_of_its_last_run) {
    const RingState ring = about_to_change(3);
    const Now start{Instant(1000s), 1'700'000'000'000};
    MemoryStorage storage;
    Node node(options_of(1), ring, {&storage}, Random(3), start);
    EXPECT_FALSE(node.vote_open());
    const Bytes accepted = plan_of(ring, 0);
    node.recall({3, {4, node_id(0)}, {4, node_id(0)}, accepted});
    EXPECT_TRUE(node.vote_open());
    node.outbox().clear();
    const Now later{start.instant + until_taken_over, start.wall_ms + 10'000};
    EXPECT_LE(node.wake_at(), later.instant);
    node.tick(later);
    const auto is_ask = [](const auto& to) { return std::holds_alternative<VoteAsk>(to.message); };
    EXPECT_TRUE(std::ranges::none_of(node.outbox().peers, is_ask)) << "its promise is not saved";
    const Outbox sent = take_round(node, storage);
    std::size_t asked = 0;
    for (const auto& to : sent.peers)
        if (const auto* ask = std::get_if<VoteAsk>(&to.message)) {
            ++asked;
            EXPECT_EQ(ask->number, 3u);
            EXPECT_EQ(ask->round, 5u);
        }
    EXPECT_EQ(asked, 2u);
    ASSERT_TRUE(sent.vote);
    EXPECT_EQ(sent.vote->promised, (Ballot{5, node_id(1)}));
    EXPECT_EQ(sent.vote->value, accepted);
}

}  // namespace
}  // namespace dynamo::test
