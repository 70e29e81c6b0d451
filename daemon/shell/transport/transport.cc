#include "daemon/shell/transport/transport.h"

#include <fmt/format.h>
#include <sys/epoll.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <limits>
#include <map>
#include <set>
#include <utility>
#include <zmq.hpp>

#include "daemon/shell/process/process.h"
#include "daemon/shell/transport/calls.h"
#include "daemon/shell/transport/gate.h"
#include "daemon/shell/transport/inbox.h"
#include "daemon/shell/transport/link.h"
#include "daemon/shell/transport/listener.h"
#include "daemon/shell/transport/resolver.h"
#include "daemon/shell/transport/socket.h"
#include "libdynamo/os/descriptor.h"

namespace dynamo {

namespace {

constexpr auto guard_interval = std::chrono::milliseconds(100);
/// How often clients that had much to fetch are looked at.
constexpr auto slow_interval = std::chrono::milliseconds(2);
constexpr auto access_interval = std::chrono::seconds(1);
/// A link that was not used for this long is closed.
constexpr auto link_patience = std::chrono::minutes(10);
constexpr int most_sockets = 65536;

/// For libzmq's threads, both listening sockets and their monitors.
constexpr int own_descriptors = 27;
/// A peer takes four: one for its connection to us, three for ours to it.
constexpr int least_for_peers = 16;
constexpr int most_for_peers = 1024;

/// How the descriptors below the process's limit are divided.
struct Descriptors {
    int limit = 0;
    int for_links = 0;    ///< higher ones are for storage and other uses
    int for_clients = 0;  ///< higher ones are for peers as well
    int clients = 0;      ///< number of clients that fit
    int others = 0;       ///< used neither for clients nor for peers

    /// Returns the limit that is enough for this many clients.
    [[nodiscard]] int limit_for(std::size_t count) const {
        const auto most = static_cast<std::size_t>(std::numeric_limits<int>::max() / 2);
        const auto clients_then = static_cast<int>(std::min(count, most));
        return others + clients_then + share_of_peers(clients_then + clients_then / 7 + 1);
    }
    /// Returns the peers' part of the descriptors for clients and peers.
    [[nodiscard]] static int share_of_peers(int both) {
        return std::clamp(both / 8, least_for_peers, most_for_peers);
    }
};

Descriptors share_descriptors(int kept) {
    Descriptors shares;
    shares.limit = descriptor_limit();
    const int ours = open_descriptors() + own_descriptors;
    shares.others = ours + kept;
    // Few nodes open as many files as they may, so a low limit is shared instead of refused.
    kept = std::min(kept, shares.limit / 2);
    const int both = shares.limit - ours - kept;
    const int peers = Descriptors::share_of_peers(both);
    shares.for_links = shares.limit - kept;
    shares.for_clients = shares.for_links - peers;
    shares.clients = both - peers;
    return shares;
}

}  // namespace

struct Transport::Parts {
    struct Peer {
        std::unique_ptr<Link> link;
        NodeId node;           ///< the node that was last addressed there
        bool is_told = false;  ///< it was logged that the address cannot be reached
        int rests_on = -1;     ///< its descriptor in `resting`
    };
    using Links = std::map<std::string, Peer>;  // by address

    Parts(const TransportOptions& options, const Descriptors& shares, Log& its_log)
        : log(its_log),
          descriptors(shares),
          most_clients(options.max_clients),
          keys(options.keys),
          resolver(options.look_up ? options.look_up : look_up),
          link_options{options.peer_memory, shares.for_links, keys ? &*keys : nullptr},
          clients(context,
                  {.who = "client",
                   .address = options.listen,
                   .max_connections = options.max_clients,
                   .memory = options.client_memory,
                   .descriptor_ceiling = shares.for_clients,
                   .keys = guarding(),
                   .least = Role::client,
                   .thread = thread_of_clients},
                  its_log),
          peers(context,
                {.who = "peer",
                 .address = options.listen_peer,
                 .max_frame_bytes = wire::max_peer_frame_bytes,
                 .descriptor_ceiling = shares.for_links,
                 .keys = guarding(),
                 .least = Role::peer,
                 .thread = thread_of_peers},
                its_log),
          refused(refused_for_descriptors()) {
        if (guarding() != nullptr) gate.emplace(context, keys->access);
    }

    /// Returns the keys if this node accepts only those who have one.
    [[nodiscard]] const TransportKeys* guarding() const {
        return keys && !keys->only_offered ? &*keys : nullptr;
    }
    [[nodiscard]] Result<void> check_gate();
    void look_at_access();
    void wake(Links::iterator link);
    void wake_all();
    /// Returns false if the link has to stay awake.
    [[nodiscard]] bool rest(Peer& peer) const;

    // libzmq fixes the limit at its first socket, which is the gate's.
    zmq::context_t context{io_threads, most_sockets};
    Log& log;
    Descriptors descriptors;
    std::size_t most_clients;
    std::optional<TransportKeys> keys;
    std::optional<Gate> gate;
    Resolver resolver;
    LinkOptions link_options;
    Listener clients;
    Listener peers;
    Links links;
    /// A step costs the same with any number of peers: it looks only at these links. Those that are
    /// connected and have nothing to send share one descriptor.
    std::vector<Links::iterator> awake;
    Descriptor resting{::epoll_create1(EPOLL_CLOEXEC)};
    LinkCounters link_counters;
    std::set<NodeId> unreachable;
    bool has_new_access = false;
    Poll poll;
    std::chrono::steady_clock::time_point next_guard{};
    std::chrono::steady_clock::time_point next_access{};
    std::uint64_t refused;  // connections for lack of descriptors that were logged
};

Result<void> Transport::Parts::check_gate() {
    if (!gate) return {};
    for (const Address& address : {clients.address(), peers.address()})
        if (!gate->refuses_strangers(address, keys->own))
            return fail(Code::internal,
                        fmt::format("a connection to {} with an unknown key was not refused; the "
                                    "daemon does not start without that protection",
                                    to_string(address)));
    return {};
}

void Transport::Parts::wake(Links::iterator link) {
    const int descriptor = std::exchange(link->second.rests_on, -1);
    if (descriptor < 0) return;
    (void)::epoll_ctl(resting.get(), EPOLL_CTL_DEL, descriptor, nullptr);
    awake.push_back(link);
}

void Transport::Parts::wake_all() {
    for (auto link = links.begin(); link != links.end(); ++link) wake(link);
}

bool Transport::Parts::rest(Peer& peer) const {
    const int descriptor = peer.link->rests_on();
    epoll_event event{.events = EPOLLIN, .data = {}};
    if (descriptor < 0 || ::epoll_ctl(resting.get(), EPOLL_CTL_ADD, descriptor, &event) != 0)
        return false;
    peer.rests_on = descriptor;
    return true;
}

/// An operator may have added a key, or taken one away.
void Transport::Parts::look_at_access() {
    const auto now = std::chrono::steady_clock::now();
    if (!keys || now < next_access) return;
    next_access = now + access_interval;
    const auto looked = keys->access.look();
    has_new_access = has_new_access || looked.value_or(false);
    // Each error is its own kind: an invalid file is reported once, and must not be left out.
    if (!looked)
        log.write_rarely(looked.error().message, Severity::error,
                         looked.error().message + "; the keys before this change stay in force");
    if (!looked.value_or(false)) return;
    wake_all();
    for (auto& [address, peer] : links) peer.link->on_access();
    log.write(Severity::info, "the --access file has changed and is in force");
}

Transport::Transport(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

Transport::~Transport() = default;

Result<std::unique_ptr<Transport>> Transport::open(const TransportOptions& options, Log& log) {
    const auto shares = share_descriptors(options.descriptors_kept);
    if (shares.clients < 1)
        return fail(Code::storage,
                    fmt::format("the limit of open files, {}, leaves none for clients; {}",
                                shares.limit, how_to_raise_descriptor_limit(shares.limit_for(1))));
    if (static_cast<std::size_t>(shares.clients) < options.max_clients)
        log.write(
            Severity::info,
            fmt::format("the limit of open files, {}, is enough for {} clients; for the {} of "
                        "--max-clients, {}",
                        shares.limit, shares.clients, options.max_clients,
                        how_to_raise_descriptor_limit(shares.limit_for(options.max_clients))));
    try {
        auto parts = std::make_unique<Parts>(options, shares, log);
        if (const auto bound = parts->clients.bind(); !bound) return std::unexpected(bound.error());
        if (const auto bound = parts->peers.bind(); !bound) return std::unexpected(bound.error());
        if (const auto shut = parts->check_gate(); !shut) return std::unexpected(shut.error());
        return std::unique_ptr<Transport>(new Transport(std::move(parts)));
    } catch (const zmq::error_t& error) {
        return fail(Code::storage, fmt::format("cannot set up sockets: {}", error.what()));
    }
}

const Address& Transport::client_address() const { return parts_->clients.address(); }
const Address& Transport::peer_address() const { return parts_->peers.address(); }

bool Transport::wait(Duration at_most, int descriptor, int other) {
    Poll& poll = parts_->poll;
    poll.clear();
    poll.add(descriptor);
    poll.add(parts_->resolver.descriptor());
    poll.add(parts_->resting.get());
    if (other >= 0) poll.add(other);
    parts_->clients.add_to(poll);
    parts_->peers.add_to(poll);
    if (parts_->gate) parts_->gate->add_to(poll);
    for (const auto link : parts_->awake) link->second.link->add_to(poll);

    const bool guarded = !parts_->clients.is_idle() || !parts_->peers.is_idle();
    auto patience = std::chrono::ceil<std::chrono::milliseconds>(at_most);
    if (guarded) patience = std::min(patience, std::chrono::milliseconds(guard_interval));
    if (parts_->clients.has_slow()) patience = std::min(patience, slow_interval);
    // A signal that is handled elsewhere ends the wait early.
    if (!poll.wait(patience) && errno != EINTR)
        parts_->log.write_rarely("poll", Severity::error,
                                 fmt::format("cannot wait for messages: {}", std::strerror(errno)));
    // The links check their lookups after this, so none is missed.
    if (poll.is_readable(1)) parts_->resolver.clear();
    if (poll.is_readable(2)) {
        parts_->wake_all();
        for (const auto link : parts_->awake) link->second.link->expect_event();
    }
    if (parts_->gate) parts_->gate->answer();
    parts_->look_at_access();
    if (std::chrono::steady_clock::now() >= parts_->next_guard) guard();
    return poll.is_readable(0);
}

void Transport::guard() {
    parts_->next_guard = std::chrono::steady_clock::now() + guard_interval;
    const auto resident = resident_bytes();
    parts_->clients.guard(resident);
    parts_->peers.guard(resident);
    for (auto link = parts_->links.begin(); link != parts_->links.end();) {
        Link& one = *link->second.link;
        const bool is_unused = std::chrono::steady_clock::now() - one.last_used() > link_patience;
        if (is_unused || one.is_silent()) parts_->wake(link);
        if (is_unused) std::erase(parts_->awake, link);
        link = is_unused ? parts_->links.erase(link) : std::next(link);
    }
    const auto refused = refused_for_descriptors();
    if (refused == std::exchange(parts_->refused, refused)) return;
    const auto& shares = parts_->descriptors;
    parts_->log.write_rarely(
        "descriptors", Severity::warning,
        fmt::format("refuses new connections: the limit of open files, {}, is nearly reached, and "
                    "the rest is reserved for storage; {}",
                    shares.limit,
                    how_to_raise_descriptor_limit(shares.limit_for(std::max(
                        parts_->most_clients, 2 * static_cast<std::size_t>(shares.clients))))));
}

bool Transport::receive_clients(std::size_t messages, std::size_t bytes, const Take& take) {
    return parts_->clients.receive(messages, bytes, take);
}

bool Transport::receive_peers(std::size_t messages, std::size_t bytes, const Take& take) {
    return parts_->peers.receive(messages, bytes, take);
}

void Transport::allow_long_replies(ClientHandle client) {
    parts_->clients.allow_long_replies(client);
}

bool Transport::send_client(ClientHandle client, wire::Frames frames) {
    return parts_->clients.send(client, std::move(frames));
}

bool Transport::send_stray(ClientHandle client, wire::Frames frames) {
    return parts_->peers.send(client, std::move(frames));
}

bool Transport::send_peer(const std::string& address, const NodeId& node, wire::Frames frames) {
    const auto link = parts_->links.try_emplace(address).first;
    auto& peer = link->second;
    if (!peer.link) {
        try {
            const auto parsed = parse_address(address, default_peer_port);
            if (!parsed) throw zmq::error_t(EINVAL);
            peer.link = std::make_unique<Link>(parts_->context, parts_->resolver, *parsed,
                                               parts_->link_options, parts_->link_counters);
            parts_->awake.push_back(link);
        } catch (const zmq::error_t& error) {
            parts_->log.write_rarely(
                "link", Severity::warning,
                fmt::format("cannot connect to the peer address '{}': {}", address, error.what()));
            parts_->links.erase(address);
            ++parts_->link_counters.dropped;
            if (!node.is_none()) parts_->unreachable.insert(node);
            return false;
        }
    }
    if (!node.is_none() && peer.node != node) {
        // The node may have had another address before: a refusal there does not count any more.
        for (auto& [its_address, other] : parts_->links)
            if (other.node == node) other.node = {};
        peer.node = node;
    }
    const bool taken = peer.link->send(std::move(frames));
    if (peer.link->rests_on() < 0) parts_->wake(link);
    // The refusal is new: after an older one the link would have connected again.
    if (peer.link->is_refused() && !node.is_none()) parts_->unreachable.insert(node);
    return taken;
}

Transport::Noticed Transport::take_noticed() {
    parts_->clients.follow();
    parts_->peers.follow();
    (void)parts_->peers.take_gone();
    std::erase_if(parts_->awake, [this](Parts::Links::iterator link) {
        auto& [address, peer] = *link;
        const bool lost = peer.link->follow();
        if (lost && !peer.node.is_none()) parts_->unreachable.insert(peer.node);
        if (lost && !std::exchange(peer.is_told, true))
            parts_->log.write(Severity::warning,
                              fmt::format("cannot reach the peer address {}: {}; keeps trying",
                                          address, peer.link->trouble()));
        if (peer.link->is_connected()) peer.is_told = false;
        return parts_->rest(peer);
    });
    Noticed noticed;
    noticed.gone = parts_->clients.take_gone();
    noticed.paces = parts_->clients.take_paces();
    noticed.unreachable.assign(parts_->unreachable.begin(), parts_->unreachable.end());
    parts_->unreachable.clear();
    noticed.has_new_access = std::exchange(parts_->has_new_access, false);
    return noticed;
}

std::string Transport::address_of(ClientHandle client) const {
    return parts_->clients.address_of(client);
}

std::string Transport::access_digest() const {
    return parts_->keys ? parts_->keys->access.digest() : "";
}

bool Transport::refuses_key(const NodeId& node) const {
    return std::ranges::any_of(parts_->links, [&](const auto& entry) {
        return entry.second.node == node && entry.second.link->refuses_key();
    });
}

const ListenerCounters& Transport::client_counters() const { return parts_->clients.counters(); }
const ListenerCounters& Transport::peer_counters() const { return parts_->peers.counters(); }
const LinkCounters& Transport::link_counters() const { return parts_->link_counters; }
std::size_t Transport::client_connections() const { return parts_->clients.connections(); }

}  // namespace dynamo
