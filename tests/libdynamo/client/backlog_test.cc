// What becomes of the requests beyond a client's window when the cluster is overloaded.
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "dynamo/client.h"
#include "fake_daemon.h"
#include "libdynamo/base/overload.h"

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

}  // namespace
}  // namespace dynamo
