// What two owners of a partition give each other, when, and with whom.
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "tests/daemon/node/anti_entropy/replicas.h"

namespace dynamo::test {
namespace {

using wire::ExchangeOffer;
using wire::ExchangeReply;
using wire::PeerStatusCode;

// ----------------------------------------------------------------------------- comparing

TEST(exchange, gives_each_of_two_what_only_the_other_has) {
    Group group(2);
    for (unsigned i = 0; i < 20; ++i) group.at(i % 2).keep(key(i), object(key(i)));
    // Both have a version of this one that the other has not seen.
    group.at(0).keep("both", object("milk", 1));
    group.at(1).keep("both", object("bread", 2));
    group.rounds();
    EXPECT_EQ(group.at(0).everything().size(), 21u);
    EXPECT_EQ(group.at(0).everything(), group.at(1).everything());
    EXPECT_EQ(group.at(0).kept("both").siblings.size(), 2u);
}

TEST(exchange, converges_three_replicas_to_identical_bytes) {
    Group group(3);
    for (unsigned i = 0; i < 90; ++i) group.at(i % 3).keep(key(i / 2), object(key(i), i + 1));
    group.rounds();
    EXPECT_EQ(group.at(0).everything().size(), 45u);
    EXPECT_EQ(group.at(0).everything(), group.at(1).everything());
    EXPECT_EQ(group.at(1).everything(), group.at(2).everything());
}

TEST(exchange, lets_both_ends_take_part_in_one_pass) {
    Group group(2, {.partitions = 1});
    for (unsigned i = 0; i < 10; ++i) group.at(i % 2).keep(key(i), object("milk"));
    group.at(0).pass(1s);
    group.at(0).exchange.tick();
    group.settle();
    EXPECT_EQ(group.at(0).exchange.passes(), 1u);
    EXPECT_EQ(group.at(0).everything().size(), 10u);
    EXPECT_EQ(group.at(0).everything(), group.at(1).everything());
}

TEST(exchange, keeps_a_delete_against_the_value_that_it_superseded) {
    Group group(2);
    group.at(0).keep("cart", object("milk"));
    Object deleted = object("milk");
    const Dot dot{{node_id(98), 1}, 1};
    add_version(deleted, object("milk").clock, {dot, true, 0, {}});
    group.at(1).keep("cart", deleted);
    group.rounds();
    EXPECT_EQ(group.at(0).kept("cart"), deleted);
    EXPECT_EQ(group.at(1).kept("cart"), deleted);
}

TEST(exchange, repairs_a_damaged_record_whichever_end_has_it) {
    Group group(2, {.partitions = 1});
    group.scrub_always();
    for (const Bytes& each : {key(1), key(2), key(3), key(4)}) {
        group.at(0).keep(each, object("milk"));
        group.at(1).keep(each, object("milk"));
    }
    group.at(0).damage(key(1));
    group.at(1).damage(key(2));
    group.at(0).damage(key(3));
    group.at(1).damage(key(3));
    group.at(0).damage("only here");
    group.at(0).pass(1s);
    group.at(0).exchange.tick();
    group.settle();
    EXPECT_EQ(group.at(0).exchange.passes(), 1u) << "what nobody can repair ends no pass";
    EXPECT_EQ(group.at(0).kept(key(1)), object("milk"));
    EXPECT_EQ(group.at(1).kept(key(2)), object("milk"));
    EXPECT_EQ(group.at(0).everything().at(group.at(0).slot(key(3)).row), "damaged");
    EXPECT_EQ(group.at(1).everything().count(group.at(0).slot("only here").row), 0u);
}

TEST(exchange, compares_two_thousand_rows_in_bounded_stretches) {
    Group group(2, {.partitions = 1});
    group.scrub_always();
    for (unsigned i = 0; i < 2000; ++i) {
        if (i % 3 != 0) group.at(0).keep(key(i), object(key(i)));
        if (i % 3 != 1) group.at(1).keep(key(i), object(key(i)));
    }
    group.at(0).pass(1s);
    group.at(0).exchange.tick();
    group.settle();
    EXPECT_EQ(group.at(0).exchange.passes(), 1u);
    EXPECT_GE(group.offers, 2000u / 3 / states_an_answer);
    EXPECT_EQ(group.at(0).everything().size(), 2000u);
    EXPECT_EQ(group.at(0).everything(), group.at(1).everything());
    // Equal copies take only the comparing.
    group.offers = 0;
    group.at(0).pass(1s);
    group.at(0).exchange.tick();
    group.settle();
    EXPECT_EQ(group.offers, 8u);
    EXPECT_EQ(group.at(0).exchange.passes(), 2u);
}

TEST(exchange, bounds_the_bytes_of_a_stretch_but_lets_one_large_object_pass) {
    Group group(2, {.partitions = 1});
    for (unsigned i = 0; i < 6; ++i)
        group.at(i % 2).keep(key(i), object(std::string(i < 2 ? 3u << 20 : 700'000u, 'x')));
    std::size_t largest = 0;
    group.lost = [&](const NodeId&, const NodeId&, const wire::PeerMessage& message) {
        if (const auto* reply = std::get_if<ExchangeReply>(&message)) {
            std::size_t octets = 0;
            for (const auto& state : reply->states) octets += state.object.size();
            EXPECT_TRUE(reply->states.size() <= 1 || octets <= 1u << 20);
            largest = std::max(largest, octets);
        }
        return false;
    };
    group.at(0).pass(1s);
    group.at(0).exchange.tick();
    group.settle();
    EXPECT_GT(largest, 3u << 20);
    EXPECT_EQ(group.at(0).everything(), group.at(1).everything());
}

TEST(exchange, reads_a_bounded_number_of_bytes_for_a_node_that_hands_over) {
    Group group(2, {.partitions = 1});
    Replica& replica = group.at(0);
    for (unsigned i = 0; i < 20; ++i) replica.keep(key(i), object(std::string(1u << 20, 'x')));
    replica.on(node_id(1), ExchangeOffer{.id = 7, .hands_over = true});
    EXPECT_FALSE(replica.said_of<ExchangeReply>().at(0).resume.empty());
}

TEST(exchange, wants_every_offered_row_before_the_one_where_it_stops) {
    for (const std::size_t value_bytes : {std::size_t{1}, std::size_t{256} << 10}) {
        Group group(2, {.partitions = 1});
        Replica& replica = group.at(0);
        const unsigned keys = value_bytes == 1 ? 3000 : 40;
        std::map<Bytes, Bytes> by_row;
        for (unsigned i = 0; i < keys; ++i) by_row[replica.slot(key(i)).row] = key(i);
        // Every other row is held here, and the ones between them are handed over.
        ExchangeOffer offer{.id = 7, .hands_over = true};
        for (bool is_held = false; const auto& [row, its_key] : by_row) {
            if ((is_held = !is_held))
                replica.keep(its_key, object(std::string(value_bytes, 'x')));
            else
                offer.items.push_back({row, Bytes(16, 'd')});
        }
        replica.on(node_id(1), offer);
        const ExchangeReply reply = replica.said_of<ExchangeReply>().at(0);
        ASSERT_FALSE(reply.resume.empty());
        std::vector<Bytes> before;
        for (const auto& item : offer.items)
            if (item.row < reply.resume) before.push_back(item.row);
        EXPECT_EQ(reply.want.size(), before.size()) << value_bytes;
        EXPECT_TRUE(reply.want == before);
    }
}

// ----------------------------------------------------------------------------- turns

TEST(exchange, waits_for_its_turn_and_wakes_exactly_then) {
    Group group(2, {.partitions = 1});
    group.scrub_always();
    Replica& replica = group.at(0);
    const Duration interval = replica.runtime.options.exchange_interval;
    EXPECT_EQ(replica.exchange.wake_at(), replica.runtime.now.instant + interval);
    replica.pass(interval - 1us);
    replica.exchange.tick();
    EXPECT_TRUE(replica.said().empty());
    replica.pass(1us);
    replica.exchange.tick();
    EXPECT_EQ(replica.said_of<ExchangeOffer>().size(), 1u);
    EXPECT_EQ(replica.exchange.wake_at(),
              replica.runtime.now.instant + replica.runtime.options.replica_timeout);
    replica.exchange.tick();
    EXPECT_TRUE(replica.said().empty());
}

TEST(exchange, never_wakes_where_nobody_else_owns_anything) {
    Replica alone(0, ring_of(1));
    EXPECT_EQ(alone.exchange.wake_at(), Instant::max());
    Replica unshared(
        0, ring_of(3, {.copies = 1, .partitions = 4, .read_quorum = 1, .write_quorum = 1}));
    EXPECT_EQ(unshared.exchange.wake_at(), Instant::max());
}

TEST(exchange, visits_every_other_owner_of_every_partition_in_turn) {
    Group group(3, {.partitions = 4});
    group.scrub_always();
    std::set<std::pair<std::uint16_t, NodeId>> visited;
    Replica& replica = group.at(0);
    for (int turn = 0; turn < 8; ++turn) {
        replica.pass(1s);
        replica.exchange.tick();
        for (auto& to : replica.said())
            if (const auto* offer = std::get_if<ExchangeOffer>(&to.message)) {
                visited.emplace(offer->partition, to.node);
                replica.on(to.node, ExchangeReply{offer->id, PeerStatusCode::ok, {}, {}, {}});
            }
    }
    EXPECT_EQ(visited.size(), 8u);
    EXPECT_EQ(replica.exchange.passes(), 8u);
}

TEST(exchange, leaves_the_suspected_alone) {
    Group group(3, {.partitions = 4});
    group.scrub_always();
    Replica& replica = group.at(0);
    replica.failure_detector.unreachable(node_id(1));
    for (int turn = 0; turn < 10; ++turn) {
        replica.pass(1s);
        replica.exchange.tick();
        for (auto& to : replica.said()) {
            EXPECT_EQ(to.node, node_id(2));
            if (const auto* offer = std::get_if<ExchangeOffer>(&to.message))
                replica.on(to.node, ExchangeReply{offer->id, PeerStatusCode::ok, {}, {}, {}});
        }
    }
    EXPECT_EQ(replica.exchange.passes(), 10u);
}

TEST(exchange, asks_twice_then_abandons_and_suspects) {
    Group group(2, {.partitions = 1});
    group.scrub_always();
    Replica& replica = group.at(0);
    replica.pass(1s);
    replica.exchange.tick();
    const auto first = replica.said_of<ExchangeOffer>();
    ASSERT_EQ(first.size(), 1u);
    replica.pass(replica.runtime.options.replica_timeout);
    replica.exchange.tick();
    const auto second = replica.said_of<ExchangeOffer>();
    ASSERT_EQ(second.size(), 1u);
    EXPECT_TRUE(replica.failure_detector.healthy(node_id(1)));
    replica.pass(replica.runtime.options.replica_timeout);
    replica.exchange.tick();
    EXPECT_TRUE(replica.said_of<ExchangeOffer>().empty());
    EXPECT_FALSE(replica.failure_detector.healthy(node_id(1)));
    EXPECT_GT(replica.exchange.wake_at(), replica.runtime.now.instant);
    // The answers come after all, and find nobody.
    replica.on(node_id(1), ExchangeReply{first[0].id, PeerStatusCode::ok, {}, {}, {}});
    replica.on(node_id(1), ExchangeReply{second[0].id, PeerStatusCode::ok, {}, {}, {}});
    EXPECT_EQ(replica.exchange.passes(), 0u);
}

TEST(exchange, converges_over_a_network_that_loses_a_tenth) {
    Group group(3);
    for (unsigned i = 0; i < 600; ++i) group.at(i % 3).keep(key(i / 2), object(key(i), i + 1));
    Random random(5);
    group.lost = [&](const NodeId&, const NodeId&, const wire::PeerMessage&) {
        return random.chance(0.1);
    };
    for (int second = 0; second < 60; ++second) {
        group.pass(500ms);
        for (auto& replica : group.replicas)
            for (unsigned i = 0; i < 3; ++i) replica->failure_detector.heard(node_id(i));
    }
    group.lost = nullptr;
    group.rounds();
    EXPECT_EQ(group.at(0).everything().size(), 300u);
    EXPECT_EQ(group.at(0).everything(), group.at(1).everything());
    EXPECT_EQ(group.at(1).everything(), group.at(2).everything());
}

// ----------------------------------------------------------------------------- odd messages

TEST(exchange, takes_nothing_from_an_answer_that_does_not_belong_to_its_offer) {
    Group group(3, {.partitions = 2});
    group.scrub_always();
    Replica& replica = group.at(0);
    for (unsigned i = 0; i < 10; ++i) replica.keep(key(i), object("milk"));
    replica.pass(1s);
    replica.exchange.tick();
    auto said = replica.said();
    ASSERT_EQ(said.size(), 1u);
    const auto offer = std::get<ExchangeOffer>(said[0].message);
    const NodeId partner = said[0].node;
    const NodeId other = partner == node_id(1) ? node_id(2) : node_id(1);
    const auto before = replica.everything();
    Bytes here = "new:0";
    Bytes elsewhere = "new:0";
    while (replica.slot(here).partition != offer.partition) here += '0';
    while (replica.slot(elsewhere).partition == offer.partition) elsewhere += '0';
    const Bytes bytes = wire::encode(object("bread"));
    const auto ok = PeerStatusCode::ok;
    replica.on(other, ExchangeReply{offer.id, ok, {}, {}, {{here, bytes}}});
    replica.on(partner, ExchangeReply{offer.id + 1, ok, {}, {}, {{here, bytes}}});
    replica.on(partner, ExchangeReply{offer.id, ok, {}, {}, {{here, bytes}, {elsewhere, bytes}}});
    replica.on(partner, ExchangeReply{offer.id, ok, {}, {}, {{here, bytes}, {here, "no state"}}});
    replica.on(partner, ExchangeReply{offer.id, ok, {}, {}, {{"", bytes}}});
    replica.on(partner, ExchangeReply{offer.id, ok, {"never offered"}, {}, {}});
    EXPECT_EQ(replica.everything(), before);
    EXPECT_TRUE(replica.said().empty());
    EXPECT_EQ(replica.exchange.passes(), 0u);
    EXPECT_EQ(replica.runtime.counters.of("exchange.odd"), 4u);
    replica.on(partner, ExchangeReply{offer.id, ok, {}, {}, {{here, bytes}}});
    EXPECT_EQ(replica.exchange.passes(), 1u);
    EXPECT_EQ(replica.kept(here), object("bread"));
}

TEST(exchange, answers_no_offer_that_makes_no_sense) {
    Group group(3, {.partitions = 2});
    Replica& replica = group.at(0);
    const Bytes digest(16, 'd');
    const Bytes low = "00000000a";
    const Bytes high = "00000000b";
    const std::vector<ExchangeOffer> odd = {
        {1, 0, {}, {}, {{high, digest}, {low, digest}}},
        {1, 0, {}, {}, {{low, digest}, {low, digest}}},
        {1, 0, {}, {}, {{"short", digest}}},
        {1, 0, {}, {}, {{low, "short"}}},
        {1, 0, high, {}, {{low, digest}}},
        {1, 0, {}, low, {{low, digest}}},
        {1, 0, high, low, {}},
    };
    for (const ExchangeOffer& offer : odd) replica.on(node_id(1), offer);
    EXPECT_TRUE(replica.said().empty());
    EXPECT_EQ(replica.runtime.counters.of("exchange.odd"), odd.size());
}

TEST(exchange, answers_whoever_asks_for_what_it_owns) {
    Group group(5, {.partitions = 8});
    Replica& replica = group.at(0);
    for (std::uint16_t partition = 0; partition < 8; ++partition)
        for (unsigned from = 1; from < 5; ++from) {
            replica.on(node_id(from), ExchangeOffer{7, partition, {}, {}, {}});
            const auto replies = replica.said_of<ExchangeReply>();
            ASSERT_EQ(replies.size(), 1u);
            const Routes& routes = replica.runtime.routes;
            const bool owns = routes.is_owner(node_id(0), partition);
            EXPECT_EQ(replies[0].status, owns ? PeerStatusCode::ok : PeerStatusCode::not_owner);
        }
    replica.on(node_id(1), ExchangeOffer{7, 60000, {}, {}, {}});
    EXPECT_EQ(replica.said_of<ExchangeReply>().at(0).status, PeerStatusCode::not_owner);
}

TEST(exchange, gives_but_does_not_take_while_writes_are_refused) {
    Group group(2, {.partitions = 1});
    group.at(0).keep("mine", object("milk"));
    group.at(1).keep("theirs", object("bread"));
    group.at(1).runtime.measured({.refuse_writes = true});
    for (int turn = 0; turn < 3; ++turn) group.pass(1s);
    EXPECT_EQ(group.at(0).everything().size(), 2u);
    EXPECT_EQ(group.at(1).everything().size(), 1u);
    EXPECT_EQ(group.at(1).exchange.passes(), 0u);
}

}  // namespace
}  // namespace dynamo::test
