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

void Session::connect(EndpointIndex index, Instant now) {
    endpoints_[index].state = Endpoint::State::connecting;
    endpoints_[index].connecting_since = now;
    outbox_.connects.push_back(index);
}

void Session::wait_for(Ticket ticket, EndpointIndex index, Instant now) {
    Request& request = requests_.at(ticket);
    Endpoint& endpoint = endpoints_[index];
    request.waiting_on = index;
    endpoint.waiting.push_back(ticket);
    if (endpoint.state == Endpoint::State::idle) connect(index, now);
    request.patient_until = now + (request.deadline - now) / 4;
    set_wake(ticket, request, std::min(request.patient_until, now + usual_connect));
}

void Session::on_connected(EndpointIndex index, Instant now) {
    Endpoint& endpoint = endpoints_[index];
    endpoint.state = Endpoint::State::connected;
    endpoint.locked = false;
    for (const Ticket ticket : std::exchange(endpoint.waiting, {}))
        if (const auto found = requests_.find(ticket);
            found != requests_.end() && found->second.waiting_on == index)
            send(ticket, index, now);
}

void Session::on_refused(EndpointIndex index, const std::string& reason, Instant now, Code code) {
    endpoints_.avoid(index, now);
    endpoints_[index].locked = code == Code::not_permitted;
    release_waiting(index, reason, now);
}

void Session::release_waiting(EndpointIndex index, const std::string& reason, Instant now) {
    Endpoint& endpoint = endpoints_[index];
    endpoint.state = Endpoint::State::idle;
    for (const Ticket ticket : std::exchange(endpoint.waiting, {})) {
        const auto found = requests_.find(ticket);
        if (found == requests_.end() || found->second.waiting_on != index) continue;
        found->second.waiting_on.reset();
        note(found->second, index, reason);
        dispatch(ticket, now);
    }
}

/// Nothing was sent yet, so it is always safe to try another endpoint, if there is one.
void Session::on_slow_connect(Ticket ticket, Request& request, Instant now) {
    const EndpointIndex index = *request.waiting_on;
    const auto other = next_for(request, now);
    if (!other) return set_wake(ticket, request, request.deadline);
    if (now < request.patient_until) {
        // The connection may still come. Another endpoint is connected too, and the request goes to
        // the first that is ready.
        if (endpoints_[*other].state == Endpoint::State::connected) {
            endpoints_.suspect(index, now);
            request.waiting_on.reset();
            request.again = true;
            return dispatch(ticket, now);
        }
        if (endpoints_[*other].state == Endpoint::State::idle) connect(*other, now);
        return set_wake(ticket, request, std::min(request.patient_until, now + usual_connect / 10));
    }
    const Duration spent = now - endpoints_[index].connecting_since;
    endpoints_.suspect(index, now);
    outbox_.closes.push_back(index);
    release_waiting(index, "did not take the connection within " + text_of(spent), now);
}

}  // namespace dynamo
