#include "daemon/shell/transport/transport.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <chrono>
#include <fstream>
#include <thread>
#include <zmq.hpp>

#include "daemon/shell/process/process.h"
#include "daemon/shell/transport/gate.h"
#include "daemon/shell/transport/listener.h"
#include "daemon/shell/transport/socket.h"
#include "tests/daemon/shell/raw_client.h"
#include "tests/daemon/shell/temporary_directory.h"
#include "tests/daemon/shell/transport/transport_rig.h"

namespace dynamo {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;

// ------------------------------------------------------------------------------------ framing

TEST(transport, answers_the_client_that_asked) {
    TestCluster rig;
    SocketClient one(rig.client_port(), zmq::socket_type::dealer);
    SocketClient two(rig.client_port(), zmq::socket_type::dealer);
    one.send({"DYN1", "h1", "b1"});
    two.send({"DYN1", "h2", "b2"});
    ASSERT_TRUE(rig.until([&] { return rig.clients.size() == 2; }));
    for (const auto& message : rig.clients) {
        EXPECT_EQ(message.fault, nullptr);
        EXPECT_TRUE(rig.transport->send_client(
            message.sender, {Bytes(message.header) + "!", Bytes(message.body) + "!"}));
    }
    std::vector<std::string> first;
    std::vector<std::string> second;
    ASSERT_TRUE(rig.until([&] {
        if (first.empty()) first = one.receive();
        if (second.empty()) second = two.receive();
        return !first.empty() && !second.empty();
    }));
    EXPECT_THAT(first, ElementsAre("DYN1", "h1!", "b1!"));
    EXPECT_THAT(second, ElementsAre("DYN1", "h2!", "b2!"));
}

TEST(transport, gives_the_delimiter_back_that_a_req_socket_sends) {
    TestCluster rig;
    rig.answer = wire::Frames{"H", "B"};
    SocketClient client(rig.client_port(), zmq::socket_type::req);
    for (int round = 0; round < 3; ++round) {
        client.send({"DYN1", "h", "b"});
        std::vector<std::string> answer;
        ASSERT_TRUE(rig.until([&] {
            answer = client.receive();
            return !answer.empty();
        }));
        EXPECT_THAT(answer, ElementsAre("DYN1", "H", "B"));
    }
}

TEST(transport, marks_what_is_not_three_frames_with_the_magic) {
    TestCluster rig;
    SocketClient client(rig.client_port(), zmq::socket_type::dealer);
    const std::vector<std::vector<std::string>> malformed = {
        {""},
        {"DYN1"},
        {"DYN1", "h"},
        {"DYN2", "h", "b"},
        {"", ""},
        {"DYN1", "h", "b", "more"},
        {"h"},
        {"DYN1", "h", "b", "more", "and more", "and more"},
        {"", "", "DYN1", "h", "b"}};
    for (const auto& frames : malformed) client.send(frames);
    client.send({"", "DYN1", "h", "b"});
    ASSERT_TRUE(rig.until([&] { return rig.clients.size() == malformed.size() + 1; }));
    EXPECT_EQ(rig.clients.back().fault, nullptr);
    EXPECT_EQ(rig.clients.back().header, "h");
    rig.clients.pop_back();
    for (const auto& message : rig.clients) EXPECT_NE(message.fault, nullptr);
    EXPECT_EQ(rig.transport->client_counters().malformed, malformed.size());
}

TEST(transport, stops_a_drain_at_its_bounds) {
    TestCluster rig;
    SocketClient client(rig.client_port(), zmq::socket_type::dealer);
    for (int i = 0; i < 20; ++i) client.send({"DYN1", "h", std::string(1000, 'x')});
    // In one pipe, so the first drain that finds something finds all that fit.
    std::size_t taken = 0;
    const auto take = [&](const Received&) { ++taken; };
    ASSERT_TRUE(rig.until([&] { return rig.transport->client_counters().messages_in >= 1; }));
    std::this_thread::yield();
    taken = rig.clients.size();
    while (taken < 20) {
        const auto before = taken;
        rig.transport->wait(1ms, -1);
        const bool all = rig.transport->receive_clients(3, mebi, take);
        EXPECT_LE(taken - before, 3u);
        EXPECT_FALSE(all && taken - before == 3);
    }
    client.send({"DYN1", "h", std::string(5000, 'x')});
    client.send({"DYN1", "h", std::string(5000, 'x')});
    while (taken < 22) {
        const auto before = taken;
        rig.transport->wait(1ms, -1);
        rig.transport->receive_clients(64, 1000, take);
        EXPECT_LE(taken - before, 1u);
    }
}

TEST(transport, tells_who_has_gone) {
    TestCluster rig;
    {
        SocketClient client(rig.client_port(), zmq::socket_type::dealer);
        client.send({"DYN1", "h", "b"});
        ASSERT_TRUE(rig.until([&] { return !rig.clients.empty(); }));
    }
    ASSERT_TRUE(rig.until([&] { return !rig.gone.empty(); }));
    EXPECT_THAT(rig.gone, ElementsAre(rig.clients[0].sender));
    EXPECT_FALSE(rig.transport->send_client(rig.clients[0].sender, {"h", "b"}));
    EXPECT_EQ(rig.transport->client_connections(), 0u);
}

TEST(transport, refuses_an_address_in_use) {
    TestCluster rig;
    Log log(Severity::error);
    const auto second =
        Transport::open({.listen = rig.transport->client_address(), .listen_peer = any_port}, log);
    ASSERT_FALSE(second.has_value());
    EXPECT_THAT(second.error().message,
                testing::AllOf(testing::HasSubstr(to_string(rig.transport->client_address())),
                               testing::HasSubstr("another daemon")));
    EXPECT_EQ(exit_code_of(second.error().code), 8);
}

// ------------------------------------------------------------------------------------ bad clients

TEST(transport, survives_garbage) {
    TestCluster rig;
    const std::string garbage("GET / HTTP/1.1\r\nHost: here\r\n\r\n");
    RawClient browser(rig.client_port());
    browser.send(garbage + std::string(1000, '\0'));
    RawClient greeter(rig.client_port());
    greeter.greet();
    greeter.send(std::string(4096, '\xee'));
    SocketClient client(rig.client_port(), zmq::socket_type::dealer);
    client.send({"DYN1", "h", "b"});
    EXPECT_TRUE(rig.until([&] { return rig.clients.size() == 1; }));
}

TEST(transport, closes_the_connection_of_an_oversized_frame) {
    TestCluster rig;
    RawClient client(rig.client_port());
    client.greet();
    client.send(RawClient::frame("DYN1", true));
    // A frame of a terabyte, announced.
    client.send(std::string("\x03\0\0\x01\0\0\0\0\0", 9) + std::string(1000, 'x'));
    bool closed = false;
    EXPECT_TRUE(rig.until([&] { return closed = closed || client.is_closed_within(1); }));
    EXPECT_TRUE(rig.clients.empty());
}

/// Sends one message without an end from a thread of its own, until it is cut.
class Endless {
  public:
    Endless(std::uint16_t port, std::string piece)
        : client_(port), thread_([this, piece = std::move(piece)] {
              client_.greet();
              // A defect ends the test instead of the machine.
              while (client_.send(piece) && client_.sent() < 2048 * mebi) {
              }
              done_ = true;
          }) {}
    ~Endless() { thread_.join(); }
    Endless(const Endless&) = delete;
    Endless& operator=(const Endless&) = delete;
    [[nodiscard]] bool is_done() const { return done_; }
    [[nodiscard]] std::uint64_t sent() const { return client_.sent(); }

  private:
    RawClient client_;
    std::atomic<bool> done_ = false;
    std::thread thread_;
};

TEST(transport, cuts_a_message_without_an_end) {
    TestCluster rig;
    SocketClient honest(rig.client_port(), zmq::socket_type::dealer);
    rig.answer = wire::Frames{"H", "B"};
    // Its handshake may take longer than the other one lasts.
    honest.send({"DYN1", "h", "b"});
    ASSERT_TRUE(rig.until([&] { return rig.clients.size() == 1; }));
    rig.clients.clear();
    const auto before = resident_bytes();
    std::uint64_t most = 0;
    {
        const Endless endless(rig.client_port(), RawClient::frame(std::string(mebi, 'x'), true));
        std::size_t asked = 0;
        ASSERT_TRUE(rig.until([&] {
            // The honest one is served all the time.
            if (rig.clients.size() == asked) {
                honest.send({"DYN1", "h", "b"});
                ++asked;
            }
            most = std::max(most, resident_bytes());
            return endless.is_done();
        }));
        EXPECT_LT(endless.sent(), 1024 * mebi);
        EXPECT_GT(asked, 1u);
    }
    EXPECT_EQ(rig.transport->client_counters().cut, 1u);
    EXPECT_EQ(rig.transport->client_counters().rebinds, 0u);
    EXPECT_LT(most, before + 1024 * mebi);
    EXPECT_TRUE(rig.gone.empty());
}

TEST(transport, cuts_empty_frames_without_an_end) {
    // Two bytes on the wire are 64 in memory, so the process's growth must give it away.
    TestCluster rig({.listen = {}, .listen_peer = {}, .client_memory = 32 * mebi});
    std::string piece;
    for (int i = 0; i < 4096; ++i) piece += RawClient::frame("", true);
    rig.until([&, rounds = 0]() mutable { return ++rounds > 30; });
    const auto before = resident_bytes();
    std::uint64_t most = 0;
    {
        const Endless endless(rig.client_port(), piece);
        ASSERT_TRUE(rig.until([&] {
            most = std::max(most, resident_bytes());
            return endless.is_done();
        }));
        EXPECT_LT(endless.sent(), 17 * mebi);
    }
    EXPECT_EQ(rig.transport->client_counters().cut, 1u);
    EXPECT_LT(most, before + 512 * mebi);
}

TEST(transport, tells_which_client_has_much_to_fetch_and_when_it_has_fetched_it) {
    TestCluster rig;
    rig.answer = wire::Frames{"H", std::string(mebi, 'x')};
    RawClient client(rig.client_port());
    client.greet();
    const auto request =
        RawClient::frame("DYN1", true) + RawClient::frame("h", true) + RawClient::frame("b", false);
    for (int i = 0; i < 20; ++i) client.send(request);
    ASSERT_TRUE(rig.until([&] { return !rig.slow.empty() && rig.slow.begin()->second; }));
    ASSERT_TRUE(rig.until([&] {
        EXPECT_FALSE(client.is_closed_within(1)) << "it only reads what has come";
        return !rig.slow.begin()->second;
    }));
    EXPECT_EQ(rig.transport->client_counters().cut, 0u);
}

/// The bound on unread replies is the difference of the two counts.
TEST(transport, counts_encrypted_replies_as_the_kernel_does) {
    const KeyPair pair = make_key_pair().value();
    const TemporaryDirectory directory;
    std::ofstream(directory.path() / "access") << "peer " << pair.public_key << " all\n";
    Access access = Access::open(directory.path() / "access").value();
    TestCluster rig(
        {.listen = {}, .listen_peer = {}, .look_up = {}, .keys = TransportKeys{pair, access}});
    rig.answer = wire::Frames{"H", "B"};
    zmq::context_t context;
    zmq::socket_t client(context, zmq::socket_type::dealer);
    identify_socket(client, pair, pair.public_key);
    client.connect("tcp://127.0.0.1:" + std::to_string(rig.client_port()));
    for (int i = 0; i < 100; ++i) {
        wire::Frames request{"h", "b"};
        ASSERT_TRUE(send_message(client, request));
    }
    zmq::message_t frame;
    for (int i = 0; i < 300; ++i)
        ASSERT_TRUE(rig.until([&] { return receive_frame(client, frame); }));
    const std::uint64_t received = flow_of(zmq_msg_get(frame.handle(), ZMQ_SRCFD)).value().received;
    EXPECT_LT(received - rig.transport->client_counters().bytes_out, 1024u) << "the handshake";
}

TEST(transport, cuts_a_client_that_does_not_fetch_its_answers) {
    TestCluster rig({.listen = {}, .listen_peer = {}, .client_memory = 32 * mebi});
    SocketClient honest(rig.client_port(), zmq::socket_type::dealer);
    honest.send({"DYN1", "h", "b"});
    ASSERT_TRUE(rig.until([&] { return rig.clients.size() == 1; }));

    rig.answer = wire::Frames{"H", std::string(mebi, 'x')};
    RawClient slow(rig.client_port());
    slow.greet();
    const auto request =
        RawClient::frame("DYN1", true) + RawClient::frame("h", true) + RawClient::frame("b", false);
    for (int i = 0; i < 64; ++i) slow.send(request);
    ASSERT_TRUE(rig.until([&] { return rig.transport->client_counters().cut == 1; }));
    ASSERT_TRUE(rig.until([&] { return !rig.gone.empty(); }));
    EXPECT_TRUE(rig.transport->send_client(rig.clients[0].sender, {"H", "B"}));
}

TEST(transport, has_room_for_one_long_reply_beyond_the_budget_but_not_for_two) {
    TestCluster rig({.listen = {}, .listen_peer = {}, .client_memory = 32 * mebi});
    RawClient slow(rig.client_port());
    slow.greet();
    slow.send(RawClient::frame("DYN1", true) + RawClient::frame("h", true) +
              RawClient::frame("b", false));
    ASSERT_TRUE(rig.until([&] { return rig.clients.size() == 1; }));
    const ClientHandle client = rig.clients[0].sender;
    rig.transport->allow_long_replies(client);
    const wire::Frames reply{"H", std::string(60 * mebi, 'x')};
    EXPECT_TRUE(rig.transport->send_client(client, reply));
    const auto after_some_checks =
        std::chrono::steady_clock::now() + std::chrono::milliseconds(500);
    rig.until([&] { return std::chrono::steady_clock::now() > after_some_checks; });
    EXPECT_TRUE(rig.transport->send_client(client, {"H", "B"}));
    EXPECT_EQ(rig.transport->client_counters().cut, 0u);
    EXPECT_FALSE(rig.transport->send_client(client, reply));
}

TEST(transport, cuts_a_peer_whose_message_has_no_end) {
    TestCluster rig;
    const Endless endless(rig.transport->peer_address().port,
                          RawClient::frame(std::string(mebi, 'x'), true));
    ASSERT_TRUE(rig.until([&] { return endless.is_done(); }));
    EXPECT_LT(endless.sent(), 1024 * mebi);
    EXPECT_EQ(rig.transport->peer_counters().cut, 1u);
}

TEST(transport, keeps_large_messages_of_honest_clients) {
    // Sixteen times the budget passes through, in messages of half of it.
    TestCluster rig({.listen = {}, .listen_peer = {}, .client_memory = 32 * mebi});
    SocketClient client(rig.client_port(), zmq::socket_type::dealer);
    const std::string body(16 * mebi, 'x');
    std::size_t octets = 0;
    for (int i = 0; i < 32; ++i) {
        client.send({"DYN1", "h", body});
        ASSERT_TRUE(rig.until([&] { return !rig.clients.empty(); }));
        octets += rig.clients.back().body.size();
        rig.clients.clear();
    }
    EXPECT_EQ(octets, 32 * body.size());
    EXPECT_EQ(rig.transport->client_counters().cut, 0u);
}

TEST(transport, keeps_large_messages_that_wait_behind_those_of_another_connection) {
    const auto message = [](std::size_t bytes) {
        return RawClient::frame("DYN1", true) + RawClient::frame("h", true) +
               RawClient::frame(std::string(bytes, 'x'), false);
    };
    TestCluster rig;
    RawClient busy(rig.client_port());
    RawClient waiting(rig.client_port());
    for (RawClient* client : {&busy, &waiting}) {
        client->greet();
        client->send(message(1));
    }
    ASSERT_TRUE(rig.until([&] { return rig.clients.size() == 2; }));

    std::size_t taken = 0;
    const auto take = [&](const Received&) { ++taken; };
    std::string burst;
    for (int i = 0; i < 20; ++i) burst += message(1);
    busy.send(burst);
    while (taken == 0) {
        rig.transport->wait(1ms, -1);
        rig.transport->receive_clients(1, mebi, take);
    }
    for (int i = 0; i < 8; ++i) waiting.send(message(8 * mebi));
    // Each iteration of this loop is so slow that a check of the connections is due.
    for (int iteration = 0; iteration < 2; ++iteration) {
        std::this_thread::sleep_for(100ms);
        rig.transport->wait(0ms, -1);
        rig.transport->receive_clients(5, 64 * mebi, take);
    }
    EXPECT_EQ(rig.transport->client_counters().cut, 0U);
}

TEST(transport, moves_a_large_frame_in_pieces) {
    std::array<int, 2> ends{};
    ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);
    std::string frame(mebi, 'x');
    const ssize_t piece = send(ends[0], frame.data(), frame.size(), MSG_DONTWAIT);
    EXPECT_EQ(piece, 128 << 10);
    ASSERT_GT(write(ends[0], frame.data(), 4096), 0);
    EXPECT_EQ(recv(ends[1], frame.data(), frame.size(), MSG_DONTWAIT), piece);
    for (const int end : ends) close(end);
}

TEST(transport, closes_connections_beyond_the_most) {
    TestCluster rig({.listen = {}, .listen_peer = {}, .max_clients = 2});
    RawClient first(rig.client_port());
    RawClient second(rig.client_port());
    ASSERT_TRUE(rig.until([&] { return rig.transport->client_connections() == 2; }));
    RawClient third(rig.client_port());
    bool closed = false;
    EXPECT_TRUE(rig.until([&] { return closed = closed || third.is_closed_within(1); }));
    EXPECT_FALSE(first.is_closed_within(1));
}

TEST(listener, is_bound_anew_where_the_kernel_does_not_count) {
    zmq::context_t context;
    Log log(Severity::error);
    Listener listener(
        context, {.who = "client", .address = any_port, .memory = 32 * mebi, .can_measure = false},
        log);
    ASSERT_TRUE(listener.bind().has_value());
    const auto port = listener.address().port;
    std::size_t received = 0;
    Poll poll;
    const auto work = [&](const auto& condition) {
        const auto deadline = std::chrono::steady_clock::now() + patience;
        while (!condition() && std::chrono::steady_clock::now() < deadline) {
            poll.clear();
            listener.add_to(poll);
            EXPECT_TRUE(poll.wait(5ms));
            listener.receive(64, mebi, [&](const Received&) { ++received; });
            listener.guard(resident_bytes());
        }
        return condition();
    };
    {
        const Endless endless(port, RawClient::frame(std::string(mebi, 'x'), true));
        ASSERT_TRUE(work([&] { return endless.is_done(); }));
        EXPECT_LT(endless.sent(), 1024 * mebi);
    }
    EXPECT_GE(listener.counters().rebinds, 1u);
    SocketClient client(port, zmq::socket_type::dealer);
    client.send({"DYN1", "h", "b"});
    EXPECT_TRUE(work([&] { return received == 1; }));
}

// ------------------------------------------------------------------------------------ peers

TEST(links, carry_what_was_said_before_they_stood) {
    TestCluster one;
    TestCluster two;
    for (int i = 0; i < 5; ++i)
        EXPECT_TRUE(one.transport->send_peer(two.peer_address(), some_node,
                                             {"h" + std::to_string(i), "b"}));
    ASSERT_TRUE(one.until([&] {
        two.until([&, once = false]() mutable { return std::exchange(once, true); });
        return two.peers.size() == 5;
    }));
    for (std::size_t i = 0; i < 5; ++i) EXPECT_EQ(two.peers[i].header, "h" + std::to_string(i));
    EXPECT_TRUE(one.unreachable.empty());
}

TEST(links, tell_at_once_that_nobody_listens) {
    std::string address;
    {
        TestCluster past;
        address = past.peer_address();
    }
    TestCluster rig;
    const auto began = std::chrono::steady_clock::now();
    rig.transport->send_peer(address, some_node, {"h", "b"});
    ASSERT_TRUE(rig.until([&] { return !rig.unreachable.empty(); }));
    EXPECT_EQ(rig.unreachable.front(), some_node);
    // Far below any time-out, far above what a busy machine needs.
    EXPECT_LT(std::chrono::steady_clock::now() - began, 20s);
    EXPECT_GE(rig.transport->link_counters().dropped, 1u);
}

TEST(links, tell_that_a_peer_has_ended_and_find_it_again) {
    TestCluster one;
    auto two = std::make_unique<TestCluster>();
    const auto address = two->transport->peer_address();
    const auto both = [&] {
        two->until([&, once = false]() mutable { return std::exchange(once, true); });
    };
    one.transport->send_peer(to_string(address), some_node, {"h", "b"});
    ASSERT_TRUE(one.until([&] {
        both();
        return !two->peers.empty();
    }));
    two.reset();
    ASSERT_TRUE(one.until([&] { return !one.unreachable.empty(); }));

    Log log(Severity::error);
    std::unique_ptr<Transport> again;
    ASSERT_TRUE(one.until([&] {
        if (!again) {
            auto opened = Transport::open({.listen = any_port, .listen_peer = address}, log);
            if (opened) again = std::move(*opened);
            return false;
        }
        one.transport->send_peer(to_string(address), some_node, {"again", "b"});
        std::size_t came = 0;
        again->wait(1ms, -1);
        again->receive_peers(64, mebi, [&](const Received&) { ++came; });
        return came > 0;
    }));
}

/// Of a port that nobody listens at.
Address address_of_nobody() { return TestCluster().transport->peer_address(); }

TEST(links, do_not_take_an_old_refusal_for_news) {
    const Address address = address_of_nobody();
    TestCluster rig;
    // As a daemon does that is started before its seed: it knows no node there.
    rig.transport->send_peer(to_string(address), NodeId{}, {"early", "b"});
    ASSERT_TRUE(rig.until([&] { return rig.transport->link_counters().losses > 0; }));

    Log log(Severity::error);
    const auto later = Transport::open({.listen = any_port, .listen_peer = address}, log);
    ASSERT_TRUE(later.has_value()) << later.error().message;
    // Old enough, and the rig is given no turn in which it would learn of libzmq's own attempts.
    const auto since = std::chrono::steady_clock::now();
    while (std::chrono::steady_clock::now() - since < 50ms) (*later)->wait(1ms, -1);

    rig.transport->send_peer(to_string(address), some_node, {"h", "b"});
    std::vector<std::string> came;
    ASSERT_TRUE(rig.until([&] {
        (*later)->wait(1ms, -1);
        (*later)->receive_peers(64, mebi,
                                [&](const Received& got) { came.emplace_back(got.header); });
        return !came.empty();
    }));
    EXPECT_EQ(came.back(), "h");
    EXPECT_TRUE(rig.unreachable.empty());
}

TEST(links, say_each_time_that_nobody_listens) {
    const Address address = address_of_nobody();
    TestCluster rig;
    for (int i = 0; i < 3; ++i) {
        rig.unreachable.clear();
        rig.transport->send_peer(to_string(address), some_node, {"h", "b"});
        ASSERT_TRUE(rig.until([&] { return !rig.unreachable.empty(); }));
        EXPECT_EQ(rig.unreachable.front(), some_node);
    }
    EXPECT_EQ(rig.transport->link_counters().losses, 1u);
}

TEST(links, drop_what_is_over_the_budget_of_a_peer_that_does_not_read) {
    TestCluster rig({.listen = {}, .listen_peer = {}, .peer_memory = 4 * mebi});
    TestCluster stopped;  // never given a turn
    const std::string body(mebi, 'x');
    std::size_t taken = 0;
    // Beyond the budget there is what the kernel and the other side's high-water mark take.
    ASSERT_TRUE(rig.until([&] {
        if (rig.transport->send_peer(stopped.peer_address(), some_node, {"h", body})) ++taken;
        return rig.transport->link_counters().dropped > 100;
    }));
    EXPECT_LT(taken, 200u);
    EXPECT_TRUE(rig.unreachable.empty());
}

TEST(links, carry_a_long_frame_that_is_larger_than_their_budget) {
    TestCluster rig;
    const std::string body(wire::max_peer_frame_bytes, 'x');
    ASSERT_TRUE(rig.transport->send_peer(rig.peer_address(), some_node, {"h", body}));
    EXPECT_FALSE(rig.transport->send_peer(rig.peer_address(), some_node, {"h", body}));
    ASSERT_TRUE(rig.until([&] { return !rig.peers.empty(); }));
    EXPECT_EQ(rig.peers.front().body.size(), body.size());
}

TEST(links, keep_their_budget_for_other_frames_while_a_long_one_waits) {
    TestCluster rig;
    const auto send = [&](std::size_t bytes) {
        return rig.transport->send_peer(rig.peer_address(), some_node,
                                        {"h", std::string(bytes, 'x')});
    };
    ASSERT_TRUE(send(70 * mebi));
    for (int frame = 0; frame < 6; ++frame) EXPECT_TRUE(send(10 * mebi));
    EXPECT_FALSE(send(10 * mebi));
    ASSERT_TRUE(rig.until([&] { return rig.peers.size() == 7; }));
}

TEST(links, to_an_impossible_address_are_dropped) {
    TestCluster rig;
    EXPECT_FALSE(rig.transport->send_peer("no such:address:", some_node, {"h", "b"}));
    ASSERT_TRUE(rig.until([&] { return !rig.unreachable.empty(); }));
}

}  // namespace
}  // namespace dynamo
