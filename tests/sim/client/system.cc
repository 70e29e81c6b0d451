// What the library takes from the operating system, given by the Host whose program is running.
// The simulator links this file in place of the library's own.
#include <iterator>
#include <map>
#include <utility>

#include "dynamo/keys.h"
#include "libdynamo/client/channel/clock.h"
#include "libdynamo/os/clocks.h"
#include "libdynamo/os/entropy.h"
#include "libdynamo/os/process_identity.h"
#include "libdynamo/recipes/turn.h"
#include "tests/sim/client/host.h"

namespace dynamo {

using sim::Host;

struct Channel::Parts {
    Host& host = Host::current();
    std::map<EndpointIndex, unsigned> connections;
    Host::Events events;
};

Channel::Channel(const std::optional<ClientKeys>& /*keys*/) : parts_(std::make_unique<Parts>()) {}

Channel::~Channel() {
    for (const auto& [endpoint, connection] : parts_->connections) parts_->host.close(connection);
}

void Channel::connect(EndpointIndex endpoint, const std::string& address) {
    close(endpoint);
    parts_->connections[endpoint] = parts_->host.connect(address, endpoint, parts_->events);
}

bool Channel::send(EndpointIndex endpoint, const wire::Frames& frames) {
    return has(endpoint) && parts_->host.send(parts_->connections.at(endpoint), frames);
}

bool Channel::has(EndpointIndex endpoint) const { return parts_->connections.contains(endpoint); }

void Channel::close(EndpointIndex endpoint) {
    if (const auto taken = parts_->connections.extract(endpoint))
        parts_->host.close(taken.mapped());
    std::erase_if(parts_->events, [&](const Event& event) { return event.endpoint == endpoint; });
}

void Channel::wait(Duration wait, std::vector<Event>& events) {
    parts_->host.wait(wait, &parts_->events);
    std::ranges::move(std::exchange(parts_->events, {}), std::back_inserter(events));
    std::erase_if(parts_->connections,
                  [&](const auto& one) { return !parts_->host.is_open(one.second); });
}

// NOLINTBEGIN(readability-convert-member-functions-to-static): the library declares them
void Channel::wake_on(int /*descriptor*/) {}

std::vector<pollfd> Channel::awaited(Duration& /*longest*/) { return {}; }

/// Each program has a machine of its own.
std::optional<recipes::Turn> recipes::Turn::Wait::step(Moment /*max_blocked*/) {
    return try_name(key_, number_++);
}
std::optional<recipes::Turn> recipes::Turn::try_name(const std::string& /*key*/, int /*number*/) {
    return Turn();
}
recipes::Turn::Turn(Turn&& other) noexcept : socket_(other.socket_) {}
recipes::Turn::~Turn() { end(); }
bool recipes::Turn::end() { return std::exchange(socket_, -1) >= 0; }
// NOLINTEND(readability-convert-member-functions-to-static)

Instant steady_now() { return Host::current().now(); }

Moment moment_now() { return std::chrono::duration_cast<Moment>(steady_now().time_since_epoch()); }

std::int64_t wall_now_ms() { return sim::wall_at(steady_now()) + Host::current().clock_error_ms(); }

std::atomic<std::int64_t>& cluster_offset_ms() { return Host::current().cluster_offset_ms(); }

std::string time_text(std::int64_t wall_ms) { return std::to_string(wall_ms); }

void sleep_for(Moment time) { Host::current().wait(time); }

std::uint64_t entropy_bits() { return Host::current().random().bits(); }

ProcessIdentity process_identity() { return {"sim", 1, "sim"}; }

Result<std::string> key_from_text(std::string_view /*text*/) {
    return fail(Code::bad_request, "simulated clients have no key pairs");
}

}  // namespace dynamo
