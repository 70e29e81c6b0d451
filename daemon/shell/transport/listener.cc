#include "daemon/shell/transport/listener.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "daemon/shell/transport/calls.h"
#include "daemon/shell/transport/gate.h"
#include "daemon/shell/transport/socket.h"
#include "libdynamo/os/addresses.h"

namespace dynamo {

namespace {

/// A client with so much to fetch is slow, until it is half. Less would hold up a fast client that
/// is far away.
constexpr std::uint64_t most_unfetched = 8u << 20;
/// The same for a client that has not fetched more than this yet: it may never do so.
constexpr std::uint64_t most_unfetched_at_first = 1u << 20;

/// To look at a slow client takes two system calls. So the next look comes after this part of the
/// time for which it has been slow, or after the longest wait.
constexpr int slow_wait_share = 8;
constexpr std::chrono::steady_clock::duration longest_slow_wait = std::chrono::milliseconds(100);

/// The frames of one message without its routing id. At most four frames are valid; further ones
/// are only counted.
struct Parts {
    std::array<zmq::message_t, 4> frames;
    std::size_t count = 0;
    std::uint64_t octets = 0;

    [[nodiscard]] BytesView view(std::size_t index) const {
        return {static_cast<const char*>(frames[index].data()), frames[index].size()};
    }
};

std::shared_ptr<Parts> receive_parts(zmq::socket_t& socket, bool more, bool is_encrypted) {
    auto memory = std::make_shared<Parts>();
    Parts& parts = *memory;
    zmq::message_t beyond;
    while (more) {
        auto& frame = parts.count < parts.frames.size() ? parts.frames[parts.count] : beyond;
        // libzmq delivers only complete messages: if the first frame is there, so is the rest.
        if (!receive_frame(socket, frame)) break;
        ++parts.count;
        parts.octets += wire_bytes(frame.size(), is_encrypted);
        more = frame.more();
    }
    return memory;
}

/// Returns the message without the delimiter that a REQ socket puts before it.
Received shape(const Parts& parts, bool& delimited) {
    Received received;
    delimited = parts.count > 0 && parts.frames[0].empty();
    const std::size_t first = delimited ? 1 : 0;
    if (parts.count <= first || parts.count > parts.frames.size() ||
        parts.view(first) != wire::magic)
        received.fault = "a message must begin with the frame DYN1";
    else if (parts.count != first + 3)
        received.fault = "a message must have three frames: DYN1, header and body";
    if (received.fault != nullptr) return received;
    received.header = parts.view(first + 1);
    received.body = parts.view(first + 2);
    return received;
}

}  // namespace

Listener::Listener(zmq::context_t& context, ListenerOptions options, Log& log)
    : context_(context), options_(std::move(options)), log_(log) {}

Listener::~Listener() {
    forget_accept_ceiling(listening_);
    close_watched(socket_, monitor_);
}

Result<void> Listener::bind() {
    try {
        socket_ = zmq::socket_t(context_, zmq::socket_type::router);
        set_common(socket_);
        socket_.set(zmq::sockopt::maxmsgsize, static_cast<std::int64_t>(options_.max_frame_bytes));
        socket_.set(zmq::sockopt::affinity, options_.thread);
        if (options_.keys != nullptr) guard_socket(socket_, *options_.keys, options_.least);
        socket_.set(zmq::sockopt::router_mandatory, true);
        // ZMQ_ROUTER_HANDOVER is not used: libzmq never closes the connection that lost its routing
        // id while it keeps sending, so two clients with one id would use up all descriptors.
        socket_.set(zmq::sockopt::backlog, 1024);
        // High enough that only the count of bytes decides which clients are slow.
        socket_.set(zmq::sockopt::sndhwm, 65536);
        // Complete messages that may wait per connection; beyond this the kernel slows the sender
        // down.
        socket_.set(zmq::sockopt::rcvhwm, 64);
        monitor_ = open_monitor(context_, socket_,
                                ZMQ_EVENT_LISTENING | ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_DISCONNECTED);
        socket_.bind(endpoint_.empty() ? endpoint_of(options_.address) : endpoint_);
        // When the socket is bound again, it must get the same address, without another name
        // lookup.
        endpoint_ = socket_.get(zmq::sockopt::last_endpoint);
        options_.address.port = parse_address(endpoint_.substr(endpoint_.find("//") + 2), 0)->port;
        messages_.watch(socket_);
        events_.watch(monitor_);
        bound_ = true;
        follow();
        return {};
    } catch (const zmq::error_t& error) {
        close_watched(socket_, monitor_);
        const auto* advice = error.num() == EADDRINUSE
                                 ? "; is another daemon running? Choose another port, or stop it"
                             : error.num() == EADDRNOTAVAIL
                                 ? "; this machine does not have that address"
                                 : "";
        return fail(Code::storage, fmt::format("cannot listen for {}s on {}: {}{}", options_.who,
                                               to_string(options_.address), error.what(), advice));
    }
}

void Listener::add_to(Poll& poll) {
    if (!bound_) return;
    poll.add(messages_);
    poll.add(events_);
}

bool Listener::receive(std::size_t messages, std::size_t octets,
                       const std::function<void(Received)>& take) {
    if (!bound_) return true;
    if (!messages_.may_have()) {
        drained_since_look_ = true;
        return true;
    }
    follow();
    for (std::uint64_t taken = 0; messages > 0 && taken < octets; --messages) {
        zmq::message_t routing_id;
        if (!receive_frame(socket_, routing_id)) {
            messages_.emptied();
            drained_since_look_ = true;
            return true;
        }
        const auto memory = receive_parts(socket_, routing_id.more(), options_.keys != nullptr);
        Parts& parts = *memory;
        const int descriptor =
            parts.count == 0 ? -1 : zmq_msg_get(parts.frames[0].handle(), ZMQ_SRCFD);

        bool delimited = false;
        auto received = shape(parts, delimited);
        received.memory = memory;
        received.sender = sender_of(routing_id.to_string(), descriptor);
        if (Senders::Sender* const sender = senders_.find(received.sender)) {
            sender->delimited = delimited;
            Connection& connection = connections_.at(sender->descriptor);
            connection.delivered += parts.octets;
            if (connection.hung_up) received.sender = gone_client;
        }
        if (options_.keys != nullptr) {
            const Grant& grant = options_.keys->access.grant_of(sender_key(parts.frames[0]));
            received.role = grant.role;
            received.key_name = grant.name;
            received.limit = grant.limit ? &*grant.limit : nullptr;
        }
        ++taken_since_look_;
        ++counters_.messages_in;
        counters_.bytes_in += parts.octets;
        if (received.fault != nullptr) ++counters_.malformed;
        taken += parts.octets;
        take(std::move(received));
    }
    return false;
}

ClientHandle Listener::sender_of(const Bytes& routing_id, int descriptor) {
    if (const ClientHandle* const known = senders_.known(routing_id)) return *known;
    // The descriptor may have had another connection since the last wait, whose end is not this
    // sender's. libzmq reports both connections before a message of the new one.
    take_events();
    const auto connection = connections_.find(descriptor);
    if (connection == connections_.end() || connection->second.cut) return gone_client;
    // libzmq finds the end only after all messages before it were taken.
    if (connection->second.delivered == 0) connection->second.hung_up = has_hung_up(descriptor);
    return senders_.enter(routing_id, descriptor);
}

void Listener::allow_long_replies(ClientHandle handle) {
    if (Senders::Sender* const sender = senders_.find(handle)) sender->takes_long_replies = true;
}

bool Listener::send(ClientHandle handle, wire::Frames frames) {
    Senders::Sender* const sender = senders_.find(handle);
    if (sender == nullptr) return false;
    // The client would close the connection without a word.
    if (frames.body.size() >
        (sender->takes_long_replies ? wire::max_reply_frame_bytes : wire::max_frame_bytes))
        frames = wire::refuse_long_replies(frames);
    messages_.sent();
    const bool is_encrypted = options_.keys != nullptr;
    const auto bytes =
        wire_bytes(frames, is_encrypted) + (sender->delimited ? wire_bytes(0, is_encrypted) : 0);
    const bool taken = send_frame(socket_, sender->routing_id, true) &&
                       (!sender->delimited || send_frame(socket_, {}, true)) &&
                       send_message(socket_, frames);
    if (!taken) {
        // EHOSTUNREACH: the client has disconnected, and the descriptor may be another's by now.
        if (errno != EHOSTUNREACH)
            cut(sender->descriptor,
                errno == EAGAIN ? "does not fetch its replies" : "could not be sent a reply");
        senders_.forget(handle);
        return false;
    }
    ++counters_.messages_out;
    counters_.bytes_out += bytes;
    // The kernel also counts what libzmq sends by itself, such as answers to heartbeats.
    Connection& connection = connections_.at(sender->descriptor);
    sender->sent = std::max(sender->sent, connection.fetched) + bytes;
    connection.sent_since_look += bytes;
    if (bytes > max_backlog() / 2) {
        connection.long_reply = bytes;
        connection.long_reply_end = sender->sent;
    }
    return fetches(handle, *sender);
}

bool Listener::fetches(ClientHandle handle, const Senders::Sender& sender) {
    if (has_to_fetch(max_backlog() + connections_.at(sender.descriptor).rest_of_long_reply(),
                     sender)) {
        cut(sender.descriptor, "does not fetch its replies");
        senders_.forget(handle);
        return false;
    }
    if (has_to_fetch(patience_with(sender), sender) &&
        slow_.emplace(handle, Slow{Clock::now()}).second)
        paces_.push_back({handle, true});
    return true;
}

std::uint64_t Listener::patience_with(const Senders::Sender& sender) const {
    return std::clamp(connections_.at(sender.descriptor).fetched, most_unfetched_at_first,
                      most_unfetched);
}

bool Listener::has_to_fetch(std::uint64_t bytes, const Senders::Sender& sender) {
    Connection& connection = connections_.at(sender.descriptor);
    if (sender.sent <= connection.fetched + bytes || !options_.can_measure) return false;
    const auto flow = flow_of(sender.descriptor);
    if (!flow) return false;
    connection.fetched = flow->fetched;
    return sender.sent > connection.fetched + bytes;
}

bool Listener::stays_slow(ClientHandle handle, Slow& slow, Clock::time_point now) {
    if (now < slow.next_look) return true;
    slow.next_look = now + std::min((now - slow.since) / slow_wait_share, longest_slow_wait);
    const Senders::Sender* const sender = senders_.find(handle);
    if (sender == nullptr) return false;
    if (has_to_fetch(patience_with(*sender) / 2, *sender)) return true;
    paces_.push_back({handle, false});
    return false;
}

std::vector<Pace> Listener::take_paces() {
    const auto now = Clock::now();
    for (auto at = slow_.begin(); at != slow_.end();)
        at = stays_slow(at->first, at->second, now) ? std::next(at) : slow_.erase(at);
    return std::exchange(paces_, {});
}

// ------------------------------------------------------------------------------------- connections

void Listener::follow() {
    if (bound_ && events_.may_have()) take_events();
}

void Listener::take_events() {
    events_.emptied();
    while (const auto event = next_event(monitor_)) {
        if (event->kind == ZMQ_EVENT_LISTENING) {
            listening_ = event->value;
            set_accept_ceiling(listening_, options_.descriptor_ceiling);
        }
        if (event->kind == ZMQ_EVENT_ACCEPTED) on_accepted(event->value);
        if (event->kind == ZMQ_EVENT_DISCONNECTED) on_closed(event->value);
    }
}

void Listener::on_accepted(int descriptor) {
    // The descriptor may have been reused before the end of its old connection was reported.
    on_closed(descriptor);
    connections_.emplace(descriptor, Connection{cookie_of(descriptor), Clock::now()});
    if (connections_.size() > options_.max_connections)
        cut(descriptor, "is over the limit of connections");
}

void Listener::on_closed(int descriptor) {
    connections_.erase(descriptor);
    senders_.forget_at(descriptor);
}

void Listener::cut(int descriptor, std::string_view why) {
    const auto found = connections_.find(descriptor);
    if (found == connections_.end() || found->second.cut) return;
    if (!found->second.cookie || cookie_of(descriptor) != found->second.cookie) return;
    found->second.cut = true;
    has_cut_ = true;
    last_cut_ = Clock::now();
    shut(descriptor);
    ++counters_.cut;
    log_.write_rarely(options_.who + " cut", Severity::warning,
                      fmt::format("closed a {}'s connection: it {}", options_.who, why));
}

std::string Listener::address_of(ClientHandle handle) {
    const Senders::Sender* const sender = senders_.find(handle);
    return sender != nullptr ? peer_address_of(sender->descriptor) : "";
}

}  // namespace dynamo
