// How the callers of a SharedClient take turns with its thread.
#include "dynamo/shared_client.h"

#include <gtest/gtest.h>

#include <future>
#include <latch>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "fake_daemon.h"
#include "libdynamo/client/parts.h"

namespace dynamo {
namespace {

/// Returns whether this thread has borrowed the client for a get: only then it runs the callback.
bool borrows_for_a_get(SharedClient& client) {
    const auto ran_in = std::make_shared<std::promise<std::thread::id>>();
    auto thread = ran_in->get_future();
    ClientAccess::run_here(client, [&] {
        client.get_async("k", {}, [ran_in](const Result<Got>&) {
            ran_in->set_value(std::this_thread::get_id());
        });
    });
    return thread.get() == std::this_thread::get_id();
}

TEST(shared_client, lets_a_borrower_submit_although_another_thread_has_filled_the_inbox) {
    const FakeDaemon daemon(FakeDaemon::Answer([](const std::vector<wire::Request>& requests) {
        std::vector<wire::Reply> replies;
        replies.reserve(requests.size());
        for (const wire::Request& request : requests)
            replies.push_back({request.id, 0, wire::GetReply{}});
        return replies;
    }));
    std::latch ended(2);
    SharedClient client =
        *SharedClient::open({.seeds = {daemon.address()}, .routing = Routing::any});
    while (!borrows_for_a_get(client)) std::this_thread::yield();

    ClientAccess::run_here(client, [&] {
        std::thread([&] {
            client.put_async("large", std::string(5U << 20U, 'x'), {},
                             [&](const Result<Stored>&) { ended.count_down(); });
        }).join();
        client.get_async("k", {}, [&](const Result<Got>& got) {
            EXPECT_TRUE(got);
            ended.count_down();
        });
    });
    ended.wait();
}

}  // namespace
}  // namespace dynamo
