#include "libdynamo/client/channel/channel.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <map>
#include <optional>
#include <utility>

#include "libdynamo/base/address.h"
#include "libdynamo/client/channel/clock.h"
#include "libdynamo/client/channel/dealer.h"
#include "libdynamo/client/channel/lookup.h"
#include "libdynamo/client/channel/mechanism.h"
#include "libdynamo/os/threads.h"

namespace dynamo {

namespace {

using Fate = Dealer::Fate;

// For a name with several addresses: the next one is tried if the handshake takes longer.
constexpr std::chrono::milliseconds address_patience{250};

// When libzmq gives up a connection on which nothing arrives any more, that does not wake a thread
// which waits for the connection's descriptor; and a connection that the peer has closed ends a
// moment after that was noticed.
constexpr Duration longest_sleep = std::chrono::seconds(1);
constexpr Duration until_closed = std::chrono::microseconds(500);

/// One connection, from its start to its end.
struct Connection {
    Address address;                       ///< as requested
    std::optional<Lookup::Hosts> hosts{};  ///< numeric; empty during the lookup
    std::size_t at = 0;                    ///< index of the host that is tried
    /// The first host that did not answer within `address_patience`.
    std::optional<std::string> slow{};
    std::size_t offers = 0;         ///< keys that were tried at this host
    std::string failure{};          ///< the most informative reason of the hosts tried so far
    Code code = Code::unreachable;  ///< of that reason
    Instant began{};
    bool connected = false;  ///< the session has been informed
    bool has_news = false;   ///< found by the last sleep
    std::unique_ptr<Dealer> dealer{};

    [[nodiscard]] bool has_ended() const { return dealer && dealer->fate() != Fate::unchanged; }
};

/// Returns why there was no socket for a connection, with advice for the operator.
std::string why_no_socket(const std::string& host) {
    const int family = host.find(':') == std::string::npos ? AF_INET : AF_INET6;
    const int probe = ::socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const int error = errno;
    if (probe >= 0) ::close(probe);
    if (probe < 0 && error != EMFILE && error != ENFILE)
        return std::string("cannot be connected to: ") + std::strerror(error);
    return "cannot be connected to: this process has too many open files; raise its limit (ulimit "
           "-n), or use fewer clients";
}

bool is_about_keys(Fate fate) {
    return fate == Fate::mismatched || fate == Fate::unknown_key || fate == Fate::other_key;
}

/// Returns why a connection ended during the handshake.
Fate look_again(Fate fate, const Address& address, bool has_key) {
    const std::string mechanism = mechanism_at(address);
    if (mechanism.empty()) return fate == Fate::closed ? fate : Fate::foreign;
    const bool wants_key = mechanism != "NULL";
    return wants_key != has_key ? Fate::mismatched : has_key ? Fate::other_key : fate;
}

std::string text_of(Fate fate, const std::string& host, bool has_key) {
    switch (fate) {
        case Fate::mismatched:
            return has_key
                       ? "has no key, so it may not be the daemon that it should be; see KEYS "
                         "in dyn(1)"
                       : "accepts only clients with a key; name yours in a profile, see KEYS in "
                         "dyn(1)";
        case Fate::other_key:
            return "has none of the keys in $DYN_DAEMON_KEYS; see KEYS in dyn(1)";
        case Fate::unknown_key:
            return "does not accept the key of this client; ask an operator to add it to the "
                   "daemon's --access file";
        case Fate::no_socket:
            return why_no_socket(host);
        case Fate::unroutable:
            return "cannot be routed to";
        case Fate::refused:
            return "refused the connection";
        case Fate::foreign:
            return "does not speak the dynamo protocol";
        default:
            return "closed the connection during the handshake; it may not be a dynamo daemon";
    }
}

}  // namespace

struct Channel::Parts {
    /// What a connection can offer; nothing: to connect without keys.
    std::vector<std::optional<Dealer::Keys>> offers;
    std::size_t good_offer = 0;  ///< the one that worked last
    /// Returns the offer for a connection that has tried so many.
    [[nodiscard]] const std::optional<Dealer::Keys>& offer_of(const Connection& connection) const {
        return offers[(good_offer + connection.offers) % offers.size()];
    }
    std::shared_ptr<ChannelContext> context;  ///< created with the first connection
    std::map<EndpointIndex, Connection> connections;
    /// By host. A result that its connection did not wait for is used by the next one.
    std::map<std::string, Lookup> lookups;
    unsigned process = fork_generation();
    /// Events found outside of wait(); the next wait() returns them.
    std::vector<Event> early;

    int wakeup = -1;

    void notice_fork();
    /// Connections, each with the end of its items.
    using Owners = std::vector<std::pair<Connection*, std::size_t>>;
    [[nodiscard]] std::vector<pollfd> awaited(Duration& longest, Owners& owners);
    int sleep(Duration longest);
    [[nodiscard]] std::vector<pollfd> awaited_by(const Connection& connection) const;
    void begin(EndpointIndex endpoint, Connection& connection);
    void open(Connection& connection);
    void use_lookup(EndpointIndex endpoint, Connection& connection);
    void refuse(EndpointIndex endpoint, std::string text);
    bool try_next(Connection& connection);
    void collect(EndpointIndex endpoint, std::vector<Event>& events);
    bool drain(EndpointIndex endpoint, Dealer& dealer, std::vector<Event>& events);
};

Channel::Channel(const std::optional<ClientKeys>& keys) : parts_(std::make_unique<Parts>()) {
    if (!keys) {
        parts_->offers.emplace_back();
        return;
    }
    for (const std::string& daemon : keys->daemons) {
        auto& offer = parts_->offers.emplace_back();
        if (daemon.empty()) continue;
        offer.emplace();
        // Client::open() has checked them.
        (void)from_hex(keys->own.public_key, offer->public_key);
        (void)from_hex(keys->own.secret_key, offer->secret_key);
        (void)from_hex(daemon, offer->daemon);
    }
}

Channel::~Channel() = default;

/// The parent continues with its connections. In this process they have ended, and unfinished ones
/// are started again.
void Channel::Parts::notice_fork() {
    if (process == fork_generation()) return;
    process = fork_generation();
    context.reset();
    lookups.clear();
    std::vector<EndpointIndex> unfinished;
    for (auto& [endpoint, connection] : connections)
        if (connection.connected)
            connection.dealer =
                std::make_unique<Dealer>(nullptr, connection.address, std::chrono::milliseconds(0));
        else
            unfinished.push_back(endpoint);
    for (const EndpointIndex endpoint : unfinished) begin(endpoint, connections.at(endpoint));
}

void Channel::connect(EndpointIndex endpoint, const std::string& address) {
    parts_->notice_fork();
    close(endpoint);
    const auto parsed = parse_address(address, default_client_port);
    if (!parsed) return parts_->refuse(endpoint, "is not an address");
    Connection& connection = parts_->connections[endpoint];
    connection.address = *parsed;
    parts_->begin(endpoint, connection);
}

void Channel::Parts::begin(EndpointIndex endpoint, Connection& connection) {
    connection = {.address = connection.address};
    connection.hosts = Lookup::known(connection.address.host);
    if (connection.hosts) return open(connection);
    const std::string& host = connection.address.host;
    const auto [found, is_new] = lookups.try_emplace(host, host);
    // A lookup that failed before may succeed now.
    if (const auto old = found->second.result(); !is_new && old && !*old)
        found->second = Lookup(host);
    use_lookup(endpoint, connection);
}

void Channel::Parts::open(Connection& connection) {
    if (!context) context = ChannelContext::get();
    const bool is_only = connection.hosts->size() == 1;
    connection.began = steady_now();
    const auto& offer = offer_of(connection);
    connection.dealer = std::make_unique<Dealer>(
        context, Address{(*connection.hosts)[connection.at], connection.address.port},
        is_only ? std::chrono::milliseconds(0) : address_patience, offer ? &*offer : nullptr);
}

/// Continues with a name's addresses when they are known.
void Channel::Parts::use_lookup(EndpointIndex endpoint, Connection& connection) {
    const std::string host = connection.address.host;
    const auto found = lookups.find(host);
    if (found == lookups.end()) return begin(endpoint, connection);
    auto result = found->second.result();
    if (!result) return;
    const bool is_last = std::ranges::none_of(connections, [&](const auto& other) {
        return other.first != endpoint && !other.second.hosts && other.second.address.host == host;
    });
    if (is_last) lookups.erase(found);
    if (!*result) {
        connections.erase(endpoint);
        return refuse(endpoint, std::move(result->error()));
    }
    connection.hosts = std::move(**result);
    open(connection);
}

void Channel::Parts::refuse(EndpointIndex endpoint, std::string text) {
    early.push_back({.endpoint = endpoint, .kind = Event::Kind::refused, .text = std::move(text)});
}

bool Channel::send(EndpointIndex endpoint, const wire::Frames& frames) {
    parts_->notice_fork();
    const auto found = parts_->connections.find(endpoint);
    if (found == parts_->connections.end() || !found->second.connected) return false;
    found->second.dealer->look();
    return !found->second.has_ended() && found->second.dealer->send(frames);
}

bool Channel::has(EndpointIndex endpoint) const { return parts_->connections.contains(endpoint); }

void Channel::close(EndpointIndex endpoint) {
    parts_->notice_fork();
    if (const auto found = parts_->connections.find(endpoint);
        found != parts_->connections.end() && found->second.connected)
        found->second.dealer->reset_on_close();
    parts_->connections.erase(endpoint);
    std::erase_if(parts_->early, [&](const Event& event) { return event.endpoint == endpoint; });
}

void Channel::wait(Duration wait, std::vector<Event>& events) {
    parts_->notice_fork();
    const std::size_t before = events.size();
    const Instant until = steady_now() + wait;
    for (;;) {
        const int woken = parts_->sleep(until - steady_now());
        events.insert(events.end(), std::make_move_iterator(parts_->early.begin()),
                      std::make_move_iterator(parts_->early.end()));
        parts_->early.clear();
        std::vector<EndpointIndex> endpoints;
        for (const auto& [endpoint, connection] : parts_->connections)
            if (connection.has_news) endpoints.push_back(endpoint);
        for (const EndpointIndex endpoint : endpoints) parts_->collect(endpoint, events);
        // After a signal the caller may have something else to do.
        if (woken < 0 || events.size() > before || steady_now() >= until) return;
    }
}

void Channel::wake_on(int descriptor) { parts_->wakeup = descriptor; }

std::vector<pollfd> Channel::awaited(Duration& longest) {
    parts_->notice_fork();
    Parts::Owners owners;
    return parts_->awaited(longest, owners);
}

std::vector<pollfd> Channel::Parts::awaited(Duration& longest, Owners& owners) {
    std::vector<pollfd> items;
    longest = std::min(longest, longest_sleep);
    if (!early.empty()) longest = Duration{0};
    for (auto& [endpoint, connection] : connections) {
        const auto its = awaited_by(connection);
        connection.has_news = its.empty();
        if (its.empty()) longest = Duration{0};
        if (connection.dealer && connection.dealer->hung_up()) {
            connection.has_news = true;
            longest = std::min(longest, until_closed);
        }
        items.insert(items.end(), its.begin(), its.end());
        owners.emplace_back(&connection, items.size());
    }
    return items;
}

/// Sleeps until something may have happened, and records where. Returns a negative number after a
/// signal or a wakeup.
int Channel::Parts::sleep(Duration longest) {
    Owners owners;
    std::vector<pollfd> items = awaited(longest, owners);
    if (wakeup >= 0) items.push_back({wakeup, POLLIN, 0});
    const std::chrono::nanoseconds left = std::max(longest, Duration{0});
    const auto seconds = std::chrono::floor<std::chrono::seconds>(left);
    const timespec time{seconds.count(), (left - seconds).count()};
    const int woken = ::ppoll(items.data(), items.size(), &time, nullptr);
    std::size_t at = 0;
    for (const auto& [connection, end] : owners)
        for (; at < end; ++at) {
            if (items[at].revents == 0) continue;
            connection->has_news = true;
            if (items[at].events == POLLRDHUP) connection->dealer->hang_up();
        }
    // Time has passed: a connection may have ended without waking this thread.
    if (woken == 0)
        for (auto& [endpoint, connection] : connections) connection.has_news = true;
    return wakeup >= 0 && items.back().revents != 0 ? -1 : woken;
}

/// Returns nothing when there is news already.
std::vector<pollfd> Channel::Parts::awaited_by(const Connection& connection) const {
    if (connection.dealer) return connection.dealer->awaited();
    const auto lookup = lookups.find(connection.address.host);
    if (lookup == lookups.end() || lookup->second.result()) return {};
    return {{lookup->second.descriptor(), POLLIN, 0}};
}

void Channel::Parts::collect(EndpointIndex endpoint, std::vector<Event>& events) {
    Connection& connection = connections.at(endpoint);
    if (!connection.dealer) return use_lookup(endpoint, connection);
    Dealer& dealer = *connection.dealer;
    // The end is reported last, because replies that came before it still count.
    dealer.look();
    if (dealer.greeted() && !connection.connected && !connection.has_ended()) {
        connection.connected = true;
        good_offer = (good_offer + std::exchange(connection.offers, 0)) % offers.size();
        events.push_back(
            {endpoint,
             Event::Kind::connected,
             to_string(Address{(*connection.hosts)[connection.at], connection.address.port}),
             {}});
    }
    if (connection.connected && !drain(endpoint, dealer, events)) return;
    if (!connection.has_ended()) return;
    if (connection.connected) {
        connections.erase(endpoint);
        events.push_back({endpoint, Event::Kind::closed, "closed the connection", {}});
    } else if (!try_next(connection)) {
        events.push_back({.endpoint = endpoint,
                          .kind = Event::Kind::refused,
                          .text = std::move(connection.failure),
                          .code = connection.code});
        connections.erase(endpoint);
    }
}

/// Continues with the next key, or the next address of the name. Returns false when there is none.
bool Channel::Parts::try_next(Connection& connection) {
    Fate fate = connection.dealer->fate();
    const std::string host = (*connection.hosts)[connection.at];
    const bool has_key = offer_of(connection).has_value();
    if (fate == Fate::foreign || fate == Fate::closed)
        fate = look_again(fate, {host, connection.address.port}, has_key);
    // This machine may support only one of IPv4 and IPv6: that says nothing about the daemon.
    if (connection.failure.empty() || (fate != Fate::unroutable && fate != Fate::no_socket)) {
        connection.failure = text_of(fate, host, has_key);
        connection.code = is_about_keys(fate) ? Code::not_permitted : Code::unreachable;
    }
    if (is_about_keys(fate) && ++connection.offers < offers.size()) {
        connection.dealer.reset();
        open(connection);
        return true;
    }
    connection.offers = 0;
    if (connection.hosts->size() == 1) return false;
    if (!connection.slow && steady_now() - connection.began >= address_patience)
        connection.slow = host;
    connection.dealer.reset();
    if (++connection.at == connection.hosts->size()) {
        if (!connection.slow) return false;
        // No other address works, so this one gets the time that it needs.
        connection.hosts = Lookup::Hosts{*connection.slow};
        connection.at = 0;
    }
    open(connection);
    return true;
}

bool Channel::Parts::drain(EndpointIndex endpoint, Dealer& dealer, std::vector<Event>& events) {
    while (auto parts = dealer.receive()) {
        // A leading empty frame is what a REQ socket would return.
        if (parts->front().empty()) parts->erase(parts->begin());
        if (parts->size() != 3 || parts->front() != wire::magic) {
            events.push_back({endpoint,
                              Event::Kind::closed,
                              "sent an answer that is not in the dynamo protocol",
                              {}});
            connections.erase(endpoint);
            return false;
        }
        events.push_back(
            {endpoint, Event::Kind::message, {}, {std::move((*parts)[1]), std::move((*parts)[2])}});
    }
    return true;
}

}  // namespace dynamo
