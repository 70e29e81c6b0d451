// What clients take of their process, and what the process may do to them: signals, forks, full
// tables of descriptors, names that resolve slowly.
#include <dlfcn.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netdb.h>
#include <pthread.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <condition_variable>
#include <csignal>
#include <filesystem>
#include <mutex>
#include <thread>

#include "dynamo/client.h"
#include "fake_daemon.h"

namespace {

/// The system's resolver, but for names that end in ".test".
class Names {
  public:
    void set(const std::string& name, std::string addresses) {
        const std::scoped_lock lock(mutex_);
        addresses_[name] = std::move(addresses);
        changed_.notify_all();
    }
    /// Waits until the name is known, as for a name server that does not answer.
    std::string wait_for(const std::string& name) {
        std::unique_lock lock(mutex_);
        changed_.wait(lock, [&] { return addresses_.contains(name); });
        return addresses_.at(name);
    }

  private:
    std::mutex mutex_;
    std::condition_variable changed_;
    std::map<std::string, std::string> addresses_;
};

Names& names() {
    // Threads that still look something up may outlive everything else.
    static Names& only = *new Names;
    return only;
}

using Resolve = int (*)(const char*, const char*, const addrinfo*, addrinfo**);

int resolve(const char* host, const char* service, const addrinfo* hints, addrinfo** found) {
    static const auto real = reinterpret_cast<Resolve>(::dlsym(RTLD_NEXT, "getaddrinfo"));
    return real(host, service, hints, found);
}

}  // namespace

// Stands before the C library's in every part of this program, libzmq among them.
extern "C" int getaddrinfo(const char* host, const char* service, const addrinfo* hints,
                           addrinfo** found) {
    const bool numeric_only = hints && (hints->ai_flags & AI_NUMERICHOST) != 0;
    if (!host || numeric_only || !std::string_view(host).ends_with(".test"))
        return resolve(host, service, hints, found);
    // Several addresses stand in one list, in their order.
    std::string addresses = names().wait_for(host);
    addrinfo** end = found;
    while (!addresses.empty()) {
        const auto space = std::min(addresses.find(' '), addresses.size());
        if (const int failed = resolve(addresses.substr(0, space).c_str(), service, hints, end))
            return failed;
        while (*end) end = &(*end)->ai_next;
        addresses.erase(0, space + 1);
    }
    return 0;
}

namespace dynamo {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;
using testing::HasSubstr;

constexpr milliseconds generous{20000};

FakeDaemon::Answer any_answer() {
    return one_by_one([](const wire::Request& request) -> wire::ClientReply {
        if (std::holds_alternative<wire::PutRequest>(request.body)) return wire::PutReply{};
        return wire::GetReply{};
    });
}

Client client_of(std::vector<std::string> seeds, milliseconds timeout = generous) {
    auto client =
        Client::open({.seeds = std::move(seeds), .timeout = timeout, .routing = Routing::any});
    if (!client) throw std::runtime_error(client.error().message);
    return std::move(*client);
}

std::string port_of(const FakeDaemon& daemon) {
    return daemon.address().substr(daemon.address().rfind(':'));
}

std::ptrdiff_t entries(const char* folder) {
    return std::distance(std::filesystem::directory_iterator(folder), {});
}

TEST(clients, share_their_threads_and_take_two_descriptors_for_a_connection) {
    FakeDaemon first(any_answer());
    FakeDaemon second(any_answer());
    FakeDaemon third(any_answer());
    const auto threads = entries("/proc/self/task");
    const auto descriptors = entries("/proc/self/fd");
    std::vector<Client> clients;
    for (int i = 0; i < 100; ++i) {
        clients.push_back(client_of({first.address(), second.address(), third.address()}));
        for (int turn = 0; turn < 3; ++turn) ASSERT_TRUE(clients.back().get("k"));
    }
    EXPECT_LE(entries("/proc/self/task") - threads, 5);
    // The daemons are in this process as well, and take one for each connection. What was needed to
    // connect is closed in the background.
    const auto taken = [&] { return entries("/proc/self/fd") - descriptors; };
    const auto end = steady_clock::now() + generous;
    while (taken() > 300 * (2 + 1) + 20 && steady_clock::now() < end) std::this_thread::yield();
    EXPECT_LE(taken(), 300 * (2 + 1) + 20);
    clients.clear();
    // The kernel lists a thread for a moment after it was joined.
    while (entries("/proc/self/task") > threads && steady_clock::now() < end)
        std::this_thread::yield();
    EXPECT_LE(entries("/proc/self/task") - threads, 0) << "the last one ends what they shared";
}

TEST(client, takes_a_signal_for_what_it_is) {
    FakeDaemon daemon(any_answer());
    auto client = client_of({daemon.address()});
    struct sigaction nothing{};
    nothing.sa_handler = [](int) {};
    struct sigaction before{};
    ::sigaction(SIGUSR1, &nothing, &before);
    std::jthread pest([self = pthread_self()](const std::stop_token& stop) {
        while (!stop.stop_requested()) {
            pthread_kill(self, SIGUSR1);
            std::this_thread::sleep_for(std::chrono::microseconds(50));
        }
    });
    constexpr unsigned count = 3000;
    unsigned stored = 0;
    std::string first_error;
    for (unsigned i = 0; i < count; ++i) {
        const auto result = client.put("k", "v");
        stored += result ? 1 : 0;
        if (!result && first_error.empty()) first_error = result.error().message;
    }
    pest.request_stop();
    pest.join();
    ::sigaction(SIGUSR1, &before, nullptr);
    EXPECT_EQ(stored, count) << first_error;
    EXPECT_EQ(daemon.requests(), count);
}

/// Holds all descriptors of the process but a few.
class FewDescriptors {
  public:
    explicit FewDescriptors(rlim_t left) {
        ::getrlimit(RLIMIT_NOFILE, &before_);
        const int next = ::dup(0);
        ::close(next);
        rlimit now = before_;
        now.rlim_cur = static_cast<rlim_t>(next) + left;
        ::setrlimit(RLIMIT_NOFILE, &now);
    }
    ~FewDescriptors() { ::setrlimit(RLIMIT_NOFILE, &before_); }
    FewDescriptors(const FewDescriptors&) = delete;
    FewDescriptors& operator=(const FewDescriptors&) = delete;

  private:
    rlimit before_{};
};

TEST(client, says_so_when_the_process_has_no_descriptors_left) {
    FakeDaemon daemon(any_answer());
    for (rlim_t left = 0; left < 16; ++left) {
        Result<Stored> stored;
        for (milliseconds timeout(300); timeout < generous; timeout *= 4) {
            const FewDescriptors few(left);
            stored = client_of({daemon.address()}, timeout).put("k", "v");
            if (stored || stored.error().code != Code::timed_out) break;
        }
        if (stored) continue;
        // With one or two the connection is there, and the daemon has none to take it with.
        EXPECT_EQ(stored.error().applied, Applied::no);
        EXPECT_EQ(stored.error().code, Code::unreachable);
        if (left < 4) {
            EXPECT_THAT(stored.error().message, HasSubstr("too many open files; raise its limit"));
        }
    }
    EXPECT_TRUE(client_of({daemon.address()}).put("k", "v")) << "there are enough again";
}

TEST(client, waits_for_no_name_that_resolves_slowly) {
    FakeDaemon daemon(any_answer());
    // A quarter of this time passes before the next seed is asked.
    auto client = client_of({"slow.test:7100", daemon.address()}, milliseconds(4000));
    const auto got = client.get("k");
    ASSERT_TRUE(got) << got.error().message;
    EXPECT_EQ(got->node, daemon.address());

    const auto late = client_of({"slow.test:7100"}, milliseconds(100)).get("k");
    ASSERT_FALSE(late);
    EXPECT_EQ(late.error().code, Code::unreachable);
    names().set("slow.test", "127.0.0.1");
}

TEST(client, tries_all_addresses_of_a_name) {
    FakeDaemon daemon(any_answer());
    // Nobody listens at the first; at the second the system takes connections, and no more comes.
    const int mute = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK + 2);
    address.sin_port = htons(static_cast<std::uint16_t>(std::stoi(port_of(daemon).substr(1))));
    ASSERT_EQ(::bind(mute, reinterpret_cast<const sockaddr*>(&address), sizeof address), 0);
    ASSERT_EQ(::listen(mute, 8), 0);
    names().set("many.test", "127.0.0.2 127.0.0.3 127.0.0.1");
    const auto stored = client_of({"many.test" + port_of(daemon)}).put("k", "v");
    ::close(mute);
    EXPECT_TRUE(stored) << stored.error().message;
}

TEST(client, finds_localhost_in_either_family) {
    std::unique_ptr<FakeDaemon> daemon;
    try {
        daemon = std::make_unique<FakeDaemon>(any_answer(), "[::1]:*");
    } catch (const std::exception&) {
        GTEST_SKIP() << "this machine has no IPv6 loopback";
    }
    const auto stored = client_of({"localhost" + port_of(*daemon)}).put("k", "v");
    EXPECT_TRUE(stored) << stored.error().message;
    const std::string closed = nobody();
    const auto refused = client_of({"localhost" + closed.substr(closed.rfind(':'))}).put("k", "v");
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message, HasSubstr("refused the connection"));
}

TEST(client, goes_on_in_a_forked_process) {
#if defined(__SANITIZE_THREAD__)
    GTEST_SKIP() << "the thread sanitizer allows no threads after a fork";
#elif defined(__has_feature)
#if __has_feature(thread_sanitizer)
    GTEST_SKIP() << "the thread sanitizer allows no threads after a fork";
#endif
#endif
    FakeDaemon daemon(any_answer());
    auto client = client_of({daemon.address()});
    ASSERT_TRUE(client.put("k", "v"));
    const pid_t child = ::fork();
    if (child == 0) {
        const bool works = client.put("k", "v").has_value() && client.get("k").has_value();
        {
            const Client ended = std::move(client);
        }
        ::_exit(works ? 0 : 1);
    }
    int status = -1;
    ASSERT_EQ(::waitpid(child, &status, 0), child);
    EXPECT_EQ(status, 0);
    EXPECT_TRUE(client.put("k", "v")) << "the parent's connection is as it was";
    EXPECT_EQ(daemon.requests(), 4u);
}

TEST(client, refuses_requests_after_it_was_moved_from) {
    FakeDaemon daemon(any_answer());
    auto first = client_of({daemon.address()});
    Client second = std::move(first);
    // NOLINTBEGIN(bugprone-use-after-move): that is what is tried.
    EXPECT_EQ(first.get("k").error().code, Code::bad_request);
    EXPECT_THAT(first.put("k", "v").error().message, HasSubstr("moved from"));
    EXPECT_EQ(first.in_flight(), 0u);
    first.run();
    EXPECT_TRUE(second.get("k"));
    first = std::move(second);
    EXPECT_TRUE(first.get("k"));
    // NOLINTEND(bugprone-use-after-move)
}

TEST(client, may_be_destroyed_by_a_callback) {
    FakeDaemon daemon(any_answer());
    auto client = std::make_unique<Client>(client_of({daemon.address()}));
    int done = 0;
    for (int i = 0; i < 10; ++i)
        client->get_async("k", {}, [&](const Result<Got>&) {
            ++done;
            client.reset();
        });
    client->run();
    EXPECT_EQ(done, 1) << "what was in flight ends with it";
}

TEST(client, takes_the_longest_times_there_are) {
    FakeDaemon daemon(any_answer());
    auto client = client_of({daemon.address()}, milliseconds::max());
    int done = 0;
    client.get_async("k", {}, [&done](const Result<Got>& got) { done += got ? 1 : 0; });
    while (client.in_flight() > 0) client.poll(std::chrono::microseconds::max());
    EXPECT_EQ(done, 1);
}

}  // namespace
}  // namespace dynamo
