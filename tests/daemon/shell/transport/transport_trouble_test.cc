// What networks, name servers and limits do to a transport: it goes on.
#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <linux/filter.h>
#include <netinet/in.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <fstream>
#include <latch>
#include <memory>
#include <mutex>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include "daemon/shell/process/process.h"
#include "daemon/shell/transport/calls.h"
#include "daemon/shell/transport/listener.h"
#include "daemon/shell/transport/resolver.h"
#include "daemon/shell/transport/transport.h"
#include "tests/daemon/shell/raw_client.h"
#include "tests/daemon/shell/transport/transport_rig.h"

namespace dynamo {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;

std::string small_message() {
    return RawClient::frame("DYN1", true) + RawClient::frame("h", true) +
           RawClient::frame("b", false);
}

std::string small_messages(std::size_t count) {
    std::string bytes;
    while (count-- > 0) bytes += small_message();
    return bytes;
}

/// Returns when libzmq's thread has seen all that happened before: it answers in turn.
void wait_for_libzmq(std::uint16_t port) {
    RawClient next(port);
    next.greet();
    EXPECT_TRUE(next.is_open());
}

constexpr bool is_sanitized() {
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
    return true;
#elif defined(__has_feature)
    return __has_feature(address_sanitizer) || __has_feature(thread_sanitizer);
#else
    return false;
#endif
}

/// Of this process, used or not.
rlim_t address_space() {
    std::ifstream file("/proc/self/statm");
    rlim_t pages = 0;
    file >> pages;
    return pages * static_cast<rlim_t>(sysconf(_SC_PAGESIZE));
}

// --------------------------------------------------------------------------- broken connections

TEST(replaced_calls, are_tested_with_this_libzmq) {
    EXPECT_EQ(zmq::version(), std::tuple(4, 3, 4))
        << "Check daemon/shell/transport/calls.h against the sources of this version, and run the "
           "other tests of this file. Then name it here and in dynamod(8).";
}

TEST(broken_connections, with_heartbeats_behind_full_queues_end_nothing) {
    TestCluster rig;
    std::size_t sent = 0;
    for (int round = 0; round < 3; ++round) {
        RawClient client(rig.client_port());
        client.greet();
        // More than waits for the daemon, with heartbeats all over, in one read of libzmq.
        std::string octets;
        for (int i = 0; i < 200; ++i, ++sent) octets += small_message() + RawClient::ping();
        client.send(octets);
        wait_for_libzmq(rig.client_port());
        client.break_off();
        wait_for_libzmq(rig.client_port());
    }
    // What it had sent still arrives, and the connections are cleaned up.
    EXPECT_TRUE(rig.until([&] { return rig.clients.size() == sent; }));
    EXPECT_TRUE(rig.until([&] { return rig.transport->client_connections() == 0; }));
}

/// Told twice, of the end and of what came before it, libzmq reads twice, the second time past a
/// full queue.
TEST(broken_connections, that_hold_a_message_are_told_of_once) {
    std::array<int, 2> ends{};
    ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);
    const int epoll = epoll_create1(EPOLL_CLOEXEC);
    epoll_event event{.events = EPOLLIN, .data = {.u64 = 7}};
    ASSERT_EQ(epoll_ctl(epoll, EPOLL_CTL_ADD, ends[0], &event), 0);
    ASSERT_EQ(write(ends[1], "x", 1), 1);
    close(ends[1]);
    ASSERT_EQ(epoll_wait(epoll, &event, 1, 10'000), 1);
    EXPECT_EQ(event.events, std::uint32_t{EPOLLIN});
    EXPECT_EQ(std::uint64_t{event.data.u64}, 7u);  // a copy: the field is packed
    close(ends[0]);
    close(epoll);
}

TEST(broken_connections, are_noticed_while_answers_wait_for_them) {
    TestCluster rig;
    rig.answer = wire::Frames{"H", std::string(64 << 10, 'x')};
    RawClient client(rig.client_port());
    client.greet();
    std::string octets;
    for (int i = 0; i < 200; ++i) octets += small_message() + RawClient::ping();
    client.send(octets);
    ASSERT_TRUE(rig.until([&] { return rig.clients.size() > 50; }));
    client.break_off();
    EXPECT_TRUE(rig.until([&] { return rig.transport->client_connections() == 0; }));
}

TEST(broken_connections, are_noticed_before_the_messages_that_wait_in_them) {
    constexpr std::size_t messages = 200;
    TestCluster rig;
    {
        RawClient client(rig.client_port());
        client.greet();
        client.send(small_messages(messages));
        wait_for_libzmq(rig.client_port());
    }
    wait_for_libzmq(rig.client_port());
    ASSERT_TRUE(rig.until([&] { return !rig.clients.empty(); }));
    EXPECT_EQ(rig.clients.front().sender, gone_client);
}

/// Ends a client, and returns one that has its descriptor at the daemon and has sent a message.
std::unique_ptr<RawClient> replace(RawClient& old, std::uint16_t port) {
    const int without_both_ends = open_descriptors() - 2;
    const auto deadline = std::chrono::steady_clock::now() + patience;
    old.break_off();
    while (open_descriptors() > without_both_ends && std::chrono::steady_clock::now() < deadline)
        std::this_thread::yield();
    auto next = std::make_unique<RawClient>(port);
    next->greet();
    next->send(small_message());
    wait_for_libzmq(port);
    return next;
}

/// The connection changes between a wait and the next receive.
TEST(descriptors, that_are_used_again_lose_no_reply) {
    TestCluster rig;
    RawClient busy(rig.client_port());
    busy.greet();
    RawClient old(rig.client_port());
    old.greet();
    ASSERT_TRUE(rig.until([&] { return rig.transport->client_connections() == 2; }));
    const auto keep = [&](Received message) { rig.clients.push_back(std::move(message)); };
    const auto receive = [&](std::size_t count) {
        while (rig.clients.size() < count)
            if (rig.transport->receive_clients(1, mebi, keep)) rig.transport->wait(5ms, -1);
    };
    busy.send(small_message());
    receive(1);

    const auto next = replace(old, rig.client_port());
    receive(2);
    rig.transport->wait(0ms, -1);
    EXPECT_THAT(rig.transport->take_noticed().gone, testing::IsEmpty());
    EXPECT_TRUE(rig.transport->send_client(rig.clients[1].sender, {"H", "B"}));
}

TEST(descriptors, that_are_used_again_make_no_new_clients_of_one_that_has_gone) {
    constexpr std::size_t messages = 20;
    TestCluster rig;
    RawClient old(rig.client_port());
    old.greet();
    old.send(small_messages(messages));
    const auto next = replace(old, rig.client_port());

    rig.answer = wire::Frames{"H", "B"};
    ASSERT_TRUE(rig.until([&] { return rig.clients.size() == messages + 1; }));
    EXPECT_LE(rig.gone.size(), 1u);
    std::set<ClientHandle> served;
    for (const Received& message : rig.clients) {
        const auto send = [&] {
            return rig.transport->send_client(message.sender, {"H", std::string(mebi, 'x')});
        };
        if (send() && send() && send()) served.insert(message.sender);
    }
    EXPECT_EQ(served.size(), 1u) << "the client that is connected gets all its replies";
}

/// Returns whether a client with a fixed routing id gets an answer before it gives up.
bool is_answered(TestCluster& rig) {
    SocketClient client(rig.client_port(), zmq::socket_type::dealer, "worker-7");
    client.send({"DYN1", "h", "b"});
    const auto gives_up = std::chrono::steady_clock::now() + 1s;
    bool answered = false;
    return rig.until([&] {
        answered = answered || !client.receive().empty();
        return answered || std::chrono::steady_clock::now() > gives_up;
    }) && answered;
}

/// libzmq ignores a connection until it has cleaned up the former one with the same routing id,
/// which takes longer on a busy machine. The client has to connect once more then.
TEST(routing_ids, may_come_back_at_once) {
    TestCluster rig;
    rig.answer = wire::Frames{"H", "B"};
    const auto deadline = std::chrono::steady_clock::now() + patience;
    for (int round = 0; round < 20; ++round)
        while (!is_answered(rig)) ASSERT_LT(std::chrono::steady_clock::now(), deadline);
    EXPECT_TRUE(rig.until([&] { return rig.transport->client_connections() == 0; }));
    EXPECT_EQ(rig.gone.size(), rig.transport->client_counters().messages_in);
}

// --------------------------------------------------------------------------------------- memory

TEST(memory, of_a_message_without_an_end_is_found_among_many_quiet_connections) {
    // So much that the growth of the process is no reason to look at all of them.
    TestCluster rig({.client_memory = 16'000 * mebi});
    std::vector<std::unique_ptr<RawClient>> clients(200);
    for (auto& client : clients) {
        client = std::make_unique<RawClient>(rig.client_port());
        client->greet();
    }
    ASSERT_TRUE(rig.until([&] { return rig.transport->client_connections() == clients.size(); }));
    for (int i = 0; i < 20; ++i)
        clients.back()->send(RawClient::frame(std::string(mebi, 'x'), true));
    EXPECT_TRUE(rig.until([&] { return rig.transport->client_connections() < clients.size(); }));
    EXPECT_TRUE(clients.back()->is_closed_within(60'000));
    EXPECT_EQ(rig.transport->client_counters().cut, 1u);
}

TEST(memory, that_is_missing_for_a_reply_spoils_no_other_reply) {
    if (is_sanitized()) GTEST_SKIP() << "a sanitizer needs all address space";
    TestCluster rig;
    SocketClient one(rig.client_port(), zmq::socket_type::dealer);
    SocketClient two(rig.client_port(), zmq::socket_type::dealer);
    one.send({"DYN1", "1", "b"});
    ASSERT_TRUE(rig.until([&] { return rig.clients.size() == 1; }));
    two.send({"DYN1", "2", "b"});
    ASSERT_TRUE(rig.until([&] { return rig.clients.size() == 2; }));

    // A large body is not copied, but everything before it is.
    wire::Frames large{std::string(64 * mebi, 'x'), "B"};
    rlimit limit{};
    ASSERT_EQ(getrlimit(RLIMIT_AS, &limit), 0);
    auto low = limit;
    low.rlim_cur = address_space() + 16 * mebi;
    ASSERT_EQ(setrlimit(RLIMIT_AS, &low), 0);
    const bool sent = rig.transport->send_client(rig.clients[0].sender, std::move(large));
    ASSERT_EQ(setrlimit(RLIMIT_AS, &limit), 0);
    EXPECT_FALSE(sent);

    EXPECT_TRUE(rig.transport->send_client(rig.clients[1].sender, {"H", "B"}));
    std::vector<std::string> answer;
    ASSERT_TRUE(rig.until([&] {
        answer = two.receive();
        return !answer.empty();
    }));
    EXPECT_THAT(answer, ElementsAre("DYN1", "H", "B"));
}

// ---------------------------------------------------------------------------------- descriptors

TEST(descriptors, are_left_for_others) {
    TestCluster rig;
    zmq::context_t context;
    Log log(Severity::error);
    // A connection takes two here, for both of its ends are in this process.
    const int ceiling = open_descriptors() + 60;
    Listener listener(context,
                      {.who = "client", .address = any_port, .descriptor_ceiling = ceiling}, log);
    ASSERT_TRUE(listener.bind().has_value());
    const auto before = refused_for_descriptors();

    std::vector<std::unique_ptr<RawClient>> clients;
    const auto connect = [&] {
        clients.push_back(std::make_unique<RawClient>(listener.address().port));
        clients.back()->greet();
        return clients.back()->is_open();
    };
    while (connect()) ASSERT_LT(clients.size(), 60u);
    EXPECT_GT(clients.size(), 5u);
    EXPECT_EQ(refused_for_descriptors(), before + 1);
    EXPECT_FALSE(connect());
    EXPECT_LE(open_descriptors(), ceiling + 2);

    // Who is connected is served, and room that is made is used.
    std::size_t received = 0;
    clients.front()->send(small_message());
    const auto deadline = std::chrono::steady_clock::now() + patience;
    Poll poll;
    while (received == 0 && std::chrono::steady_clock::now() < deadline) {
        poll.clear();
        listener.add_to(poll);
        EXPECT_TRUE(poll.wait(5ms));
        listener.receive(64, mebi, [&](const Received&) { ++received; });
    }
    EXPECT_EQ(received, 1u);
    clients.erase(clients.begin(), clients.begin() + 4);
    while (!connect()) ASSERT_LT(std::chrono::steady_clock::now(), deadline);
}

TEST(descriptors, too_few_are_refused_with_the_number_that_is_needed) {
    Log log(Severity::error);
    rlimit limit{};
    ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &limit), 0);
    auto low = limit;
    low.rlim_cur = static_cast<rlim_t>(open_descriptors() + 20);
    ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &low), 0);
    const auto opened = Transport::open({.listen = any_port, .listen_peer = any_port}, log);
    ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &limit), 0);
    ASSERT_FALSE(opened.has_value());
    EXPECT_THAT(opened.error().message, testing::AllOf(testing::HasSubstr("limit of open files"),
                                                       testing::HasSubstr("LimitNOFILE")));
}

// ---------------------------------------------------------------------------------------- names

/// A name server by hand.
class Names {
  public:
    void set(std::vector<std::string> hosts) {
        const std::scoped_lock lock(mutex_);
        hosts_ = std::move(hosts);
    }
    [[nodiscard]] int asked() {
        const std::scoped_lock lock(mutex_);
        return asked_;
    }
    std::vector<std::string> operator()() {
        const std::scoped_lock lock(mutex_);
        ++asked_;
        return hosts_;
    }

  private:
    std::mutex mutex_;
    std::vector<std::string> hosts_;
    int asked_ = 0;
};

/// A rig that asks `names`, and `other`, which is found by a name only.
struct Named {
    explicit Named(std::vector<std::string> hosts)
        : names(std::make_shared<Names>()),
          rig({.listen = {}, .listen_peer = {}, .look_up = [names = names](const std::string&) {
                   return (*names)();
               }}) {
        names->set(std::move(hosts));
    }
    [[nodiscard]] std::string address() const {
        return "some.host:" + std::to_string(other.transport->peer_address().port);
    }
    /// Sends until something arrives.
    bool reaches() {
        return rig.until([&] {
            if (!rig.transport->send_peer(address(), some_node, {"h", "b"})) return false;
            other.until([&, once = false]() mutable { return std::exchange(once, true); });
            return !other.peers.empty();
        });
    }

    std::shared_ptr<Names> names;
    TestCluster rig;
    TestCluster other;
};

TEST(names, that_resolve_slowly_hold_up_only_those_who_have_them) {
    const auto answer = std::make_shared<std::latch>(1);
    TestCluster rig({.listen = {}, .listen_peer = {}, .look_up = [answer](const std::string&) {
                         answer->wait();
                         return std::vector<std::string>{"127.0.0.1"};
                     }});
    TestCluster slow;
    TestCluster other;
    const auto named = "some.host:" + std::to_string(slow.transport->peer_address().port);
    EXPECT_TRUE(rig.transport->send_peer(named, some_node, {"waits", "b"}));

    // Clients and peers are served meanwhile, for as long as it takes.
    SocketClient client(rig.client_port(), zmq::socket_type::dealer);
    client.send({"DYN1", "h", "b"});
    EXPECT_TRUE(rig.until([&] { return !rig.clients.empty(); }));
    rig.transport->send_peer(other.peer_address(), NodeId{}, {"h", "b"});
    const auto turn = [](TestCluster& of) {
        of.until([once = false]() mutable { return std::exchange(once, true); });
    };
    EXPECT_TRUE(rig.until([&] {
        turn(other);
        return !other.peers.empty();
    }));
    EXPECT_TRUE(slow.peers.empty());

    answer->count_down();
    ASSERT_TRUE(rig.until([&] {
        turn(slow);
        return !slow.peers.empty();
    }));
    EXPECT_EQ(slow.peers.front().header, "waits");
    EXPECT_TRUE(rig.unreachable.empty());
}

TEST(names, with_several_addresses_are_tried_at_all_of_them) {
    // Nobody listens at the first two.
    Named named({"::1", "127.0.0.9", "127.0.0.1"});
    EXPECT_TRUE(named.rig.transport->send_peer(named.address(), some_node, {"first", "b"}));
    ASSERT_TRUE(named.rig.until([&] {
        named.other.until([once = false]() mutable { return std::exchange(once, true); });
        return !named.other.peers.empty();
    }));
    // Not even the first message was lost, and no refusal was reported.
    EXPECT_EQ(named.other.peers.front().header, "first");
    EXPECT_TRUE(named.rig.unreachable.empty());
}

TEST(names, are_looked_up_again_when_nobody_answers) {
    Named named({"127.0.0.9"});
    EXPECT_TRUE(named.rig.transport->send_peer(named.address(), some_node, {"h", "b"}));
    ASSERT_TRUE(named.rig.until([&] { return !named.rig.unreachable.empty(); }));
    // It has moved.
    named.names->set({"127.0.0.1"});
    EXPECT_TRUE(named.reaches());
    EXPECT_GE(named.names->asked(), 2);
}

TEST(names, that_nobody_knows_are_unreachable_until_they_are_known) {
    Named named({});
    named.rig.transport->send_peer(named.address(), some_node, {"h", "b"});
    ASSERT_TRUE(named.rig.until([&] { return !named.rig.unreachable.empty(); }));
    named.names->set({"127.0.0.1"});
    EXPECT_TRUE(named.reaches());
}

TEST(names, are_told_from_numbers) {
    for (const auto* number : {"127.0.0.1", "::1", "fe80::1%eth0", "::ffff:10.0.0.1"})
        EXPECT_TRUE(is_numeric(number)) << number;
    for (const auto* name : {"localhost", "h1", "10.0.0", "node-1.example"})
        EXPECT_FALSE(is_numeric(name)) << name;
    EXPECT_THAT(look_up("localhost"), testing::Contains("127.0.0.1"));
}

// -------------------------------------------------------------------------------------- cables

/// Whether the ends of connections at `port` hear anything: without root, what pulling out its
/// cable does to a host.
void plug(std::uint16_t port, bool in) {
    sock_filter drop{BPF_RET | BPF_K, 0, 0, 0};
    const sock_fprog all{1, &drop};
    for (int descriptor = 3; descriptor < 1024; ++descriptor) {
        sockaddr_in address{};
        socklen_t size = sizeof address;
        if (getsockname(descriptor, reinterpret_cast<sockaddr*>(&address), &size) != 0) continue;
        // A port stands in the same place for IPv6.
        if (address.sin_family == AF_UNIX || ntohs(address.sin_port) != port) continue;
        if (in)
            setsockopt(descriptor, SOL_SOCKET, SO_DETACH_FILTER, &size, sizeof size);
        else
            setsockopt(descriptor, SOL_SOCKET, SO_ATTACH_FILTER, &all, sizeof all);
    }
}

TEST(cables, that_are_pulled_out_are_noticed_within_seconds) {
    TestCluster one;
    TestCluster two;
    const auto port = two.transport->peer_address().port;
    const auto say = [&](const std::string& what) {
        one.transport->send_peer(two.peer_address(), some_node, {what, "b"});
        two.until([once = false]() mutable { return std::exchange(once, true); });
    };
    say("h");
    ASSERT_TRUE(one.until([&] {
        two.until([once = false]() mutable { return std::exchange(once, true); });
        return !two.peers.empty();
    }));

    plug(port, false);
    const auto pulled = std::chrono::steady_clock::now();
    ASSERT_TRUE(one.until([&] {
        say("lost");
        return !one.unreachable.empty();
    }));
    const auto noticed = std::chrono::steady_clock::now();
    // The kernel alone takes a quarter of an hour.
    EXPECT_LT(noticed - pulled, 30s);

    plug(port, true);
    two.peers.clear();
    ASSERT_TRUE(one.until([&] {
        say("back");
        return !two.peers.empty() && two.peers.back().header == "back";
    }));
    EXPECT_LT(std::chrono::steady_clock::now() - noticed, 30s);
}

TEST(cables, are_not_blamed_for_a_peer_that_is_paused) {
    TestCluster one({.listen = {}, .listen_peer = {}, .peer_memory = 4 * mebi});
    TestCluster paused;  // never given a turn
    const std::string body(mebi, 'x');
    const auto say = [&] {
        one.transport->send_peer(paused.peer_address(), some_node, {"h", body});
    };
    ASSERT_TRUE(one.until([&] {
        say();
        return one.transport->link_counters().dropped > 0;
    }));
    const auto full = std::chrono::steady_clock::now();
    // Its kernel says that nobody reads, for longer than an unplugged host is waited for.
    ASSERT_TRUE(one.until([&] {
        say();
        return std::chrono::steady_clock::now() - full > 6s;
    }));
    EXPECT_EQ(one.transport->link_counters().losses, 0u);
    EXPECT_TRUE(one.unreachable.empty());
}

}  // namespace
}  // namespace dynamo
