// The C++ and C interfaces against the cluster in $DYN_SEEDS, whose prefix seat: is consistent.
#include <dynamo.h>
#include <dynamo/client.h>
#include <dynamo/lock.h>
#include <dynamo/shared_client.h>
#include <dynamo/watch.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include <atomic>
#include <filesystem>
#include <future>
#include <map>
#include <thread>

#include "libdynamo/os/descriptor.h"

namespace dynamo {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;

ClientOptions cluster() { return options_from_environment().value(); }

/// Takes connections, and never says a word.
class Silent {
  public:
    Silent() {
        sockaddr_in address{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
        auto* const name = reinterpret_cast<sockaddr*>(&address);
        socklen_t size = sizeof address;
        EXPECT_EQ(::bind(socket_.get(), name, size) | ::listen(socket_.get(), 99) |
                      ::getsockname(socket_.get(), name, &size),
                  0);
        options.seeds = {"127.0.0.1:" + std::to_string(ntohs(address.sin_port))};
    }
    ClientOptions options{.timeout = hours(1)};

  private:
    Descriptor socket_{::socket(AF_INET, SOCK_STREAM, 0)};
};

void in_threads(int count, const std::function<void(int)>& work) {
    std::vector<std::jthread> threads;
    for (int number = 0; number < count; ++number) threads.emplace_back(work, number);
}

Result<std::string> plus_one(const std::optional<std::string>& old) {
    return std::to_string(std::stoi(old.value_or("0")) + 1);
}

long peak_kib() {
    rusage usage{};
    ::getrusage(RUSAGE_SELF, &usage);
    return usage.ru_maxrss;
}

TEST(burst, succeeds_in_bounded_memory) {
    const char* const given = std::getenv("DYN_BURST");
    const int count = given ? std::stoi(given) : 100'000;
    auto client = Client::open(cluster()).value();
    auto shared = SharedClient::open(cluster()).value();
    const long before = peak_kib();
    std::atomic<int> stored = 0;
    const auto done = [&](const Result<Stored>& result) { stored += result ? 1 : 0; };
    for (int n = 0; n < count; ++n) {
        client.put_async("burst:" + std::to_string(n), std::string(100, 'v'), {}, done);
        ASSERT_LT(client.in_flight(), 32'000U);
    }
    client.run();
    EXPECT_EQ(stored, count);
    std::atomic<int> ended = 0;
    for (int n = 0; n < count / 2; ++n) {
        shared.get_async("burst:" + std::to_string(n), {}, [&](const Result<Got>& got) {
            stored -= got && got->values().size() == 1 ? 1 : 0;
            ++ended;
        });
        ASSERT_LT(n - ended, 52'000);
    }
    while (ended < count / 2) std::this_thread::sleep_for(milliseconds(5));
    EXPECT_EQ(stored, count - count / 2);
    std::printf("memory grew by %ld MiB\n", (peak_kib() - before) / 1024);
}

TEST(queue, fails_what_was_never_sent_as_not_applied) {
    Silent silent;
    silent.options.timeout = milliseconds(100);
    silent.options.window = 1;
    auto client = Client::open(silent.options).value();
    int refused = 0;
    // One timeout after the other would take an hour.
    for (int n = 0; n < 40'000; ++n)
        client.put_async("k", "v", {}, [&](const Result<Stored>& result) {
            refused += !result && result.error().applied == Applied::no ? 1 : 0;
        });
    client.run();
    EXPECT_EQ(refused, 40'000);
}

TEST(queue, sends_no_request_whose_own_timeout_is_over) {
    auto client = Client::open(cluster()).value();
    ASSERT_TRUE(client.get("late"));
    Result<Stored> result;
    client.put_async("late", "v", {.timeout = milliseconds(1)},
                     [&](auto stored) { result = stored; });
    std::this_thread::sleep_for(milliseconds(2));
    client.run();
    ASSERT_FALSE(result);
    EXPECT_EQ(result.error().code, Code::timed_out);
    EXPECT_EQ(result.error().applied, Applied::no);
    EXPECT_EQ(client.value("late").value(), std::nullopt);
}

TEST(cancel, ends_one_request_and_says_whether_it_was_sent) {
    Silent silent;
    silent.options.window = 1;
    auto client = Client::open(silent.options).value();
    std::map<int, Error> errors;
    for (int n = 1; n <= 3; ++n)
        client.put_async("k", "v", {}, [&, n](const auto& result) { errors[n] = result.error(); });
    client.process();
    client.cancel(client.last_request());
    client.cancel(1);
    client.process();
    EXPECT_EQ(client.in_flight(), 1U);
    for (const int n : {1, 3})
        EXPECT_EQ(std::pair(errors.at(n).code, errors.at(n).applied),
                  std::pair(Code::cancelled, Applied::no));
    EXPECT_EQ(client.get("k", {.timeout = milliseconds(20)}).error().code, Code::timed_out);

    auto real = Client::open(cluster()).value();
    ASSERT_TRUE(real.put("k", "v"));
    real.put_async("k", "v", {}, [&](const auto& result) {
        errors[4] = result ? Error{.applied = Applied::maybe} : result.error();
    });
    real.process();
    real.cancel(real.last_request());
    real.run();
    EXPECT_EQ(errors.at(4).applied, Applied::maybe);
}

TEST(event_loop, is_woken_for_answers_and_for_timeouts) {
    Silent silent;
    silent.options.timeout = milliseconds(50);
    // With several seeds it wakes every 2 ms until one of them is connected.
    ClientOptions one_seed = cluster();
    one_seed.seeds.resize(1);
    for (const ClientOptions& options : {one_seed, silent.options}) {
        auto client = Client::open(options).value();
        pollfd item{client.fd().value(), POLLIN, 0};
        for (int round = 0; round < 3; ++round) {
            std::optional<bool> succeeded;
            client.put_async("loop", "v", {},
                             [&](const auto& result) { succeeded = result.has_value(); });
            for (int wakes = 0; !succeeded; ++wakes) {
                ASSERT_LT(wakes, 200) << "it spins";
                ASSERT_EQ(::poll(&item, 1, 60'000), 1);
                client.process();
            }
            EXPECT_EQ(*succeeded, options.seeds != silent.options.seeds);
        }
    }
}

TEST(misuse, by_two_threads_ends_with_a_message) {
    GTEST_FLAG_SET(death_test_style, "threadsafe");
    const auto misuse = [] {
        const Silent silent;
        auto client = Client::open(silent.options).value();
        in_threads(2, [&](int) { static_cast<void>(client.get("k")); });
    };
    EXPECT_DEATH(misuse(), "use dynamo::SharedClient");
}

TEST(shared, serves_200_threads_over_few_sockets) {
    const auto descriptors = [] {
        return std::distance(std::filesystem::directory_iterator("/proc/self/fd"), {});
    };
    const auto before = descriptors();
    auto client = SharedClient::open(cluster()).value();
    in_threads(200, [&](int number) {
        const std::string key = "thread:" + std::to_string(number);
        for (int n = 0; n < 10; ++n) {
            ASSERT_TRUE(client.put(key, std::to_string(n)));
            ASSERT_EQ(client.value(key).value(), std::to_string(n));
            ASSERT_TRUE(client.add("total"));
            client.cancel(client.get_async(key, {}, [](const auto&) {}));
        }
        ASSERT_TRUE(client.compare_and_set("seat:" + key, "v", {}));
    });
    EXPECT_EQ(client.value("total").value(), "2000");
    EXPECT_LT(descriptors() - before, 40);
}

TEST(shared, cancels_at_its_end_and_refuses_to_block_itself) {
    const Silent silent;
    std::vector<Code> codes;
    {
        auto client = SharedClient::open(silent.options).value();
        std::promise<void> called;
        client.cancel(client.get_async("k", {}, [&](const auto& got) {
            codes = {got.error().code, client.get("k").error().code};
            called.set_value();
        }));
        called.get_future().wait();
        client.get_async("k", {}, [&](const auto& got) { codes.push_back(got.error().code); });
    }
    EXPECT_EQ(codes, (std::vector{Code::cancelled, Code::bad_request, Code::cancelled}));
}

TEST(shared, runs_no_callback_in_the_thread_of_a_blocking_call) {
    auto client = SharedClient::open(cluster()).value();
    std::atomic<bool> ends = false;
    const std::jthread blocking([&] {
        while (!ends) EXPECT_TRUE(client.put("borrowed", "v", {.overwrite = true}));
    });
    for (int n = 0; n < 300; ++n) {
        std::promise<std::thread::id> called;
        client.get_async("k", {},
                         [&](const auto&) { called.set_value(std::this_thread::get_id()); });
        EXPECT_NE(called.get_future().get(), blocking.get_id());
        // Now and then the other thread finds the client idle.
        EXPECT_TRUE(n % 2 == 0 || client.put("own", "v"));
    }
    ends = true;
}

TEST(shared, goes_on_with_a_blocking_call_that_takes_long) {
    const Silent silent;
    auto client = SharedClient::open(silent.options).value();
    for (int n = 0; n < 3; ++n) EXPECT_FALSE(client.get("k", {.timeout = milliseconds(120)}));
}

TEST(fork, leaves_the_queue_to_the_parent) {
    auto client = Client::open(cluster()).value();
    auto shared = SharedClient::open(cluster()).value();
    ASSERT_TRUE(shared.put("forked", "parent"));
    for (int n = 0; n < 10; ++n) client.add_async("forks", 1, {}, [](const auto&) {});
    const pid_t child = ::fork();
    client.run();
    if (child == 0) ::_exit(shared.put("forked", "child") ? 0 : 1);
    int status = -1;
    ::waitpid(child, &status, 0);
    EXPECT_EQ(status, 0);
    EXPECT_EQ(shared.value("forked").value(), "child");
    EXPECT_EQ(shared.value("forks").value(), "10");
}

TEST(update, loses_nothing_on_any_kind_of_key_and_keeps_the_ttl) {
    auto client = SharedClient::open(cluster()).value();
    for (const std::string key : {"updated", "seat:updated"}) {
        ASSERT_TRUE(client.put(key, "0", {.ttl = hours(1)}));
        in_threads(8, [&](int) {
            for (int n = 0; n < 5; ++n)
                ASSERT_TRUE(client.update(key, plus_one, {.patience = hours(1)}));
        });
        EXPECT_EQ(client.value(key).value(), "40");
        EXPECT_GT(time_left(client.get(key).value().values()), std::chrono::minutes(30));
    }
}

TEST(update, merges_siblings_which_value_refuses) {
    auto client = Client::open(cluster()).value();
    for (const char* value : {"1", "2"})
        ASSERT_TRUE(client.put("siblings", value, {.mode = PutMode::blind}));
    EXPECT_EQ(client.value("siblings").error().code, Code::conflict);
    EXPECT_EQ(client.update("siblings", plus_one, {.retries = 0}).error().code, Code::conflict);
    EXPECT_EQ(
        client
            .update("siblings", plus_one,
                    {.resolve = [](const Values& all) { return std::to_string(all.size() * 10); }})
            .value()
            .value,
        "21");
    EXPECT_EQ(client.value("siblings").value(), "21");
}

TEST(compare_and_set, refuses_ordinary_keys_and_old_contexts) {
    auto client = Client::open(cluster()).value();
    EXPECT_EQ(client.compare_and_set("ordinary", "v", {}).error().code, Code::refused);
    const auto first = client.compare_and_set("seat:1", "anna", {}).value();
    EXPECT_EQ(client.compare_and_set("seat:1", "bob", {}).error().code, Code::exists);
    EXPECT_TRUE(client.compare_and_set("seat:1", "carl", first.context));
    EXPECT_EQ(client.compare_and_set("seat:1", "dora", first.context).error().code, Code::conflict);
}

TEST(lock, excludes_others_is_renewed_and_notices_its_loss) {
    auto client = Client::open(cluster()).value();
    auto first = Lock::acquire(cluster(), "door", {.ttl = milliseconds(6000)}).value();
    const auto value = client.value(".lock/door").value();
    EXPECT_EQ(Lock::acquire(cluster(), "door", {.wait = milliseconds(0)}).error().code,
              Code::conflict);
    EXPECT_EQ(Lock::acquire(cluster(), "door", {.is_cancelled = [] { return true; }}).error().code,
              Code::cancelled);
    while (client.value(".lock/door").value() == value)
        std::this_thread::sleep_for(milliseconds(50));
    ASSERT_TRUE(client.del(".lock/door"));
    auto second = Lock::acquire(cluster(), "door").value();
    EXPECT_GT(second.token(), first.token());
    EXPECT_EQ(first.release().error().code, Code::conflict);
    EXPECT_FALSE(first.is_held());
    EXPECT_TRUE(second.is_held());
    EXPECT_TRUE(second.release());
    EXPECT_EQ(client.value(".lock/door").value(), std::nullopt);
}

TEST(scan, returns_live_keys_and_ends_with_an_error) {
    auto client = Client::open(cluster()).value();
    for (int n = 0; n < 700; ++n)
        client.put_async("scan:" + std::to_string(n), std::to_string(n), {}, [](const auto&) {});
    client.run();
    ASSERT_TRUE(client.del("scan:0"));
    int sum = 0;
    for (const auto& found : client.scan("scan:"))
        sum += std::stoi(found.value().got.values().at(0)->value);
    EXPECT_EQ(sum, 699 * 700 / 2);
    Silent silent;
    silent.options.timeout = milliseconds(20);
    auto cut_off = Client::open(silent.options).value();
    int errors = 0;
    for (const auto& found : cut_off.scan("")) errors += found ? 100 : 1;
    EXPECT_EQ(errors, 1);
}

TEST(watch, is_interrupted_and_goes_on) {
    auto watch = Watch::open(cluster(), {.prefix = "watched"}).value();
    const std::jthread other([&] { watch.interrupt(); });
    EXPECT_EQ(watch.next(hours(1)).error().code, Code::cancelled);
    ASSERT_TRUE(Client::open(cluster()).value().put("watched", "v"));
    EXPECT_EQ(watch.next(hours(1)).value().value().key, "watched");
}

TEST(c, frees_futures_at_any_time) {
    dynamo_client* client = nullptr;
    dynamo_free(dynamo_open(nullptr, nullptr, nullptr, &client));
    dynamo_queue* const queue = dynamo_queue_open();
    const auto append = [](void*, const dynamo_bytes*, size_t, dynamo_bytes* result) {
        *result = {"v", 1};
        return 0;
    };
    in_threads(20, [&](int number) {
        const std::string key = "c:" + std::to_string(number);
        dynamo_future* const dropped = dynamo_get(client, key.data(), key.size(), nullptr);
        dynamo_notify(dropped, queue);
        dynamo_free(dropped);
        dynamo_cursor* cursor = nullptr;
        for (dynamo_future* future :
             {dynamo_update(client, key.data(), key.size(), append, nullptr, nullptr),
              dynamo_lock(client, key.data(), key.size(), nullptr),
              dynamo_watch(client, "never", 5, nullptr, &cursor)}) {
            EXPECT_EQ(dynamo_code(future), DYNAMO_OK) << dynamo_message(future);
            dynamo_free(future);
        }
        dynamo_future* const waiting = dynamo_next(cursor);
        dynamo_cursor_close(cursor);
        EXPECT_EQ(dynamo_wait(waiting, number), 0);
        dynamo_cancel(waiting);
        EXPECT_EQ(dynamo_code(waiting), DYNAMO_CANCELLED);
        dynamo_free(waiting);
    });
    dynamo_future* const got = dynamo_get(client, "c:1", 3, nullptr);
    dynamo_close(client);
    dynamo_notify(got, queue);
    pollfd item{dynamo_queue_fd(queue), POLLIN, 0};
    while (dynamo_queue_take(queue) != got) ASSERT_EQ(::poll(&item, 1, 60'000), 1);
    EXPECT_STREQ(dynamo_value(got, 0).data, "v");
    dynamo_free(got);
    dynamo_queue_close(queue);
    EXPECT_EQ(dynamo_code(nullptr), DYNAMO_INTERNAL);
}

}  // namespace
}  // namespace dynamo
