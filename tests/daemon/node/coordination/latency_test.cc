// The latencies that `stats` shows, and that background work is held to: from a request's arrival
// until its answer has left.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/daemon/node/take_round.h"
#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using test::TestCluster;

TEST(latency, of_a_request_that_is_answered_in_one_step_includes_its_commit) {
    TestCluster rig({.nodes = 1});
    const Now arrival{Instant(seconds(5000)), 1'700'000'000'000};
    Node& node = rig.node(0);
    const auto one = [&](wire::ClientRequest request, milliseconds took) {
        node.on_client(1, {7, Duration(0), {}, std::move(request)}, arrival);
        ASSERT_EQ(test::take_round(node, rig.storage(0), {}, arrival.instant + took).clients.size(),
                  1U);
    };
    one(wire::PutRequest{.key = "k", .value = "v", .w = 1}, milliseconds(8));
    one(wire::GetRequest{.key = "k", .r = 1}, milliseconds(2));
    one(wire::DelRequest{.key = "k", .w = 1}, milliseconds(9));
    EXPECT_EQ(rig.stat(0, "put.latency.count"), 2);
    EXPECT_NEAR(rig.stat(0, "put.latency.max"), 9000, 500);
    EXPECT_GE(rig.stat(0, "put.latency.p50"), 7000);
    EXPECT_EQ(rig.stat(0, "get.latency.count"), 1);
    EXPECT_NEAR(rig.stat(0, "get.latency.p99"), 2000, 200);
}

TEST(latency, of_its_own_commit_makes_a_coordinator_suspect_nobody) {
    TestCluster rig;
    Now now{Instant(seconds(5000)), 1'700'000'000'000};
    Node& node = rig.node(0);
    const auto suspicions_at = [&](Instant at) {
        now.instant = at;
        node.tick(now);
        return std::ranges::count_if(
            test::take_round(node, rig.storage(0), {}, at).log,
            [](const auto& line) { return line.text.contains("does not answer"); });
    };
    const wire::PutRequest put{.key = "k", .value = "v", .mode = PutMode::blind};
    node.on_client(1, {7, seconds(10), {}, put}, now);
    const Instant sent = now.instant + seconds(1);
    ASSERT_EQ(test::take_round(node, rig.storage(0), {}, sent).peers.size(), 2U);
    EXPECT_EQ(suspicions_at(sent), 0);
    EXPECT_EQ(suspicions_at(sent + milliseconds(400)), 2);
}

TEST(latency, is_none_of_an_answer_that_a_failed_commit_has_undone) {
    TestCluster rig({.nodes = 1});
    Node& node = rig.node(0);
    node.on_client(1, {7, Duration(0), {}, wire::PutRequest{.key = "k", .value = "v"}}, {});
    rig.storage(0).rollback();
    node.commit_failed({Code::storage, "the disk said no"});
    node.on_sent(node.outbox(), Instant(seconds(1)));
    node.outbox().clear();
    EXPECT_EQ(rig.stat(0, "put.latency.count"), 0);
}

}  // namespace
}  // namespace dynamo
