#include "daemon/node/services/read_turns.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

using test::TestCluster;

constexpr std::size_t value_bytes = 1u << 20;
constexpr std::size_t together = ReadTurns::most_bytes / value_bytes;
constexpr std::size_t wanted = 5 * together;

/// Client 1 asks node 0 for a large value, many times at once.
std::vector<std::size_t> ask_for_many(TestCluster& rig) {
    (void)rig.put(0, "large", Bytes(value_bytes, 'v'));
    std::vector<std::size_t> requests;
    for (std::size_t i = 0; i < wanted; ++i)
        requests.push_back(rig.ask(0, wire::GetRequest{"large"}));
    return requests;
}

std::size_t answered(const TestCluster& rig, const std::vector<std::size_t>& requests) {
    return static_cast<std::size_t>(std::ranges::count_if(
        requests, [&](const std::size_t request) { return rig.answer(request) != nullptr; }));
}

TEST(reads_of_large_values, of_one_client_take_turns_and_do_not_hold_up_another_client) {
    TestCluster rig;
    (void)rig.put(0, "small", "v");
    const auto requests = ask_for_many(rig);
    std::size_t before = 0;
    bool is_asked = false;
    rig.filter = [&](std::size_t, std::size_t, const wire::PeerMessage& message) {
        if (const auto* read = std::get_if<wire::ReadRequest>(&message)) {
            is_asked = is_asked || read->key == "small";
            before += is_asked ? 0 : 1;
        }
        return true;
    };
    const std::size_t other = rig.ask(0, wire::GetRequest{"small"}, 2);
    rig.settle();
    EXPECT_NE(rig.answer(other), nullptr);
    EXPECT_LE(before, 2 * together) << "two other owners are asked for each value";
    EXPECT_LE(answered(rig, requests), together);
    rig.pass(std::chrono::seconds(1));
    EXPECT_EQ(answered(rig, requests), wanted);
}

TEST(reads_of_large_values, of_several_clients_take_turns) {
    TestCluster rig;
    const auto first = ask_for_many(rig);
    std::vector<std::size_t> second;
    for (std::size_t i = 0; i < together; ++i)
        second.push_back(rig.ask(0, wire::GetRequest{"large"}, 2));
    for (int step = 0; step < 1000 && answered(rig, second) < together; ++step)
        rig.pass(std::chrono::milliseconds(10));
    EXPECT_EQ(answered(rig, second), together);
    EXPECT_LT(answered(rig, first), wanted) << "who came first had more to ask for";
}

TEST(reads_of_large_values, of_very_many_clients_wait_before_memory_runs_out) {
    TestCluster rig;
    (void)rig.put(0, "large", Bytes(value_bytes, 'v'));
    std::vector<std::size_t> requests;
    for (ClientHandle client = 1; client <= 100; ++client)
        requests.push_back(rig.ask(0, wire::GetRequest{"large"}, client));
    rig.settle();
    EXPECT_LE(answered(rig, requests), ReadTurns::most_at_first / value_bytes);
    rig.pass(std::chrono::seconds(1));
    EXPECT_EQ(answered(rig, requests), requests.size());
}

TEST(reads_of_large_values, of_a_client_that_has_disconnected_are_dropped) {
    TestCluster rig;
    const auto requests = ask_for_many(rig);
    rig.node(0).on_gone(1);
    rig.pass(std::chrono::seconds(1));
    EXPECT_EQ(answered(rig, requests), together);
    EXPECT_EQ(rig.node(0).in_progress(), 0u);
}

TEST(reads_of_large_values, and_small_ones_of_a_slow_client_wait_until_it_has_fetched_its_replies) {
    TestCluster rig;
    (void)rig.put(0, "small", "v");
    const auto requests = ask_for_many(rig);
    rig.node(0).on_slow(1, true);
    const std::size_t small = rig.ask(0, wire::GetRequest{"small"});
    rig.pass(std::chrono::seconds(1));
    EXPECT_EQ(answered(rig, requests), together) << "those that had begun";
    EXPECT_EQ(rig.answer(small), nullptr);
    const std::size_t other = rig.ask(0, wire::GetRequest{"small"}, 2);
    rig.settle();
    EXPECT_NE(rig.answer(other), nullptr);
    rig.node(0).on_slow(1, false);
    rig.pass(std::chrono::milliseconds(500));
    EXPECT_EQ(answered(rig, requests), wanted);
    EXPECT_NE(rig.answer(small), nullptr);
}

TEST(reads_of_a_slow_client, leave_room_for_the_requests_of_others) {
    TestCluster rig;
    (void)rig.put(0, "small", "v");
    rig.node(0).on_slow(1, true);
    rig.node(0).on_slow(3, true);
    std::size_t last = 0;
    for (std::size_t i = 0; i < NodeOptions{}.max_requests; ++i)
        last = rig.ask(0, wire::GetRequest{"small"});
    const std::size_t other = rig.ask(0, wire::GetRequest{"small"}, 2);
    const std::size_t waits = rig.ask(0, wire::GetRequest{"small"}, 3);
    rig.settle();
    ASSERT_NE(rig.answer(other), nullptr);
    EXPECT_TRUE(std::holds_alternative<wire::GetReply>(*rig.answer(other)));
    EXPECT_EQ(rig.answer(waits), nullptr);
    ASSERT_NE(rig.answer(last), nullptr);
    EXPECT_EQ(std::get<wire::ErrorReply>(*rig.answer(last)).name, "busy");
}

TEST(reads_of_large_values, that_never_had_their_turn_are_answered_at_their_deadline) {
    TestCluster rig;
    const auto requests = ask_for_many(rig);
    rig.isolate(0);
    rig.pass(std::chrono::minutes(1));
    ASSERT_EQ(answered(rig, requests), wanted);
    EXPECT_EQ(std::get<wire::ErrorReply>(*rig.answer(requests.back())).name, "busy");
    rig.heal();
    rig.pass(std::chrono::minutes(1));
    EXPECT_EQ(rig.get(0, "large").size(), value_bytes) << "nothing is held any more";
}

}  // namespace
}  // namespace dynamo
