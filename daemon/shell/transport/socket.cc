#include "daemon/shell/transport/socket.h"

#include <linux/sockios.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <memory>
#include <utility>

namespace dynamo {
namespace {

/// One or two packets are lost on good networks too.
constexpr std::uint8_t repeated = 3;

/// Smaller frames are copied sooner than handed over.
constexpr std::size_t large_frame = 16u << 10;

/// A frame that libzmq's thread frees.
struct HandedFrame {
    explicit HandedFrame(Bytes frame) : bytes(std::move(frame)) {}
    ~HandedFrame() { (void)is_handed.load(std::memory_order_acquire); }

    Bytes bytes;
    /// libzmq's queue orders the two threads too, but ThreadSanitizer cannot see into it.
    std::atomic<bool> is_handed = false;
};

/// Sends the last frame of a message by giving its memory to libzmq.
bool hand_over(zmq::socket_t& socket, Bytes& frame) {
    auto owned = std::make_unique<HandedFrame>(std::move(frame));
    const auto free = [](void*, void* handed) { delete static_cast<HandedFrame*>(handed); };
    Bytes& bytes = owned->bytes;
    zmq_msg_t message;
    if (zmq_msg_init_data(&message, bytes.data(), bytes.size(), free, owned.get()) == 0) {
        owned.release()->is_handed.store(true, std::memory_order_release);
        if (zmq_msg_send(&message, socket.handle(), ZMQ_DONTWAIT) >= 0) return true;
        const int error = errno;
        frame = std::move(bytes);
        (void)zmq_msg_close(&message);
        errno = error;
    } else {
        frame = std::move(bytes);
    }
    return false;
}

}  // namespace

std::string endpoint_of(const Address& address) { return "tcp://" + to_string(address); }

void set_common(zmq::socket_t& socket) {
    socket.set(zmq::sockopt::linger, 0);
    socket.set(zmq::sockopt::ipv6, true);
    socket.set(zmq::sockopt::maxmsgsize, static_cast<std::int64_t>(wire::max_frame_bytes));
    socket.set(zmq::sockopt::handshake_ivl, 5000);
    // The kernel notices after 30 seconds that an idle host was unplugged. libzmq's own heartbeats
    // would end connections whose messages wait at a high-water mark. TCP_USER_TIMEOUT
    // (ZMQ_TCP_MAXRT) does not help while data is being sent, because it also ends connections to
    // paused programs: see TcpFlow::unanswered.
    socket.set(zmq::sockopt::tcp_keepalive, 1);
    socket.set(zmq::sockopt::tcp_keepalive_idle, 10);
    socket.set(zmq::sockopt::tcp_keepalive_intvl, 10);
    socket.set(zmq::sockopt::tcp_keepalive_cnt, 2);
}

bool receive_frame(zmq::socket_t& socket, zmq::message_t& frame) {
    return zmq_msg_recv(frame.handle(), socket.handle(), ZMQ_DONTWAIT) >= 0;
}

bool send_frame(zmq::socket_t& socket, BytesView frame, bool more) {
    return zmq_send(socket.handle(), frame.data(), frame.size(),
                    ZMQ_DONTWAIT | (more ? ZMQ_SNDMORE : 0)) >= 0;
}

bool send_message(zmq::socket_t& socket, wire::Frames& frames) {
    if (!send_frame(socket, wire::magic, true)) return false;
    const bool has_header = send_frame(socket, frames.header, true);
    if (has_header && (frames.body.size() < large_frame ? send_frame(socket, frames.body, false)
                                                        : hand_over(socket, frames.body)))
        return true;
    const int error = errno;
    // A message that was begun has to be ended, or the next one would be taken for the rest of it,
    // and might reach another client. libzmq ends a message itself if it closes the connection at
    // the last frame, but not if it runs out of memory.
    if (!has_header || error != EAGAIN) (void)send_frame(socket, {}, false);
    errno = error;
    return false;
}

std::uint64_t wire_bytes(const wire::Frames& frames, bool is_encrypted) {
    return wire_bytes(wire::magic.size(), is_encrypted) +
           wire_bytes(frames.header.size(), is_encrypted) +
           wire_bytes(frames.body.size(), is_encrypted);
}

zmq::socket_t open_monitor(zmq::context_t& context, zmq::socket_t& watched, int kinds) {
    static std::atomic<std::uint64_t> next{0};
    const auto endpoint = "inproc://monitor-" + std::to_string(next++);
    if (zmq_socket_monitor(watched.handle(), endpoint.c_str(), kinds) != 0) throw zmq::error_t();
    zmq::socket_t monitor(context, zmq::socket_type::pair);
    monitor.set(zmq::sockopt::linger, 0);
    monitor.set(zmq::sockopt::rcvhwm, 0);
    monitor.connect(endpoint);
    return monitor;
}

std::optional<SocketEvent> next_event(zmq::socket_t& monitor) {
    zmq::message_t frame;
    if (!receive_frame(monitor, frame)) return std::nullopt;
    SocketEvent event;
    if (frame.size() >= 6) {
        std::uint16_t kind = 0;
        std::int32_t value = 0;
        std::memcpy(&kind, frame.data(), sizeof kind);
        std::memcpy(&value, static_cast<const char*>(frame.data()) + sizeof kind, sizeof value);
        event = {kind, value};
    }
    // The second frame contains the endpoint.
    while (frame.more() && receive_frame(monitor, frame)) {
    }
    return event;
}

void close_watched(zmq::socket_t& watched, zmq::socket_t& monitor) {
    if (watched.handle() != nullptr) zmq_socket_monitor(watched.handle(), nullptr, 0);
    monitor.close();
    watched.close();
}

std::uint64_t wire_bytes(std::size_t frame, bool is_encrypted) {
    // Name, number, checksum and flags of a MESSAGE command (CurveZMQ).
    if (is_encrypted) frame += 33;
    return frame + (frame > 255 ? 9 : 2);
}

std::optional<TcpFlow> flow_of(int descriptor) {
    tcp_info info{};
    socklen_t size = sizeof info;
    constexpr auto needed =
        offsetof(tcp_info, tcpi_bytes_received) + sizeof(info.tcpi_bytes_received);
    if (getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 || size < needed)
        return std::nullopt;
    int unread = 0;
    if (ioctl(descriptor, SIOCINQ, &unread) != 0) return std::nullopt;
    TcpFlow flow{info.tcpi_bytes_received, static_cast<std::uint64_t>(unread),
                 info.tcpi_bytes_acked};
    if (std::max(info.tcpi_retransmits, info.tcpi_probes) >= repeated)
        flow.unanswered = std::chrono::milliseconds(info.tcpi_last_ack_recv);
    return flow;
}

std::optional<std::uint64_t> cookie_of(int descriptor) {
    std::uint64_t cookie = 0;
    socklen_t size = sizeof cookie;
    if (getsockopt(descriptor, SOL_SOCKET, SO_COOKIE, &cookie, &size) != 0) return std::nullopt;
    return cookie;
}

bool has_hung_up(int descriptor) {
    pollfd item{.fd = descriptor, .events = POLLRDHUP, .revents = 0};
    return ::poll(&item, 1, 0) == 1;
}

void shut(int descriptor) {
    // With linger 0 the other side is told at once. Otherwise a client whose window was closed
    // would keep trying for a minute.
    const linger none{1, 0};
    (void)setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &none, sizeof none);
    (void)shutdown(descriptor, SHUT_RDWR);
}

}  // namespace dynamo
