// What a session store needs of C++ and C. In the cluster of $DYN_SEEDS, seat: is consistent and
// session: is last-write-wins.
#include <dynamo.h>
#include <dynamo/client.h>
#include <dynamo/shared_client.h>
#include <gtest/gtest.h>

#include <array>
#include <filesystem>
#include <thread>

namespace dynamo {
namespace {

using std::chrono::hours;
using Future = std::unique_ptr<dynamo_future, decltype([](auto* one) { dynamo_free(one); })>;

class Sessions : public testing::Test {
  public:
    void SetUp() override { dynamo_free(dynamo_open(nullptr, nullptr, nullptr, &c_client)); }
    void TearDown() override { dynamo_close(c_client); }

    Client client = Client::open(options_from_environment().value()).value();
    dynamo_client* c_client = nullptr;
};

TEST_F(Sessions, require_names_the_missing_rule) {
    EXPECT_TRUE(client.require("session:web:", {.last_write_wins = true}));
    EXPECT_TRUE(client.require("seat:", {.consistent = true}));
    EXPECT_FALSE(client.require("sess", {.last_write_wins = true}));
    const dynamo_options options{.flags = DYNAMO_CONSISTENT};
    const Future refused(dynamo_require(c_client, "name:", 5, &options));
    EXPECT_TRUE(std::string_view(dynamo_message(refused.get())).contains("name: --consistent"));
}

TEST_F(Sessions, touch_lengthens_shortens_and_removes_a_ttl) {
    for (const std::string key : {"touched", "session:touched", "seat:touched"}) {
        EXPECT_FALSE(client.touch(key, hours(1)).value());
        ASSERT_TRUE(client.put(key, "v", {.ttl = hours(2)}));
        for (const hours ttl : {hours(9), hours(1), hours(0), hours(3)}) {
            EXPECT_TRUE(client.touch(key, ttl).value());
            EXPECT_EQ(std::chrono::round<hours>(time_left(client.get(key).value().values())), ttl);
        }
    }
    ASSERT_TRUE(client.add("touched counter"));
    EXPECT_EQ(client.touch("touched counter", hours(1)).error().code, Code::refused);
}

TEST_F(Sessions, touch_undoes_no_concurrent_write_or_delete) {
    for (const std::string key : {"raced", "session:raced", "seat:raced"}) {
        const auto start_touches = [&] {
            for (int n = 0; n < 3; ++n) client.touch_async(key, hours(9), {}, [](const auto&) {});
        };
        for (int round = 0; round < 50; ++round) {
            for (const std::string value : {"old", "new", ""}) {
                start_touches();
                ASSERT_TRUE(value.empty() ? client.del(key) : client.put(key, value));
                client.run();
                ASSERT_EQ(client.value(key).value().value_or(""), value) << key;
            }
        }
    }
}

TEST_F(Sessions, many_keys_succeed_or_fail_each_by_itself) {
    const auto stored = client.put_all({{"m1", "1"}, {"", "2"}, {"m3", "3"}}, {.ttl = hours(1)});
    EXPECT_TRUE(stored.at(0) && !stored.at(1) && stored.at(2));
    EXPECT_TRUE(client.del_all({"m3"}).at(0).value().existed);
    const std::array<dynamo_bytes, 2> keys = {{{"m1", 2}, {"m3", 2}}};
    std::array<dynamo_future*, 2> futures{};
    dynamo_get_many(c_client, keys.data(), keys.size(), nullptr, futures.data());
    EXPECT_GT(dynamo_ttl_ms(futures[0], 0), 0);
    EXPECT_EQ(dynamo_timestamp_ms(futures[0], 0), client.get("m1").value().versions.at(0).wall_ms);
    EXPECT_EQ(dynamo_count(futures[1]), 0U);
    for (dynamo_future* future : futures) dynamo_free(future);
}

TEST_F(Sessions, an_unknown_flag_is_refused) {
    const dynamo_options options{.flags = 1U << 20};
    EXPECT_EQ(dynamo_code(Future(dynamo_put(c_client, "flag", 4, "v", 1, &options)).get()),
              DYNAMO_BAD_REQUEST);
    EXPECT_EQ(client.value("flag").value(), std::nullopt);
}

TEST_F(Sessions, ten_thousand_calls_at_once_need_few_threads_and_descriptors) {
    const auto count = [](const char* path) {
        return std::distance(std::filesystem::directory_iterator(path), {});
    };
    std::jthread census([&](const std::stop_token& stop) {
        std::ptrdiff_t threads = 0;
        std::ptrdiff_t descriptors = 0;
        for (; !stop.stop_requested(); std::this_thread::sleep_for(std::chrono::milliseconds(20))) {
            threads = std::max(threads, count("/proc/self/task"));
            descriptors = std::max(descriptors, count("/proc/self/fd"));
        }
        std::printf("at most %td threads and %td descriptors\n", threads, descriptors);
        EXPECT_LT(threads, 50);
        EXPECT_LT(descriptors, 200);
    });
    const auto succeed = [](const std::vector<Future>& futures) {
        for (const Future& future : futures)
            ASSERT_EQ(dynamo_code(future.get()), DYNAMO_OK) << dynamo_message(future.get());
    };
    const auto make = [](void*, const dynamo_bytes*, size_t, dynamo_bytes* result) {
        *result = {"v", 1};
        return 0;
    };
    const dynamo_options long_lived{.ttl_ms = 3'600'000};
    std::vector<Future> locks;
    std::vector<Future> others;
    std::vector<Future> changes;
    std::vector<std::pair<std::string, dynamo_cursor*>> watches(3334);
    for (auto& [key, cursor] : watches) {
        key = "crowd:" + std::to_string(locks.size()) + ".";
        locks.emplace_back(dynamo_lock(c_client, key.data(), key.size(), &long_lived));
        others.emplace_back(dynamo_watch(c_client, key.data(), key.size(), nullptr, &cursor));
    }
    succeed(others);
    for (const auto& [key, cursor] : watches) {
        changes.emplace_back(dynamo_next(cursor));
        others.emplace_back(
            dynamo_update(c_client, key.data(), key.size(), make, nullptr, nullptr));
    }
    succeed(locks);
    succeed(others);
    for (std::size_t at = 0; at < watches.size(); ++at) {
        EXPECT_EQ(dynamo_key(changes[at].get()).data, watches[at].first);
        dynamo_cursor_close(watches[at].second);
        others.emplace_back(dynamo_unlock(locks[at].get()));
    }
    succeed(others);
}

}  // namespace
}  // namespace dynamo
