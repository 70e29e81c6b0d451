#include "libdynamo/client/channel/dealer.h"

#include <sys/socket.h>
#include <zmq.h>

#include <atomic>
#include <cerrno>
#include <cstring>
#include <tuple>

namespace dynamo {

namespace {

// libzmq would reconnect by itself, and messages for the old connection would go to the new one.
// This cannot be switched off without losing the event of a refusal, but the interval can be set:
// to a day.
constexpr int reconnect_ms = 24 * 3600 * 1000;
// The kernel finds a host that is gone. libzmq's heartbeats would wait behind a large frame on a
// slow link, and end the connection.
constexpr int keepalive_s = 2;
constexpr int unacknowledged_ms = 10'000;
// Larger than any frame that a daemon may send, so only a faulty peer reaches it.
constexpr std::int64_t max_message_bytes =
    static_cast<std::int64_t>(wire::max_reply_frame_bytes) + 65536;

// Only a successful handshake counts, not a connection or a writable socket: libzmq takes any peer
// that does not greet in the ZMTP way for one that speaks its first version.
constexpr int watched_events =
    ZMQ_EVENT_CONNECTED | ZMQ_EVENT_CONNECT_DELAYED | ZMQ_EVENT_CONNECT_RETRIED | ZMQ_EVENT_CLOSED |
    ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL |
    ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL | ZMQ_EVENT_HANDSHAKE_FAILED_AUTH;

/// Repeats a call until no signal interrupts it. Returns 0 or more when it succeeded.
template <typename Call>
int uninterrupted(const Call& call) {
    int result = call();
    while (result < 0 && zmq_errno() == EINTR) result = call();
    return result;
}

template <typename Value>
void set(void* socket, int option, Value value) {
    zmq_setsockopt(socket, option, &value, sizeof value);
}

bool connect(void* socket, const std::string& endpoint) {
    return uninterrupted([&] { return zmq_connect(socket, endpoint.c_str()); }) == 0;
}

bool send_part(void* socket, std::string_view part, int flags) {
    return uninterrupted([&] {
               return zmq_send(socket, part.data(), part.size(), flags | ZMQ_DONTWAIT);
           }) >= 0;
}

/// Returns the frames of a message that has arrived; empty when there is none.
std::vector<std::string> read(void* socket) {
    std::vector<std::string> parts;
    zmq_msg_t part;
    zmq_msg_init(&part);
    do {
        if (uninterrupted([&] { return zmq_msg_recv(&part, socket, ZMQ_DONTWAIT); }) < 0) {
            parts.clear();
            break;
        }
        parts.emplace_back(static_cast<const char*>(zmq_msg_data(&part)), zmq_msg_size(&part));
    } while (zmq_msg_more(&part) != 0);
    zmq_msg_close(&part);
    return parts;
}

/// Returns a unique number of the socket; 0 when the descriptor is closed, or is not a socket.
std::uint64_t cookie_of(int descriptor) {
    std::uint64_t cookie = 0;
    socklen_t size = sizeof cookie;
    return ::getsockopt(descriptor, SOL_SOCKET, SO_COOKIE, &cookie, &size) == 0 ? cookie : 0;
}

/// Returns whether a message has arrived; if not, its descriptor becomes readable when that may
/// have changed.
bool is_readable(void* socket) {
    int events = 0;
    std::size_t size = sizeof events;
    uninterrupted([&] { return zmq_getsockopt(socket, ZMQ_EVENTS, &events, &size); });
    return (events & ZMQ_POLLIN) != 0;
}

pollfd descriptor_of(void* socket) {
    int descriptor = -1;
    std::size_t size = sizeof descriptor;
    zmq_getsockopt(socket, ZMQ_FD, &descriptor, &size);
    return {descriptor, POLLIN, 0};
}

}  // namespace

Dealer::Dealer(const std::shared_ptr<ChannelContext>& context, const Address& address,
               std::chrono::milliseconds patience, const Keys* keys)
    : context_(context) {
    if (!context_ || !open(address, patience, keys)) fate_ = Fate::no_socket;
}

void Dealer::Close::operator()(void* socket) const { zmq_close(socket); }

Dealer::~Dealer() {
    if (context_ && !context_->is_own()) {
        // It belongs to the parent: a forked process has no thread that could close it.
        std::ignore = dealer_.release();
        std::ignore = monitor_.release();
    }
    // The monitor's writing end first; otherwise libzmq's thread would write to a socket that is
    // not read.
    if (dealer_) zmq_socket_monitor(dealer_.get(), nullptr, 0);
    monitor_.reset();
}

bool Dealer::open(const Address& address, std::chrono::milliseconds patience, const Keys* keys) {
    dealer_.reset(zmq_socket(context_->handle(), ZMQ_DEALER));
    if (!dealer_) return false;
    void* dealer = dealer_.get();
    set(dealer, ZMQ_LINGER, 0);
    // ZMQ_IMMEDIATE is not set: it would prevent messages from being queued for a missing
    // connection, which send() already does with the help of the monitor. But with it libzmq drops
    // replies that came before the end of a connection, and aborts when the connection ends between
    // two frames of a message that is being read (fq.cpp: "!_more").
    // The caller limits the requests in flight; a limit here would only lose messages unnoticed.
    set(dealer, ZMQ_SNDHWM, 0);
    set(dealer, ZMQ_RCVHWM, 0);
    set(dealer, ZMQ_RECONNECT_IVL, reconnect_ms);
    set(dealer, ZMQ_MAXMSGSIZE, max_message_bytes);
    set(dealer, ZMQ_TCP_KEEPALIVE, 1);
    set(dealer, ZMQ_TCP_KEEPALIVE_IDLE, keepalive_s);
    set(dealer, ZMQ_TCP_KEEPALIVE_INTVL, keepalive_s);
    set(dealer, ZMQ_TCP_MAXRT, unacknowledged_ms);
    set(dealer, ZMQ_IPV6, address.host.find(':') == std::string::npos ? 0 : 1);
    if (patience.count() > 0) {
        set(dealer, ZMQ_CONNECT_TIMEOUT, static_cast<int>(patience.count()));
        set(dealer, ZMQ_HANDSHAKE_IVL, static_cast<int>(patience.count()));
    }

    if (keys != nullptr) {
        const auto set_key = [dealer](int option, const Bytes& key) {
            return zmq_setsockopt(dealer, option, key.data(), key.size()) == 0;
        };
        if (!set_key(ZMQ_CURVE_SERVERKEY, keys->daemon) ||
            !set_key(ZMQ_CURVE_PUBLICKEY, keys->public_key) ||
            !set_key(ZMQ_CURVE_SECRETKEY, keys->secret_key))
            return false;
    }

    static std::atomic<std::uint64_t> serial = 0;
    const std::string name = "inproc://monitor-" + std::to_string(++serial);
    if (uninterrupted([&] { return zmq_socket_monitor(dealer, name.c_str(), watched_events); }) < 0)
        return false;
    monitor_.reset(zmq_socket(context_->handle(), ZMQ_PAIR));
    if (!monitor_) return false;
    set(monitor_.get(), ZMQ_LINGER, 0);
    return connect(monitor_.get(), name) && connect(dealer, "tcp://" + to_string(address));
}

void Dealer::look() {
    if (fate_ != Fate::unchanged) return;
    if (monitor_) {
        read_monitor();
        if (greeted_ && tcp_ >= 0 && fate_ == Fate::unchanged) replace_monitor();
    } else if (cookie_of(tcp_) != cookie_) {
        fate_ = Fate::closed;
    }
}

/// libzmq reports an end to the monitor before it closes the descriptor. So if the descriptor
/// belongs to another socket by now, the end is among the remaining events.
void Dealer::replace_monitor() {
    cookie_ = cookie_of(tcp_);
    // Closed, or a system without socket cookies: the monitor stays.
    if (cookie_ == 0) return;
    zmq_socket_monitor(dealer_.get(), nullptr, 0);
    read_monitor();
    monitor_.reset();
    is_drained_ = false;
}

void Dealer::read_monitor() {
    // An event has two frames: its number and a value, then the address.
    for (auto event = read(monitor_.get()); !event.empty(); event = read(monitor_.get())) {
        std::uint16_t number = 0;
        std::uint32_t value = 0;
        if (event.front().size() < sizeof number + sizeof value) continue;
        std::memcpy(&number, event.front().data(), sizeof number);
        std::memcpy(&value, event.front().data() + sizeof number, sizeof value);
        if (fate_ != Fate::unchanged) continue;
        switch (number) {
            case ZMQ_EVENT_CONNECT_DELAYED:
                was_tried_ = true;
                break;
            case ZMQ_EVENT_CONNECTED:
                tcp_ = static_cast<int>(value);
                break;
            case ZMQ_EVENT_CLOSED:
                had_socket_ = true;
                break;
            case ZMQ_EVENT_HANDSHAKE_SUCCEEDED:
                greeted_ = true;
                break;
            case ZMQ_EVENT_CONNECT_RETRIED:
                fate_ = was_tried_    ? Fate::refused
                        : had_socket_ ? Fate::unroutable
                                      : Fate::no_socket;
                break;
            case ZMQ_EVENT_DISCONNECTED:
                fate_ = Fate::closed;
                break;
            case ZMQ_EVENT_HANDSHAKE_FAILED_AUTH:
                fate_ = Fate::unknown_key;
                break;
            case ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL:
                fate_ = value == ZMQ_PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH ? Fate::mismatched
                                                                            : Fate::foreign;
                break;
            default:
                fate_ = Fate::foreign;
                break;
        }
    }
}

void Dealer::reset_on_close() {
    look();
    if (fate_ != Fate::unchanged || tcp_ < 0 || !context_->is_own()) return;
    const linger at_once{.l_onoff = 1, .l_linger = 0};
    (void)::setsockopt(tcp_, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
}

bool Dealer::send(const wire::Frames& frames) {
    is_drained_ = false;
    if (!dealer_ || !send_part(dealer_.get(), wire::magic, ZMQ_SNDMORE)) return false;
    // From here on the message may have been sent, so the result must not deny it.
    std::ignore = send_part(dealer_.get(), frames.header, ZMQ_SNDMORE) &&
                  send_part(dealer_.get(), frames.body, 0);
    return true;
}

std::optional<std::vector<std::string>> Dealer::receive() {
    if (!dealer_) return std::nullopt;
    auto parts = read(dealer_.get());
    is_drained_ = parts.empty();
    if (is_drained_) return std::nullopt;
    return parts;
}

std::vector<pollfd> Dealer::awaited() {
    if (fate_ != Fate::unchanged) return {};
    // To ask costs two system calls. While the monitor runs, nobody may be receiving.
    if (!is_drained_ || monitor_) is_drained_ = !is_readable(dealer_.get());
    if (!is_drained_ || (monitor_ && is_readable(monitor_.get()))) return {};
    std::vector<pollfd> items{descriptor_of(dealer_.get())};
    if (monitor_)
        items.push_back(descriptor_of(monitor_.get()));
    else if (!hung_up_)
        items.push_back({tcp_, POLLRDHUP, 0});
    return items;
}

}  // namespace dynamo
