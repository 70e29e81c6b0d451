// A transport that works while a test waits, and clients for it.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>
#include <zmq.hpp>

#include "daemon/shell/transport/transport.h"

namespace dynamo {

inline constexpr auto patience = std::chrono::seconds(60);
inline constexpr std::uint64_t mebi = 1u << 20;
inline const Address any_port{"127.0.0.1", 0};
inline const NodeId some_node = NodeId::from("0123456789abcdef");

/// A transport, its log thrown away, and what came.
struct TestCluster {
    explicit TestCluster(TransportOptions options = {}) : log(Severity::error) {
        options.listen = any_port;
        options.listen_peer = any_port;
        auto opened = Transport::open(options, log);
        EXPECT_TRUE(opened.has_value()) << opened.error().message;
        transport = std::move(*opened);
    }

    /// Lets the transport work until the condition holds; false when it does not in time.
    template <typename Condition>
    bool until(Condition&& condition) {
        const auto deadline = std::chrono::steady_clock::now() + patience;
        while (!condition()) {
            if (std::chrono::steady_clock::now() > deadline) return false;
            transport->wait(std::chrono::milliseconds(5), -1);
            transport->receive_clients(64, mebi, [&](Received message) {
                if (answer) transport->send_client(message.sender, *answer);
                clients.push_back(std::move(message));
            });
            transport->receive_peers(
                64, mebi, [&](Received message) { peers.push_back(std::move(message)); });
            const auto noticed = transport->take_noticed();
            gone.insert(gone.end(), noticed.gone.begin(), noticed.gone.end());
            for (const auto& [client, is_slow] : noticed.paces) slow[client] = is_slow;
            unreachable.insert(unreachable.end(), noticed.unreachable.begin(),
                               noticed.unreachable.end());
        }
        return true;
    }
    [[nodiscard]] std::uint16_t client_port() const { return transport->client_address().port; }
    [[nodiscard]] std::string peer_address() const { return to_string(transport->peer_address()); }

    Log log;
    std::unique_ptr<Transport> transport;
    std::optional<wire::Frames> answer;  ///< to whatever a client says
    std::vector<Received> clients;
    std::vector<Received> peers;
    std::vector<ClientHandle> gone;
    std::map<ClientHandle, bool> slow;  ///< the clients that have been slow
    std::vector<NodeId> unreachable;
};

/// A client through libzmq.
struct SocketClient {
    SocketClient(std::uint16_t port, zmq::socket_type type, const std::string& routing_id = "")
        : socket(context, type) {
        socket.set(zmq::sockopt::linger, 0);
        if (!routing_id.empty()) socket.set(zmq::sockopt::routing_id, routing_id);
        socket.connect("tcp://127.0.0.1:" + std::to_string(port));
    }
    void send(const std::vector<std::string>& frames) {
        for (std::size_t i = 0; i < frames.size(); ++i)
            socket.send(zmq::buffer(frames[i]),
                        i + 1 < frames.size() ? zmq::send_flags::sndmore : zmq::send_flags::none);
    }
    /// The frames of what has come; none when nothing has.
    std::vector<std::string> receive() {
        std::vector<std::string> frames;
        zmq::message_t frame;
        while (socket.recv(frame, zmq::recv_flags::dontwait)) {
            frames.push_back(frame.to_string());
            if (!frame.more()) break;
        }
        return frames;
    }

    zmq::context_t context;
    zmq::socket_t socket;
};

}  // namespace dynamo
