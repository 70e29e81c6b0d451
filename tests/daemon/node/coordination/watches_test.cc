#include "daemon/node/watches/watches.h"

#include <gtest/gtest.h>

#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using test::TestCluster;
using wire::WatchReply;
using wire::WatchRequest;

WatchReply watch(TestCluster& rig, std::size_t node, const WatchRequest& request) {
    return std::get<WatchReply>(rig.call(node, request));
}

/// What follows `before`, without waiting.
WatchRequest after(const WatchReply& before) { return {before.feed, before.last, {}, {}, 0}; }

std::vector<Bytes> keys_of(const WatchReply& reply) {
    std::vector<Bytes> keys;
    for (const wire::ChangedKey& changed : reply.changes) keys.push_back(changed.key);
    return keys;
}

using Keys = std::vector<Bytes>;

TEST(watches, every_node_that_stores_a_put_tells_of_it) {
    TestCluster rig({.nodes = 5});
    std::vector<WatchReply> begins;
    for (std::size_t node = 0; node < 5; ++node) begins.push_back(watch(rig, node, {}));
    (void)rig.put(0, "k", "v");
    rig.settle();
    const auto owners = rig.owners("k");
    for (std::size_t node = 0; node < 5; ++node) {
        const bool is_owner = std::ranges::find(owners, node) != owners.end();
        EXPECT_EQ(keys_of(watch(rig, node, after(begins[node]))), is_owner ? Keys{"k"} : Keys{});
    }
}

TEST(watches, tell_of_an_expiry_also_if_the_write_came_before_the_watch) {
    TestCluster rig;
    const auto put = [&](const Bytes& key, std::uint64_t ttl_ms) {
        (void)rig.call(0, wire::TimedPutRequest{{.key = key, .value = "v"}, ttl_ms});
    };
    put("over", 1);
    put("before", 5000);
    put("renewed", 5000);
    rig.pass(milliseconds(100));
    WatchReply last = watch(rig, 1, {});
    put("later", 8000);
    put("renewed", 20'000);
    const auto news_after = [&](int seconds) {
        rig.pass(std::chrono::seconds(seconds));
        return keys_of(last = watch(rig, 1, after(last)));
    };
    EXPECT_EQ(news_after(1), (Keys{"later", "renewed"}));
    EXPECT_EQ(news_after(5), Keys{"before"});
    EXPECT_EQ(news_after(5), Keys{"later"});
    EXPECT_EQ(news_after(5), Keys{});
    EXPECT_EQ(news_after(5), Keys{"renewed"});
}

TEST(watches, of_a_client_that_has_gone_leave_their_places_to_others) {
    TestCluster rig;
    WatchRequest waiting = after(watch(rig, 0, {}));
    waiting.wait_ms = 60'000;
    std::size_t last = 0;
    for (int i = 0; i < 2000; ++i) last = rig.ask(0, waiting, 2);
    rig.settle();
    ASSERT_NE(rig.answer(last), nullptr) << "all places are taken";
    rig.node(0).on_gone(2);
    const std::size_t next = rig.ask(0, waiting, 3);
    (void)rig.put(0, "k", "v");
    rig.pass(milliseconds(100));
    ASSERT_NE(rig.answer(next), nullptr);
    EXPECT_EQ(keys_of(std::get<WatchReply>(*rig.answer(next))), Keys{"k"});
}

TEST(watches, a_fallback_tells_of_the_hint_that_it_keeps_and_the_owner_not_when_it_gets_it) {
    TestCluster rig({.nodes = 4});
    const auto owners = rig.owners("k");
    const std::size_t fallback = rig.stranger("k");
    const WatchReply at_fallback = watch(rig, fallback, {});
    rig.stop(owners[2]);
    rig.pass(std::chrono::seconds(10));
    (void)rig.put(owners[0], "k", "v");
    rig.settle();
    EXPECT_EQ(keys_of(watch(rig, fallback, after(at_fallback))), Keys{"k"});
    rig.restart(owners[2]);
    rig.settle();
    const WatchReply at_owner = watch(rig, owners[2], {});
    rig.pass(std::chrono::seconds(10));
    EXPECT_EQ(rig.stored(owners[2], "k").siblings.size(), 1U);
    EXPECT_EQ(keys_of(watch(rig, owners[2], after(at_owner))), Keys{});
}

TEST(watches, a_key_is_told_of_once_however_often_it_has_changed) {
    TestCluster rig;
    const WatchReply begin = watch(rig, 0, {});
    for (const char* key : {"a", "b", "a", "c", "a"}) (void)rig.put(0, key, "v");
    rig.settle();
    const WatchReply told = watch(rig, 0, after(begin));
    EXPECT_EQ(keys_of(told), (Keys{"b", "c", "a"}));
    EXPECT_EQ(keys_of(watch(rig, 0, after(told))), Keys{});
}

TEST(watches, only_what_is_asked_for_is_told) {
    TestCluster rig;
    const WatchReply begin = watch(rig, 0, {});
    for (const char* key : {"cart:1", "cart:2", "user:1"}) (void)rig.put(0, key, "v");
    rig.settle();
    WatchRequest request = after(begin);
    request.prefix = "cart:";
    EXPECT_EQ(keys_of(watch(rig, 0, request)), (Keys{"cart:1", "cart:2"}));
    request = after(begin);
    request.keys = {"user:1", "cart:1", "user:2"};
    EXPECT_EQ(keys_of(watch(rig, 0, request)), (Keys{"cart:1", "user:1"}));
}

TEST(watches, a_request_waits_for_the_next_change_or_for_its_time) {
    TestCluster rig;
    WatchRequest request = after(watch(rig, 0, {}));
    request.wait_ms = 1000;
    const std::size_t first = rig.ask(0, request);
    rig.pass(milliseconds(500));
    EXPECT_EQ(rig.answer(first), nullptr);
    (void)rig.put(0, "k", "v");
    rig.pass(milliseconds(50));
    ASSERT_NE(rig.answer(first), nullptr);
    const auto told = std::get<WatchReply>(*rig.answer(first));
    EXPECT_EQ(keys_of(told), Keys{"k"});

    request.after = told.last;
    const std::size_t second = rig.ask(0, request);
    rig.pass(milliseconds(1100));
    ASSERT_NE(rig.answer(second), nullptr);
    EXPECT_EQ(keys_of(std::get<WatchReply>(*rig.answer(second))), Keys{});
}

TEST(watches, a_request_waits_no_longer_when_the_ring_changes) {
    TestCluster rig;
    WatchRequest request = after(watch(rig, 0, {}));
    request.wait_ms = 60'000;
    const std::size_t waiting = rig.ask(0, request);
    rig.pass(milliseconds(500));
    EXPECT_EQ(rig.answer(waiting), nullptr);
    rig.leave(2);
    rig.pass(milliseconds(500));
    EXPECT_NE(rig.answer(waiting), nullptr);
}

TEST(watches, a_restart_loses_the_changes_and_says_so) {
    TestCluster rig;
    const WatchReply begin = watch(rig, 0, {});
    EXPECT_FALSE(begin.lost);
    rig.restart(0);
    rig.pass(std::chrono::seconds(5));
    const WatchReply restarted = watch(rig, 0, after(begin));
    EXPECT_TRUE(restarted.lost);
    EXPECT_FALSE(watch(rig, 0, after(restarted)).lost);
}

TEST(watches, an_hour_without_requests_ends_the_feed) {
    ChangeFeed feed;
    const Instant now{};
    feed.asked(now, 7);
    feed.note("a", now + hours(1) - milliseconds(1));
    EXPECT_EQ(keys_of(feed.page({7, 0, {}, {}, 0}, 0)), Keys{"a"});
    feed.note("b", now + hours(1));
    feed.asked(now + hours(1), 8);
    EXPECT_TRUE(feed.page({7, 1, {}, {}, 0}, 0).lost);
    EXPECT_EQ(keys_of(feed.page({8, 0, {}, {}, 0}, 0)), Keys{});
}

TEST(watches, a_long_list_of_changes_comes_in_pages) {
    ChangeFeed feed;
    const Instant now{};
    feed.asked(now, 7);
    for (int i = 0; i < 2500; ++i) feed.note("key" + std::to_string(i), now);
    WatchRequest request{7, 0, {}, {}, 0};
    std::size_t told = 0;
    for (int pages = 0; pages < 3; ++pages) {
        const WatchReply page = feed.page(request, 0);
        told += page.changes.size();
        request.after = page.last;
    }
    EXPECT_EQ(told, 2500U);
}

TEST(watches, the_oldest_changes_are_dropped_when_the_feed_is_full) {
    ChangeFeed feed;
    const Instant now{};
    feed.asked(now, 7);
    const Bytes padding(1000, '.');
    for (int i = 0; i < 20'000; ++i) feed.note(std::to_string(i) + padding, now);
    EXPECT_TRUE(feed.page({7, 1, {}, {}, 0}, 0).lost);
    const WatchReply kept = feed.page({7, feed.last() - 10'000, {}, {}, 0}, 0);
    EXPECT_FALSE(kept.lost);
    EXPECT_EQ(kept.changes.size(), 1000U);
}

TEST(watches, without_watchers_nothing_is_kept) {
    ChangeFeed feed;
    feed.note("k", Instant{});
    EXPECT_EQ(feed.last(), 0U);
}

}  // namespace
}  // namespace dynamo
