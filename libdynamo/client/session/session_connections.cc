// How requests wait for a connection, and go elsewhere when it does not come.
#include <algorithm>
#include <utility>

#include "libdynamo/client/session/session.h"

namespace dynamo {
namespace {

// A connection in the same region takes less. After a longer one the next endpoint is tried as
// well, which costs little: so a tool waits no longer for a seed that hangs.
constexpr Duration usual_connect = std::chrono::milliseconds(20);

}  // namespace

void Session::prepare(EndpointIndex index, Instant now) {
    Endpoint& endpoint = endpoints_[index];
    if (endpoint.state == Endpoint::State::connected) return greet(index, now);
    if (endpoint.state == Endpoint::State::connecting) return;
    endpoint.state = Endpoint::State::connecting;
    endpoint.connecting_since = now;
    endpoint.greeting.reset();
    outbox_.connects.push_back(index);
}

void Session::wait_for(Ticket ticket, EndpointIndex index, Instant now) {
    Request& request = requests_.at(ticket);
    Endpoint& endpoint = endpoints_[index];
    request.state.wait_for(index);
    endpoint.waiting.push_back(ticket);
    prepare(index, now);
    request.patient_until = now + (request.deadline - now) / 4;
    set_wake(ticket, request, std::min(request.patient_until, now + usual_connect));
}

void Session::on_connected(EndpointIndex index, Instant now, std::string numeric_address) {
    Endpoint& endpoint = endpoints_[index];
    endpoint.numeric_address = std::move(numeric_address);
    endpoint.state = Endpoint::State::connected;
    endpoint.locked = false;
    endpoint.window.reset();
    send_waiting(index, now);
}

void Session::send_waiting(EndpointIndex index, Instant now) {
    if (endpoints_[index].state != Endpoint::State::connected) return;
    for (const Ticket ticket : std::exchange(endpoints_[index].waiting, {})) {
        const auto found = requests_.find(ticket);
        if (found == requests_.end() || found->second.state.waiting_on() != index) continue;
        // Its timer is about to end it.
        if (found->second.write && now >= found->second.deadline) continue;
        if (is_ready(index, found->second, now))
            send_or_queue(ticket, found->second, index, now);
        else
            endpoints_[index].waiting.push_back(ticket);
    }
    if (!endpoints_[index].waiting.empty()) greet(index, now);
}

void Session::on_refused(EndpointIndex index, const std::string& reason, Instant now, Code code) {
    endpoints_.avoid(index, now);
    endpoints_[index].locked = code == Code::not_permitted;
    release_waiting(index, reason, now);
}

void Session::release_waiting(EndpointIndex index, const std::string& reason, Instant now) {
    Endpoint& endpoint = endpoints_[index];
    endpoint.state = Endpoint::State::idle;
    endpoint.window.reset();
    while (!endpoint.queue.empty()) {
        const Ticket ticket = endpoint.queue.begin()->second;
        Request& request = requests_.at(ticket);
        note(request, index, reason);
        request.retries.on_transient_failure();
        dispatch(ticket, now);
    }
    for (const Ticket ticket : std::exchange(endpoint.waiting, {})) {
        const auto found = requests_.find(ticket);
        if (found == requests_.end() || found->second.state.waiting_on() != index) continue;
        note(found->second, index, reason);
        dispatch(ticket, now);
    }
}

/// Nothing was sent yet, so it is always safe to try another endpoint, if there is one.
void Session::on_slow_connect(Ticket ticket, Request& request, Instant now) {
    const EndpointIndex index = *request.state.waiting_on();
    const auto other = next_for(request, now);
    if (!other && !request.retries.skips_slow_endpoint(situation_of(request, now)))
        return set_wake(ticket, request, request.deadline);
    const bool is_connected = endpoints_[index].state == Endpoint::State::connected;
    if (now < request.patient_until || is_connected || !other) {
        // The connection may still come. Another endpoint is connected too, and the request goes to
        // the first that is ready.
        if (!other || now >= request.patient_until || is_ready(*other, request, now)) {
            note(request, index, is_connected ? "did not answer" : "did not accept the connection");
            endpoints_.suspect(index, now);
            request.retries.on_transient_failure();
            return dispatch(ticket, now);
        }
        prepare(*other, now);
        // In an outage every request in flight waits here, so the pause grows with its age.
        const Duration age = request.timeout - (request.deadline - now);
        const Duration pause = std::clamp(age / 25, usual_connect / 10, usual_connect);
        return set_wake(ticket, request, std::min(request.patient_until, now + pause));
    }
    const Duration spent = now - endpoints_[index].connecting_since;
    endpoints_.suspect(index, now);
    outbox_.closes.push_back(index);
    release_waiting(index, "did not accept the connection within " + text_of(spent), now);
}

}  // namespace dynamo
