#include "daemon/shell/transport/link.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "daemon/shell/transport/gate.h"

namespace dynamo {
namespace {

/// A refusal counts for this long; this also limits how often a peer that is down is contacted.
constexpr auto fresh = std::chrono::milliseconds(10);
/// A peer that acknowledges nothing for this long is unreachable. Its kernel sends
/// acknowledgements, so a daemon that is only busy or paused is not affected.
constexpr auto longest_peer_silence = std::chrono::seconds(3);
constexpr auto peer_look_interval = std::chrono::milliseconds(250);
/// Time between two lookups of a name whose host does not answer.
constexpr auto lookup_interval = std::chrono::seconds(2);
/// The same while it is connected.
constexpr auto lookup_interval_if_connected = std::chrono::seconds(10);

constexpr std::string_view nobody = "no daemon listens for peers there";
constexpr std::string_view silent = "the host does not answer";
constexpr std::string_view unknown = "no name server or hosts file knows the name";
constexpr std::string_view locked =
    "it does not accept this node's key, or has none of the keys that --access names for peers";
constexpr std::string_view closed =
    "it did not finish the handshake; it may hang, or accept only nodes with a --key";
constexpr std::string_view no_socket = "this daemon has no descriptors left for it";

}  // namespace

Link::Link(zmq::context_t& context, Resolver& resolver, Address address, const LinkOptions& options,
           LinkCounters& counters)
    : context_(context),
      resolver_(resolver),
      address_(std::move(address)),
      options_(options),
      counters_(counters),
      last_used_(Clock::now()) {
    if (is_numeric(address_.host)) hosts_.push_back(address_.host);
    connect_anew();
}

Link::~Link() { close_watched(socket_, monitor_); }

// -------------------------------------------------------------------------------------- connecting

void Link::look_up() {
    if (lookup_ || Clock::now() < next_lookup_ || is_numeric(address_.host)) return;
    lookup_ = resolver_.begin(address_.host);
}

/// Returns true if the name turned out to be unknown.
bool Link::take_addresses() {
    if (state_ == State::connecting && hosts_.empty()) look_up();
    if (!lookup_ || !lookup_->is_done) return false;
    const auto lookup = std::exchange(lookup_, nullptr);
    next_lookup_ = Clock::now() + lookup_interval;
    // Name servers often return the same addresses in another order.
    const bool is_news =
        !lookup->hosts.empty() && !std::ranges::is_permutation(lookup->hosts, hosts_);
    const bool has_moved = is_news && std::ranges::count(lookup->hosts, host_) == 0;
    if (is_news) hosts_ = lookup->hosts;
    if (hosts_.empty()) {
        lose(unknown);
        return true;
    }
    if (has_moved || (is_news && state_ != State::connected)) connect_anew();
    return false;
}

void Link::connect_anew() {
    state_ = State::connecting;
    next_host_ = 0;
    if (hosts_.empty())
        look_up();
    else
        connect_to_next();
}

/// Each attempt has its own socket, so that events of older attempts cannot be mistaken for its
/// own.
void Link::connect_to_next() {
    tried_offers_ = 0;
    connect_to(hosts_[next_host_++]);
}

std::vector<std::string> Link::offers() const {
    if (options_.keys == nullptr) return {""};
    auto offers = options_.keys->access.peers();
    if (options_.keys->only_offered || options_.keys->allow_insecure) offers.emplace_back();
    return offers;
}

/// Returns false if the host has refused all of them.
bool Link::try_next_offer() {
    if (++tried_offers_ >= offers().size()) return false;
    connect_to(hosts_[next_host_ - 1]);
    return true;
}

void Link::connect_to(const std::string& host) {
    close_watched(socket_, monitor_);
    try {
        open(host);
        host_ = host;
        state_ = State::connecting;
    } catch (const zmq::error_t&) {
        // The next frame that is sent tries again.
        close_watched(socket_, monitor_);
        lose(no_socket);
    }
}

void Link::open(const std::string& host) {
    socket_ = zmq::socket_t(context_, zmq::socket_type::dealer);
    if (socket_.get(zmq::sockopt::fd) >= options_.descriptor_ceiling) throw zmq::error_t(EMFILE);
    set_common(socket_);
    socket_.set(zmq::sockopt::affinity, thread_of_peers);
    // A message is accepted only if there is a connection for it.
    socket_.set(zmq::sockopt::immediate, true);
    socket_.set(zmq::sockopt::connect_timeout, 2000);
    socket_.set(zmq::sockopt::reconnect_ivl, 50);
    socket_.set(zmq::sockopt::reconnect_ivl_max, 1000);
    // High enough that only the count of bytes decides what waits.
    socket_.set(zmq::sockopt::sndhwm, 65536);
    // Peers never send anything back over this socket.
    socket_.set(zmq::sockopt::rcvhwm, 1);
    socket_.set(zmq::sockopt::maxmsgsize, std::int64_t{1024});
    const auto all = offers();
    offer_ = all[(good_offer_ + tried_offers_) % all.size()];
    if (!offer_.empty()) identify_socket(socket_, options_.keys->own, offer_);
    monitor_ = open_monitor(
        context_, socket_,
        ZMQ_EVENT_CONNECTED | ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_CONNECT_RETRIED |
            ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_HANDSHAKE_FAILED_AUTH |
            ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL | ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL);
    events_.watch(monitor_);
    socket_.connect(endpoint_of({host, address_.port}));
}

void Link::on_access() {
    const auto all = offers();
    if (std::ranges::find(all, offer_) != all.end()) return;
    lose(locked);
    connect_anew();
}

void Link::add_to(Poll& poll) {
    if (monitor_.handle() != nullptr) poll.add(events_);
    // libzmq signals that a socket takes messages again as it signals a message.
    if (!waiting_.empty() && state_ == State::connected) poll.add(socket_.get(zmq::sockopt::fd));
}

// ----------------------------------------------------------------------------------------- sending

bool Link::send(wire::Frames frames) {
    last_used_ = Clock::now();
    if (is_refused() && last_used_ - refused_at_ > fresh) connect_anew();
    // An outdated answer may have led to another daemon, which has taken over the peer's address.
    if (host_ != address_.host &&
        last_used_ > next_lookup_ + (lookup_interval_if_connected - lookup_interval))
        look_up();
    const auto bytes = wire_bytes(frames, options_.keys != nullptr);
    // A long frame may be larger than the whole budget, so it needs only the room of a usual one.
    const auto needed = std::min<std::uint64_t>(bytes, wire::max_frame_bytes);
    const bool is_long = bytes > needed;
    std::uint64_t backlog = waiting_bytes_ + in_socket();
    // Usual frames do not count what is left of the last long one, or all would be dropped until
    // the peer has it. Frames leave in order, so it lies right before those that came after it.
    if (!is_long) backlog -= std::min(long_frame_, backlog - std::min(backlog, after_long_frame_));
    if (backlog + needed > options_.memory) {
        ++counters_.dropped;
        return false;
    }
    if (is_long) long_frame_ = bytes;
    after_long_frame_ = is_long ? 0 : after_long_frame_ + bytes;
    if (waiting_.empty() && try_send(frames)) return true;
    waiting_bytes_ += bytes;
    waiting_.push_back(std::move(frames));
    return true;
}

bool Link::try_send(wire::Frames& frames) {
    const auto bytes = wire_bytes(frames, !offer_.empty());
    if (socket_.handle() == nullptr || !send_message(socket_, frames)) return false;
    sent_ += bytes;
    ++counters_.messages_out;
    counters_.bytes_out += bytes;
    return true;
}

/// Returns the bytes in libzmq and the kernel that the peer's kernel has not acknowledged.
std::uint64_t Link::in_socket() {
    if (sent_ - fetched_ < options_.memory / 4) return sent_ - fetched_;
    if (const auto flow = flow_of(descriptor_)) fetched_ = flow->fetched;
    // The kernel also counts the handshake.
    sent_ = std::max(sent_, fetched_);
    return sent_ - fetched_;
}

// --------------------------------------------------------------------------------------- following

bool Link::follow() {
    bool lost = take_addresses();
    while (monitor_.handle() != nullptr && events_.may_have()) {
        const auto event = next_event(monitor_);
        if (!event) {
            events_.emptied();
            break;
        }
        lost = take_event(*event) || (lost && state_ != State::connected);
    }
    if (is_silent()) {
        lose(silent);
        connect_anew();
        lost = true;
    }
    // This reads the signal. A send alone does not always do that.
    if (!waiting_.empty() && socket_.handle() != nullptr) (void)socket_.get(zmq::sockopt::events);
    while (!waiting_.empty()) {
        const auto bytes = wire_bytes(waiting_.front(), options_.keys != nullptr);
        if (!try_send(waiting_.front())) break;
        waiting_bytes_ -= bytes;
        waiting_.pop_front();
    }
    return lost;
}

/// Returns true if the event means that the peer cannot be reached.
bool Link::take_event(const SocketEvent& event) {
    switch (event.kind) {
        case ZMQ_EVENT_CONNECTED:
            state_ = State::connecting;
            descriptor_ = event.value;
            sent_ = 0;
            fetched_ = 0;
            return false;
        case ZMQ_EVENT_HANDSHAKE_SUCCEEDED:
            state_ = State::connected;
            lost_ = false;
            good_offer_ = (good_offer_ + std::exchange(tried_offers_, 0)) % offers().size();
            // The other addresses come later when the link has to connect again.
            std::swap(hosts_.front(), hosts_[next_host_ - 1]);
            next_host_ = 1;
            return false;
        case ZMQ_EVENT_HANDSHAKE_FAILED_AUTH:
        case ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL:
        case ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL:
            if (try_next_offer()) return is_refused();
            [[fallthrough]];
        default:
            if (state_ == State::connecting && next_host_ < hosts_.size()) {
                connect_to_next();
                return is_refused();
            }
            lose(tried_offers_ == 0 ? nobody : options_.keys == nullptr ? closed : locked);
            return true;
    }
}

bool Link::refuses_key() const { return lost_ && (trouble_ == locked || trouble_ == closed); }

bool Link::is_silent() {
    if (state_ != State::connected || Clock::now() < next_look_) return false;
    const auto flow = flow_of(descriptor_);
    if (flow && flow->unanswered > longest_peer_silence) return true;
    next_look_ = Clock::now() + peer_look_interval;
    return false;
}

void Link::lose(std::string_view trouble) {
    if (!std::exchange(lost_, true)) ++counters_.losses;
    state_ = State::refused;
    trouble_ = trouble;
    refused_at_ = Clock::now();
    counters_.dropped += waiting_.size();
    waiting_.clear();
    waiting_bytes_ = 0;
    descriptor_ = -1;
    sent_ = 0;
    fetched_ = 0;
    // The host may have a new address.
    look_up();
}

}  // namespace dynamo
