#include "tests/sim/client/host.h"

#include <utility>

namespace dynamo::sim {
namespace {

using EventKind = Channel::Event::Kind;

// A packet without a body is about the connection itself.
constexpr std::string_view open_signal = "open";
constexpr std::string_view close_signal = "close";
constexpr Duration between_handshakes = std::chrono::milliseconds(100);

// NOLINTNEXTLINE(*-avoid-non-const-global-variables): the library reads clocks without a context
thread_local Host* running = nullptr;

}  // namespace

Host::Host(World& world, Cluster& cluster, std::function<void()> program)
    : world_(world),
      cluster_(cluster),
      end_(cluster.next_host_end()),
      random_(world.chance.at(Stream::callers, end_)),
      fiber_(std::move(program)) {
    cluster.add_host({[this](const Packet& packet) { deliver(packet); },
                      [this](unsigned node) { on_stopped(node); },
                      [this](unsigned node) { reset(node); }});
    world_.timeline.after({}, [this] { resume(); });
}

Host::~Host() {
    is_stopping_ = true;
    while (!connections_.empty()) tell(connections_.begin()->first, EventKind::closed);
    resume();
}

Host& Host::current() { return *running; }

void Host::resume() {
    if (fiber_.has_ended()) return;
    ++waits_;
    awaited_ = nullptr;
    running = this;
    fiber_.resume();
    running = nullptr;
}

void Host::wait(Duration time, const Events* events) {
    if (events != nullptr && !events->empty()) return;
    // A program that polls must not stop the time.
    time = std::max(time, Duration{10});
    if (is_stopping_) {
        ahead_ += time;
        return;
    }
    awaited_ = events;
    world_.timeline.after(time, [this, wait = waits_] {
        if (wait == waits_) resume();
    });
    fiber_.yield();
}

unsigned Host::connect(const std::string& address, EndpointIndex endpoint, Events& events) {
    const unsigned connection = ++last_connection_;
    unsigned node = 0;
    while (node < cluster_.size() &&
           cluster_.process(node).options().self.client_address != address)
        ++node;
    connections_[connection] = {node, endpoint, &events};
    if (node == cluster_.size() || is_stopping_)
        tell(connection, EventKind::closed);
    else
        cluster_.network().send({end_, node, {Bytes(open_signal), {}}, connection}, false);
    return connection;
}

bool Host::send(unsigned connection, const wire::Frames& frames) {
    const auto found = connections_.find(connection);
    if (found == connections_.end() || !found->second.is_connected) return false;
    cluster_.network().send({end_, found->second.node, frames, connection}, false);
    return true;
}

void Host::deliver(const Packet& packet) {
    if (packet.from == end_) return at_node(packet);
    if (!packet.frames.body.empty())
        return tell(packet.connection, EventKind::message, packet.frames);
    tell(packet.connection,
         packet.frames.header == open_signal ? EventKind::connected : EventKind::closed);
}

void Host::at_node(const Packet& packet) {
    Process& process = cluster_.process(packet.to);
    if (process.refuses()) return answer(packet.to, packet.connection, close_signal);
    if (packet.frames.body.empty() && (!process.up() || process.is_paused())) {
        if (is_open(packet.connection))
            world_.timeline.after(between_handshakes, [this, packet] { at_node(packet); });
    } else if (packet.frames.body.empty()) {
        runs_[packet.connection] = process.runs();
        answer(packet.to, packet.connection, open_signal);
    } else if (process.up() && runs_[packet.connection] != process.runs()) {
        answer(packet.to, packet.connection, close_signal);
    } else {
        process.receive(packet);
    }
}

void Host::answer(unsigned node, unsigned connection, std::string_view signal) {
    cluster_.network().send({node, end_, {Bytes(signal), {}}, connection}, false);
}

void Host::on_stopped(unsigned node) {
    // Only then is it known whether its machine still answers.
    world_.timeline.after({}, [this, node, run = cluster_.process(node).runs()] {
        if (!cluster_.process(node).refuses() && !cluster_.process(node).up()) return;
        for (const auto& [number, connection] : connections_)
            if (connection.node == node && runs_[number] == run) answer(node, number, close_signal);
    });
}

void Host::reset(unsigned node) {
    for (const auto& [number, connection] : std::map(connections_))
        if (connection.node == node && connection.is_connected) tell(number, EventKind::closed);
}

void Host::tell(unsigned connection, EventKind kind, wire::Frames frames) {
    const auto found = connections_.find(connection);
    if (found == connections_.end()) return;
    Connection& open = found->second;
    Events& events = *open.events;
    constexpr std::string_view clock_field = "steady_us";
    if (const auto at = hides_clocks_ ? frames.body.find(clock_field) : Bytes::npos;
        at != Bytes::npos)
        frames.body[at] = '-';
    const bool is_refused = kind == EventKind::closed && !open.is_connected;
    events.push_back({open.endpoint, is_refused ? EventKind::refused : kind,
                      kind == EventKind::connected ? std::to_string(open.node)
                      : is_refused                 ? "refused the connection"
                                                   : "closed the connection",
                      std::move(frames)});
    open.is_connected = true;
    if (kind == EventKind::closed) connections_.erase(found);
    if (awaited_ != &events || is_stopping_) return;
    awaited_ = nullptr;
    world_.timeline.after(Duration{10}, [this, wait = waits_] {
        if (wait == waits_) resume();
    });
}

}  // namespace dynamo::sim
