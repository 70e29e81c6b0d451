// Functions that all sockets share: settings, connection events, and the kernel's counters.
//
// Threads: thread-safe
// Errors:  opening and configuring throw zmq::error_t, which the transport's own files catch
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <zmq.hpp>

#include "libdynamo/base/address.h"
#include "libdynamo/wire/frames.h"

namespace dynamo {

/// libzmq's I/O threads, as values of ZMQ_AFFINITY. Peers have their own, so that a node answers
/// other coordinators whatever its clients send.
inline constexpr int io_threads = 2;
inline constexpr std::uint64_t thread_of_peers = 1;
inline constexpr std::uint64_t thread_of_clients = 2;

/// Returns "tcp://host:port", the form that libzmq expects.
[[nodiscard]] std::string endpoint_of(const Address& address);

/// Sets the limits and timeouts that every socket has.
void set_common(zmq::socket_t& socket);

/// Returns false if no frame is available now.
[[nodiscard]] bool receive_frame(zmq::socket_t& socket, zmq::message_t& frame);
/// Returns false, with errno set, if the frame was not accepted: EAGAIN at a high-water mark or
/// without a connection, EHOSTUNREACH if a ROUTER does not know the routing id.
[[nodiscard]] bool send_frame(zmq::socket_t& socket, BytesView frame, bool more);
/// Sends the three frames of a message, after any frames that were sent before them. A large body
/// is not copied: libzmq gets its memory, and `frames` keeps it only if this returns false.
[[nodiscard]] bool send_message(zmq::socket_t& socket, wire::Frames& frames);
/// Returns the bytes that such a message takes on the wire.
[[nodiscard]] std::uint64_t wire_bytes(const wire::Frames& frames, bool is_encrypted);

struct SocketEvent {
    int kind = 0;   ///< ZMQ_EVENT_…
    int value = 0;  ///< a descriptor, mostly
};
/// Opens a socket that delivers the connection events of `watched`. It has no limit, so that
/// libzmq's thread never waits for us.
[[nodiscard]] zmq::socket_t open_monitor(zmq::context_t& context, zmq::socket_t& watched,
                                         int kinds);
/// Returns the next event; none if there is none now.
[[nodiscard]] std::optional<SocketEvent> next_event(zmq::socket_t& monitor);
/// Closes both, without waiting.
void close_watched(zmq::socket_t& watched, zmq::socket_t& monitor);

/// Returns the bytes that a frame takes on the wire, with or without encryption.
[[nodiscard]] std::uint64_t wire_bytes(std::size_t frame, bool is_encrypted = false);

/// The kernel's counters of a TCP connection.
struct TcpFlow {
    std::uint64_t received = 0;
    std::uint64_t unread = 0;   ///< of those received
    std::uint64_t fetched = 0;  ///< sent and acknowledged
    /// How long the other kernel has not acknowledged sent data, although it was repeated several
    /// times. Zero if it answers, even if only to say that its program does not read.
    std::chrono::milliseconds unanswered{0};
};
/// Returns none if the descriptor is no connection (any more) or the kernel does not count.
[[nodiscard]] std::optional<TcpFlow> flow_of(int descriptor);
/// Returns the kernel's id of a socket, which is never reused; none if `descriptor` is no socket.
[[nodiscard]] std::optional<std::uint64_t> cookie_of(int descriptor);
/// Returns whether the other side has closed the connection, even if its bytes are still unread.
[[nodiscard]] bool has_hung_up(int descriptor);
/// Ends a connection; libzmq's thread notices that and cleans up.
void shut(int descriptor);

}  // namespace dynamo
