// Which comparisons run at the same time, and what limits them (anti_entropy.h).
#include <gtest/gtest.h>

#include <set>
#include <string>

#include "daemon/node/comparison/compare.h"
#include "daemon/node/comparison/pass_window.h"
#include "libdynamo/ring/transition.h"
#include "tests/daemon/node/membership/node_fixture.h"
#include "tests/daemon/node/test_cluster.h"

namespace dynamo::test {
namespace {

using namespace std::chrono_literals;

TEST(pass_window, fills_the_shortest_round_trip_to_the_farthest_partner) {
    PassWindow window;
    window.answered(node_id(1), 200us);
    window.answered(node_id(1), 90ms);
    EXPECT_EQ(window.passes(2), 2U) << "a queue is no distance";
    window.answered(node_id(2), 30ms);
    EXPECT_EQ(window.passes(2), 22U);
    window.answered(node_id(3), 300ms);
    EXPECT_EQ(window.passes(2), PassWindow::max_passes);
}

TEST(pass_window, gives_credit_by_the_largest_recent_reply) {
    constexpr auto credit = PassWindow::max_credit_bytes;
    PassWindow window;
    EXPECT_EQ(window.offers(credit), 2U);
    for (int reply = 0; reply < 20; ++reply) window.moved(credit / 16);
    EXPECT_EQ(window.offers(credit), 16U);
    window.moved(credit / 2);
    EXPECT_EQ(window.offers(credit), 2U);
    window.timed_out();
    EXPECT_EQ(window.offers(credit), 1U);
    EXPECT_EQ(window.offers(1), 1U);
}

TEST(side_by_side, a_job_compares_several_partitions_and_each_with_one_owner) {
    TestCluster rig;
    std::multiset<unsigned> offered;
    rig.filter = [&](std::size_t from, std::size_t, const wire::PeerMessage& message) {
        const auto* const offer = std::get_if<wire::TreeOffer>(&message);
        if (offer != nullptr && from == 0) offered.insert(offer->partition);
        return offer == nullptr;
    };
    wire::JobRequest job;
    job.id = "all";
    job.partitions = "\xff";
    (void)rig.call(0, job);
    rig.pass(100ms);
    EXPECT_GE(offered.size(), 2U);
    for (const unsigned partition : offered) EXPECT_EQ(offered.count(partition), 1U);
}

TEST(side_by_side, a_rebuild_ends_partitions_before_it_begins_all_others) {
    TestCluster rig({.cluster = {.partitions = 32}});
    unsigned replies = 0;
    rig.filter = [&](std::size_t, std::size_t to, const wire::PeerMessage& message) {
        return to != 0 || !std::holds_alternative<wire::ExchangeReply>(message) || ++replies <= 20;
    };
    rig.wipe(0);
    rig.pass(2s);
    EXPECT_NEAR(rig.stat(0, "partitions.rebuilding"), 32 - 10, 1);
}

/// Four nodes, of which the last one leaves at a limit.
struct LimitedMove : TestCluster {
    explicit LimitedMove(std::uint64_t rate, unsigned keys = 1200, std::size_t value_bytes = 500)
        : TestCluster({.nodes = 4}) {
        for (unsigned i = 0; i < keys; ++i)
            (void)put(0, std::to_string(i), Bytes(value_bytes, 'v'));
        limit(rate);
        leave(3);
    }
    void limit(std::uint64_t rate) {
        for (std::size_t at = 0; at < 4; ++at) (void)call(at, wire::LimitMovesRequest{rate});
    }
    [[nodiscard]] bool moves() { return is_moving(*node(0).ring()); }
};

TEST(move_limit, counts_the_bytes_that_arrive_also_after_a_restart) {
    constexpr double rate = 8192;
    LimitedMove rig(rate);
    for (std::size_t node = 0; node < 4; ++node) rig.restart(node);
    rig.pass(3s);
    double arrived = 0;
    rig.filter = [&](std::size_t, std::size_t to, const wire::PeerMessage& message) {
        if (const auto* const reply = std::get_if<wire::ExchangeReply>(&message); reply && to == 0)
            arrived += static_cast<double>(wire_bytes(reply->states));
        EXPECT_FALSE(is_write(message)) << "no other comparison copies past the limit";
        return true;
    };
    rig.pass(8s);
    EXPECT_NEAR(arrived / 8, rate, rate / 4);
    EXPECT_NEAR(rig.stat(0, "moves.rate"), rate, rate / 4);
    EXPECT_TRUE(rig.moves());
    rig.limit(0);
    rig.pass(5s);
    EXPECT_FALSE(rig.moves());
    rig.restart(0);
    EXPECT_EQ(rig.stat(0, "moves.limit"), 0);
}

TEST(move_limit, of_a_receiver_holds_although_its_sources_have_none) {
    // Each fills an offer, as the repair of a single key does.
    LimitedMove rig(BackgroundThrottle::pause_rate, 40, 150'000);
    for (std::size_t node = 1; node < 4; ++node) (void)rig.call(node, wire::LimitMovesRequest{0});
    unsigned pushed = 0;
    rig.filter = [&](std::size_t, std::size_t to, const wire::PeerMessage& message) {
        if (to == 0 && is_write(message)) ++pushed;
        return true;
    };
    rig.pass(30s);
    EXPECT_EQ(pushed, 0U);
    EXPECT_TRUE(rig.moves());
}

TEST(move_limit, holds_up_neither_single_keys_nor_regular_comparisons) {
    LimitedMove rig(BackgroundThrottle::pause_rate);
    rig.pass(2s);
    wire::KeyJobRequest job;
    job.id = "keys";
    job.partitions = "\xff";
    for (unsigned i = 0; i < 40; ++i) job.keys.push_back(std::to_string(i));
    (void)rig.call(0, job);
    rig.pass(500ms);
    EXPECT_EQ(std::get<wire::KeyJobReply>(rig.call(0, job)).share.state, wire::JobState::done);
    for (const Bytes& key : job.keys) EXPECT_FALSE(rig.stored(0, key).empty()) << key;
    const double passes = rig.stat(0, "exchange.passes");
    rig.pass(10s);
    EXPECT_GE(rig.stat(0, "exchange.passes"), passes + 8);
    EXPECT_TRUE(rig.moves());
}

}  // namespace
}  // namespace dynamo::test
