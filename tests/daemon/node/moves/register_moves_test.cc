// How registers follow a ring change (daemon/node/moves/register_move.h).
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>

#include "daemon/node/local/local_store.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

using namespace std::chrono_literals;

/// One partition on three of four nodes, with several pages of registers.
class RegisterMoves : public testing::Test {
  public:
    static constexpr int keys = 200;
    static Bytes key(int number) { return ".lock/" + std::to_string(number); }
    static Bytes value(int number) { return std::to_string(number) + Bytes(1000, 'v'); }

    void put_all() {
        for (int number = 0; number < keys; ++number)
            static_cast<void>(rig.put(leaves, key(number), value(number)));
        rig.settle();
    }
    void move() {
        rig.leave(leaves);
        rig.pass(30s);
        ASSERT_TRUE(rig.routes().moving().empty());
    }
    void expect_all_at(std::size_t node) {
        for (int number = 0; number < keys; ++number)
            ASSERT_EQ(rig.get(node, key(number)), value(number)) << number;
    }
    bool is_current() {
        const auto reply = std::get<wire::TreeNodesReply>(
            rig.call(stays, wire::TreeRequest{.nodes = {0}, .consistent = true}));
        EXPECT_EQ(reply.sums.size(), 16U);
        return reply.sums == reply.consistent_sum;
    }

    test::TestCluster rig{{.nodes = 4, .cluster = {.partitions = 1}}};
    // The first node takes the operator's requests.
    std::size_t leaves = std::ranges::max(rig.owners(key(0)));
    std::size_t stays = std::ranges::min(rig.owners(key(0)));
    std::size_t comes = rig.stranger(key(0));
};

TEST_F(RegisterMoves, one_owner_moves_them_without_rounds) {
    put_all();
    std::size_t rounds = 0;
    std::size_t sent = 0;
    rig.filter = [&](std::size_t, std::size_t, const wire::PeerMessage& message) {
        rounds += std::holds_alternative<wire::RegisterAsk>(message) ? 1 : 0;
        if (const auto* ask = std::get_if<wire::RegisterRowsAsk>(&message))
            sent += ask->chosen.size();
        return true;
    };
    move();
    EXPECT_EQ(rounds, 0U);
    EXPECT_LT(sent, 3U * keys);
    rig.stop(stays);
    expect_all_at(comes);
}

TEST_F(RegisterMoves, another_owner_goes_on_if_the_first_gets_no_answers) {
    put_all();
    std::optional<std::size_t> first;
    rig.filter = [&](std::size_t from, std::size_t to, const wire::PeerMessage& message) {
        const auto* ask = std::get_if<wire::RegisterRowsAsk>(&message);
        if (!first && ask != nullptr && !ask->first.empty()) first = from;
        return to != first || !std::holds_alternative<wire::RegisterRowsReply>(message);
    };
    move();
    EXPECT_TRUE(first);
    expect_all_at(comes);
}

TEST_F(RegisterMoves, values_that_the_owners_differ_on_get_rounds) {
    rig.filter = [&](std::size_t, std::size_t to, const wire::PeerMessage& message) {
        return to != stays || !std::holds_alternative<wire::RegisterAsk>(message);
    };
    put_all();
    std::size_t sent = 0;
    rig.filter = [&](std::size_t from, std::size_t, const wire::PeerMessage& message) {
        if (const auto* ask = std::get_if<wire::RegisterRowsAsk>(&message))
            sent += ask->chosen.size();
        return from != leaves || !std::holds_alternative<wire::RegisterRowsReply>(message);
    };
    move();
    EXPECT_EQ(sent, 0U);
    expect_all_at(comes);
}

TEST_F(RegisterMoves, rounds_are_rare_while_a_majority_is_down) {
    rig.filter = [&](std::size_t, std::size_t to, const wire::PeerMessage& message) {
        return to != stays || !std::holds_alternative<wire::RegisterAsk>(message);
    };
    static_cast<void>(rig.put(leaves, key(0), value(0)));
    std::optional<std::size_t> carrier;
    rig.filter = [&](std::size_t from, std::size_t, const wire::PeerMessage& message) {
        if (std::holds_alternative<wire::RegisterAsk>(message)) carrier = from;
        return !std::holds_alternative<wire::RegisterAsk>(message) &&
               (from != leaves || !std::holds_alternative<wire::RegisterRowsReply>(message));
    };
    std::vector<std::size_t> down = rig.owners(key(0));
    rig.leave(leaves);
    for (int step = 0; step < 300 && !carrier; ++step) rig.pass(100ms);
    ASSERT_TRUE(carrier);

    std::erase(down, carrier);
    down.resize(2);
    for (const std::size_t node : down) rig.stop_and_refuse(node);
    std::size_t asks = 0;
    rig.filter = [&](std::size_t, std::size_t, const wire::PeerMessage& message) {
        asks += std::holds_alternative<wire::RegisterAsk>(message) ? 1 : 0;
        return true;
    };
    rig.pass(10s);
    EXPECT_GT(asks, 0U);
    EXPECT_LT(asks, 60U);

    for (const std::size_t node : down) rig.restart(node);
    rig.pass(30s);
    EXPECT_TRUE(rig.routes().moving().empty());
    EXPECT_EQ(rig.get(comes, key(0)), value(0));
}

TEST_F(RegisterMoves, a_page_at_a_minority_has_not_moved) {
    static_cast<void>(rig.put(leaves, key(0), value(0)));
    rig.filter = [&](std::size_t, std::size_t to, const wire::PeerMessage& message) {
        const auto* ask = std::get_if<wire::RegisterRowsAsk>(&message);
        if (ask != nullptr) return ask->chosen.empty();
        return to == comes || !std::holds_alternative<wire::RegisterRowsReply>(message);
    };
    rig.leave(leaves);
    rig.pass(30s);
    EXPECT_FALSE(rig.routes().moving().empty());
    rig.filter = nullptr;
    rig.pass(30s);
    EXPECT_TRUE(rig.routes().moving().empty());
    rig.stop(comes);
    EXPECT_EQ(rig.get(stays, key(0)), value(0));
}

TEST_F(RegisterMoves, a_damaged_row_is_replaced) {
    put_all();
    const auto slot = RecordLocation::of(rig.routes(), key(7));
    ASSERT_TRUE(rig.storage(stays).put(Table::notes(), register_key(0, slot.row), "bad"));
    move();
    rig.stop(comes);
    expect_all_at(stays);
}

TEST_F(RegisterMoves, each_question_has_an_id) {
    put_all();
    rig.filter = [](std::size_t, std::size_t, const wire::PeerMessage& message) {
        const auto* ask = std::get_if<wire::RegisterRowsAsk>(&message);
        EXPECT_TRUE(ask == nullptr || ask->id != 0) << "its reply would pass for another one";
        return true;
    };
    move();
}

TEST_F(RegisterMoves, votes_show_that_a_record_is_outdated) {
    put_all();
    EXPECT_TRUE(is_current());
    rig.filter = [&](std::size_t, std::size_t to, const wire::PeerMessage& message) {
        return to != stays || !std::holds_alternative<wire::RegisterAsk>(message);
    };
    static_cast<void>(rig.put(leaves, key(1), "chosen by the others"));
    rig.settle();
    EXPECT_TRUE(is_current());
    rig.filter = [](std::size_t, std::size_t, const wire::PeerMessage& message) {
        return !test::is_write(message);
    };
    static_cast<void>(rig.put(leaves, key(0), "new"));
    rig.settle();
    EXPECT_FALSE(is_current());
}

TEST_F(RegisterMoves, no_vote_confirms_a_record_with_an_ordinary_sibling) {
    put_all();
    ASSERT_TRUE(is_current());
    Object late;
    add_version(late, {}, {{{rig.id(leaves), 7}, 1}, false, 1000, "late"});
    const std::uint64_t fence = rig.node(leaves).envelope().fence;
    rig.deliver(leaves, stays, wire::WriteRequest{0, {}, key(0), wire::encode(late), fence, true});
    ASSERT_EQ(rig.stored(stays, key(0)).siblings.size(), 2U);
    EXPECT_FALSE(is_current());
}

TEST_F(RegisterMoves, no_request_waits_for_gossip) {
    put_all();
    std::size_t behind = 0;
    std::size_t unasked = 0;
    bool is_committed = false;
    rig.filter = [&](std::size_t, std::size_t, const wire::PeerMessage& message) {
        const auto* reply = std::get_if<wire::RegisterReply>(&message);
        if (reply != nullptr && reply->status == wire::PeerStatusCode::behind) ++behind;
        // Some news are lost, so that the nodes learn of progress at different times.
        const auto* state = std::get_if<wire::GossipState>(&message);
        return !(is_committed && state != nullptr && !state->answer && ++unasked % 2 == 0);
    };
    rig.leave(leaves);
    is_committed = true;
    for (int step = 0; step < 100; ++step) {
        std::vector<std::size_t> requests;
        for (const std::size_t node : rig.owners(key(0)))
            requests.push_back(rig.ask(node, wire::GetRequest{key(0)}));
        rig.pass(100ms);
        for (const std::size_t request : requests) ASSERT_NE(rig.answer(request), nullptr) << step;
    }
    EXPECT_TRUE(rig.routes().moving().empty());
    EXPECT_GT(behind, 0U);
}

TEST_F(RegisterMoves, pages_wait_for_no_owner_that_is_down) {
    for (int number = 0; number < keys; ++number)
        static_cast<void>(rig.put(leaves, key(number), Bytes(32U << 10, 'v')));
    std::vector<std::size_t> others = rig.owners(key(0));
    std::erase(others, leaves);
    std::erase(others, stays);
    rig.leave(leaves);
    rig.stop(others.front());
    rig.pass(12s);
    EXPECT_GE(rig.stat(stays, "registers.moved") + rig.stat(comes, "registers.moved"), keys - 5);
}

}  // namespace
}  // namespace dynamo
