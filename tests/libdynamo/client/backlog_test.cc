// What becomes of the requests beyond a client's window when the cluster is overloaded.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "dynamo/client.h"
#include "fake_daemon.h"
#include "libdynamo/base/overload.h"
#include "libdynamo/bulk/waiting.h"
#include "libdynamo/client/parts.h"

namespace dynamo {
namespace {

wire::ClientReply overload_reply() {
    return wire::to_reply(overloaded("the disk of n1 is the limit"));
}

Client client_with_window(const FakeDaemon& daemon, unsigned window,
                          std::chrono::milliseconds timeout) {
    return *Client::open({.seeds = {daemon.address()},
                          .timeout = timeout,
                          .routing = Routing::any,
                          .window = window});
}

TEST(backlog, lets_a_burst_succeed_although_its_refusals_exceed_the_retry_budget) {
    // Of each message it serves the first 50 requests.
    FakeDaemon daemon(FakeDaemon::Answer([](const std::vector<wire::Request>& requests) {
        std::vector<wire::Reply> replies;
        replies.reserve(requests.size());
        for (const wire::Request& request : requests)
            replies.push_back(
                {request.id, 0, replies.size() < 50 ? wire::GetReply{} : overload_reply()});
        return replies;
    }));
    Client client = client_with_window(daemon, 2000, std::chrono::seconds(20));
    std::size_t successes = 0;
    for (const auto& got : client.get_all(std::vector<std::string>(10'000, "k")))
        successes += got ? 1 : 0;
    EXPECT_EQ(successes, 10'000U);
    EXPECT_GT(daemon.requests(), 10'000U);
}

TEST(backlog, ends_a_burst_of_which_nothing_succeeds) {
    FakeDaemon daemon(one_by_one([](const wire::Request&) { return overload_reply(); }));
    Client client = client_with_window(daemon, 4, std::chrono::milliseconds(400));
    for (const auto& got : client.get_all(std::vector<std::string>(12, "k")))
        EXPECT_FALSE(got.has_value());
}

TEST(backlog, refuses_requests_with_a_timeout_early_if_more_keep_arriving) {
    constexpr std::chrono::seconds timeout(4);
    FakeDaemon daemon(one_by_one([](const wire::Request&) {
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
        return wire::GetReply{};
    }));
    Client client = client_with_window(daemon, 1, timeout);
    std::optional<Error> first_failure;
    while (!first_failure) {
        client.get_async("k", {.timeout = timeout}, [&](const Result<Got>& got) {
            if (!got && !first_failure) first_failure = got.error();
        });
        client.poll(std::chrono::milliseconds(1));
    }
    EXPECT_TRUE(is_overloaded(*first_failure)) << first_failure->message;
    EXPECT_EQ(first_failure->applied, Applied::no);
}

/// Refuses more requests than one call makes attempts.
FakeDaemon::Answer refusing_at_first() {
    return one_by_one([left = std::make_shared<int>(20)](const wire::Request&) {
        return --*left >= 0 ? overload_reply() : wire::GetReply{};
    });
}

TEST(waiting, sends_a_refused_request_again_beyond_its_timeout) {
    FakeDaemon daemon(refusing_at_first());
    Client client = client_with_window(daemon, 8, std::chrono::seconds(1));
    wait_out_overload(client, [] { return false; });
    EXPECT_TRUE(client.get("k").has_value());
}

TEST(waiting, also_repeats_a_request_to_one_node) {
    FakeDaemon daemon(refusing_at_first());
    Client client = client_with_window(daemon, 8, std::chrono::seconds(1));
    wait_out_overload(client, [] { return false; });
    EXPECT_TRUE(ClientAccess::parts(client).ask(wire::GetRequest{"k"}, daemon.address()).result);
}

TEST(waiting, begins_with_one_large_value) {
    FakeDaemon daemon(one_by_one([](const wire::Request&) { return wire::GetReply{}; }));
    Client client = client_with_window(daemon, 8, std::chrono::seconds(20));
    wait_out_overload(client, [] { return false; });
    while (client.has_capacity())
        client.put_async("k", std::string(200'000, 'v'), {}, [](const Result<Stored>&) {});
    auto& parts = ClientAccess::parts(client);
    parts.admit();
    EXPECT_EQ(parts.window.count(), 1U);
    EXPECT_EQ(parts.backlog.size(), 1U);
}

TEST(waiting, does_not_pace_large_values_while_no_daemon_answers) {
    FakeDaemon daemon(FakeDaemon::Answer(
        [](const std::vector<wire::Request>&) { return std::vector<wire::Reply>{}; }));
    Client client = client_with_window(daemon, 8, std::chrono::milliseconds(100));
    wait_out_overload(client, [] { return false; });
    const std::string value(200'000, 'v');
    EXPECT_FALSE(client.put("k", value).has_value());
    for (int i = 0; i < 4; ++i) client.put_async("k", value, {}, [](const Result<Stored>&) {});
    EXPECT_TRUE(client.has_capacity());
}

TEST(waiting, backs_off_and_ends_when_the_program_gives_up) {
    FakeDaemon daemon(one_by_one([](const wire::Request&) { return overload_reply(); }));
    Client client = client_with_window(daemon, 8, std::chrono::seconds(1));
    const auto began = std::chrono::steady_clock::now();
    wait_out_overload(client, [&] { return daemon.requests() >= 36; });
    const auto got = client.get("k");
    ASSERT_FALSE(got.has_value());
    EXPECT_TRUE(is_overloaded(got.error())) << got.error().message;
    EXPECT_GE(daemon.requests(), 36U);
    EXPECT_GT(std::chrono::steady_clock::now() - began, std::chrono::seconds(1));
}

}  // namespace
}  // namespace dynamo
