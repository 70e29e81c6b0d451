#include "daemon/shell/transport/gate.h"

#include <array>
#include <chrono>
#include <utility>
#include <vector>

#include "daemon/shell/transport/socket.h"
#include "libdynamo/base/bytes.h"

namespace dynamo {
namespace {

/// ZMQ_ZAP_ENFORCE_DOMAIN: without it a socket lets everybody in when the gate is closed. Debian's
/// header declares it with the draft options only, but the library knows it.
constexpr int zap_enforce_domain = 93;

std::string_view domain_of(Role least) { return least == Role::peer ? "peers" : "clients"; }

void set_key(zmq::socket_t& socket, int option, const std::string& hex) {
    Bytes key;
    (void)from_hex(hex, key);
    if (zmq_setsockopt(socket.handle(), option, key.data(), key.size()) != 0) throw zmq::error_t();
}

}  // namespace

void guard_socket(zmq::socket_t& socket, const TransportKeys& keys, Role least) {
    socket.set(zmq::sockopt::curve_server, true);
    set_key(socket, ZMQ_CURVE_SECRETKEY, keys.own.secret_key);
    socket.set(zmq::sockopt::zap_domain, domain_of(least));
    const int on = 1;
    if (zmq_setsockopt(socket.handle(), zap_enforce_domain, &on, sizeof on) != 0)
        throw zmq::error_t();
}

void identify_socket(zmq::socket_t& socket, const KeyPair& own, const std::string& peer) {
    set_key(socket, ZMQ_CURVE_SERVERKEY, peer);
    set_key(socket, ZMQ_CURVE_PUBLICKEY, own.public_key);
    set_key(socket, ZMQ_CURVE_SECRETKEY, own.secret_key);
}

std::string_view sender_key(zmq::message_t& frame) {
    const char* const key = zmq_msg_gets(frame.handle(), "User-Id");
    return key == nullptr ? std::string_view{} : std::string_view(key);
}

Gate::Gate(zmq::context_t& context, const Access& access)
    : context_(context), access_(access), socket_(context, zmq::socket_type::router) {
    socket_.set(zmq::sockopt::linger, 0);
    socket_.bind("inproc://zeromq.zap.01");
    inbox_.watch(socket_);
}

void Gate::answer() {
    if (!inbox_.may_have()) return;
    // A request: the asker, an empty frame, version, number, domain, address, routing id,
    // mechanism, and the client's key of 32 bytes.
    constexpr std::size_t frames = 9;
    for (zmq::message_t frame; receive_frame(socket_, frame);) {
        std::vector<Bytes> asked;
        asked.emplace_back(frame.to_string());
        while (frame.more() && receive_frame(socket_, frame)) asked.push_back(frame.to_string());
        if (asked.size() < frames - 1) continue;
        const std::string key = asked.size() == frames ? to_hex(asked[8]) : std::string{};
        const Role least = asked[4] == domain_of(Role::peer) ? Role::peer : Role::client;
        const bool is_let_in = access_.role_of(key) >= least;
        const std::array<BytesView, 8> answer = {asked[0],
                                                 "",
                                                 asked[2],
                                                 asked[3],
                                                 is_let_in ? "200" : "400",
                                                 is_let_in ? "OK" : "unknown key",
                                                 is_let_in ? BytesView(key) : BytesView{},
                                                 ""};
        for (std::size_t at = 0; at < answer.size(); ++at)
            if (!send_frame(socket_, answer[at], at + 1 < answer.size())) break;
    }
    inbox_.emptied();
    inbox_.sent();
}

bool Gate::refuses_strangers(const Address& address, const KeyPair& own) {
    const auto stranger = make_key_pair();
    if (!stranger) return false;
    zmq::socket_t socket(context_, zmq::socket_type::dealer);
    set_common(socket);
    identify_socket(socket, *stranger, own.public_key);
    auto monitor = open_monitor(context_, socket,
                                ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_HANDSHAKE_FAILED_AUTH);
    const bool is_everywhere = address.host == "*" || address.host == "0.0.0.0";
    socket.connect(endpoint_of(is_everywhere          ? Address{"127.0.0.1", address.port}
                               : address.host == "::" ? Address{"::1", address.port}
                                                      : address));
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(10);
    std::optional<SocketEvent> event;
    while (!event && std::chrono::steady_clock::now() < end) {
        std::array<zmq::pollitem_t, 2> items = {
            {{socket_.handle(), 0, ZMQ_POLLIN, 0}, {monitor.handle(), 0, ZMQ_POLLIN, 0}}};
        (void)zmq::poll(items.data(), items.size(), std::chrono::milliseconds(100));
        inbox_.watch(socket_);
        answer();
        event = next_event(monitor);
    }
    close_watched(socket, monitor);
    return event && event->kind == ZMQ_EVENT_HANDSHAKE_FAILED_AUTH;
}

}  // namespace dynamo
