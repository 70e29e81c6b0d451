#include "daemon/node/admission/fair_queue.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

namespace dynamo::test {
namespace {

using namespace std::chrono_literals;
using Verdict = FairQueue::Verdict;

class WaitingClients {
  public:
    FairQueue queue{1'000'000};
    Instant now{1000s};

    Verdict offer(ClientHandle client, std::size_t cost = 1000) {
        WaitingRequest request{{client, 1, {}},
                               wire::GetRequest{},
                               {},
                               cost,
                               2s,
                               now,
                               FairQueue::last_chance(now, 2s)};
        const Verdict verdict = queue.judge(request);
        if (verdict == Verdict::waits) queue.add(std::move(request));
        return verdict;
    }
    /// Returns the clients of the next requests, of which one begins every 10 ms.
    std::string serve(int count) {
        std::string clients;
        for (; count > 0; --count, now += 10ms)
            if (const auto next = queue.take(now, [](const WaitingRequest&) { return true; }))
                clients += std::to_string(next->origin.client);
        return clients;
    }
};

TEST(fair_queue, gives_each_client_the_same_cost) {
    WaitingClients clients;
    for (int i = 0; i < 2; ++i) (void)clients.offer(1, 3500);
    for (int i = 0; i < 6; ++i) (void)clients.offer(2, 1000);
    EXPECT_EQ(clients.serve(8), "22212221");
    EXPECT_TRUE(clients.queue.empty());
}

TEST(fair_queue, passes_over_a_client_whose_owners_have_no_room) {
    WaitingClients clients;
    (void)clients.offer(1);
    (void)clients.offer(2);
    const auto next = clients.queue.take(
        clients.now, [](const WaitingRequest& request) { return request.origin.client == 2; });
    EXPECT_EQ(next ? next->origin.client : 0, 2U);
    EXPECT_EQ(clients.queue.size(), 1U);
}

TEST(fair_queue, serves_a_burst_that_can_be_done_in_time) {
    WaitingClients clients;
    for (int i = 0; i < 140; ++i) ASSERT_EQ(clients.offer(1), Verdict::waits);
    for (int i = 0; i < 140; ++i) {
        ASSERT_TRUE(clients.queue.take_expired(clients.now).empty()) << i;
        ASSERT_EQ(clients.serve(1), "1");
    }
}

TEST(fair_queue, refuses_the_client_that_sends_too_much_and_no_other) {
    WaitingClients clients;
    for (int i = 0; i < 200; ++i) (void)clients.offer(1);
    (void)clients.serve(20);
    EXPECT_EQ(clients.offer(1), Verdict::overloaded);
    EXPECT_EQ(clients.offer(2), Verdict::waits);
    // What has waited long by now would only make the later requests late.
    clients.now += 200ms;
    EXPECT_EQ(clients.queue.take_expired(clients.now).size(), 180U);
    EXPECT_EQ(clients.serve(2), "2");
    EXPECT_EQ(clients.offer(1), Verdict::waits);
}

TEST(fair_queue, refuses_nothing_early_during_a_stall) {
    WaitingClients clients;
    for (int i = 0; i < 140; ++i, clients.now += 10ms) ASSERT_EQ(clients.offer(1), Verdict::waits);
    EXPECT_TRUE(clients.queue.take_expired(clients.now).empty());
    EXPECT_EQ(clients.queue.take_expired(clients.now + 100ms).size(), 1U);
}

TEST(fair_queue, keeps_room_for_small_clients_at_its_bound) {
    WaitingClients clients;
    for (int i = 0; i < 10; ++i) ASSERT_EQ(clients.offer(1, 100'000), Verdict::waits);
    EXPECT_EQ(clients.offer(1, 100'000), Verdict::overloaded);
    EXPECT_EQ(clients.offer(2), Verdict::waits);
    clients.queue.drop(1);
    EXPECT_EQ(clients.queue.size(), 1U);
}

}  // namespace
}  // namespace dynamo::test
