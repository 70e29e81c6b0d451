// How a session holds calls back from an endpoint that has no capacity, and limits its retries.
#include <algorithm>
#include <utility>

#include "libdynamo/base/overload.h"
#include "libdynamo/base/sync_limits.h"
#include "libdynamo/client/session/session.h"

namespace dynamo {
namespace {

/// Replies move a queue on. Its calls also look so often whether the endpoint has stopped.
constexpr Duration queue_check_interval = std::chrono::milliseconds(100);

}  // namespace

bool Session::must_queue(const Request& request, EndpointIndex index, Instant now) const {
    // A call that fails over takes the place of its earlier attempt. If it were dropped from a
    // queue, its outcome would stay unknown.
    return request.uses_window && !endpoints_[index].has_capacity(now) &&
           !request.state.may_be_applied();
}

void Session::send_or_queue(Ticket ticket, Request& request, EndpointIndex index, Instant now) {
    if (must_queue(request, index, now))
        enqueue(ticket, request, index, now, now);
    else
        send(ticket, index, now);
}

void Session::enqueue(Ticket ticket, Request& request, EndpointIndex index, Instant since,
                      Instant now) {
    request.state.queue_for(index, since);
    endpoints_[index].queue.emplace(since, ticket);
    ++queued_;
    set_wake(ticket, request, now + queue_check_interval);
    send_queued(index, now);
}

void Session::dequeue(Ticket ticket, Request& request) {
    const CallState::Queued place = *request.state.queued();
    endpoints_[place.endpoint].queue.erase({place.since, ticket});
    --queued_;
    request.state.choose();
}

void Session::send_queued(EndpointIndex index, Instant now) {
    while (!endpoints_[index].queue.empty()) {
        Endpoint& endpoint = endpoints_[index];
        const auto [since, ticket] = *endpoint.queue.begin();
        Request& request = requests_.at(ticket);
        const bool has_capacity = endpoint.window.has_capacity(now);
        // An endpoint that says nothing is not overloaded, but paused or gone.
        const bool is_alive = has_capacity || endpoint.heard >= since;
        if (is_alive && endpoint.shedder.drops({since, request.deadline, request.timeout},
                                               endpoint.queue.rbegin()->first, now)) {
            shed(ticket, request, index, now);
            continue;
        }
        if (!has_capacity) {
            endpoint.queue_timeout = std::min(request.timeout, timeout_);
            if (endpoint.window.is_socket_full()) greet(index, now);
            return;
        }
        dequeue(ticket, request);
        if (const auto readers = readers_for(request, now); !readers.empty()) {
            request.retries.forget_try(index);
            // The owners are chosen anew, and another one may have to send the value.
            const auto full = std::ranges::find_if(readers, [&](EndpointIndex reader) {
                return !endpoints_[reader].window.has_capacity(now);
            });
            if (full == readers.end()) {
                ask_owners(ticket, request, readers, now);
            } else {
                request.retries.on_tried(*full);
                enqueue(ticket, request, *full, since, now);
            }
        } else if (is_ready(index, request, now)) {
            send(ticket, index, now);
        } else {
            wait_for(ticket, index, now);
        }
    }
}

void Session::shed(Ticket ticket, const Request& request, EndpointIndex index, Instant now) {
    Endpoint& endpoint = endpoints_[index];
    endpoint.window.on_shed(std::min(request.timeout, timeout_), now);
    overloaded_until_ = std::max(overloaded_until_, now + std::min(request.timeout, timeout_));
    // The daemon's own refusal names the limit.
    Error error = endpoint.window.is_refusing(now)
                      ? endpoint.refusal
                      : overloaded("requests come faster than " + endpoint.address +
                                   " or the link to it can take them");
    if (error.node.empty()) error.node = endpoint.address;
    complete(ticket, std::unexpected(std::move(error)), {}, now);
}

void Session::on_queue_check(Ticket ticket, Request& request, Instant now) {
    const EndpointIndex index = request.state.queued()->endpoint;
    if (endpoints_[index].heard + queue_check_interval <= now &&
        !endpoints_[index].is_healthy(now)) {
        if (const auto other = next_for(request, now);
            other && endpoints_[*other].is_healthy(now)) {
            note(request, index, "did not answer");
            request.retries.on_transient_failure();
            return dispatch(ticket, now);
        }
    }
    set_wake(ticket, request, now + queue_check_interval);
    send_queued(index, now);
}

bool Session::account_for(Request& request, const Attempt& attempt, const wire::ClientReply& reply,
                          Instant now) {
    Endpoint& endpoint = endpoints_[attempt.endpoint];
    const Duration delay = now - attempt.sent_at;
    endpoint.window.on_read(attempt.position);
    if (attempt.behind > 0)
        endpoint.window.on_probe(attempt.behind, delay,
                                 endpoint.distance.value().value_or(Duration{0}),
                                 endpoint.queue_timeout, now);
    // A long poll would make a node seem distant to the other requests of its client.
    if (attempt.op != wire::WatchRequest::op) endpoint.distance.add(delay, now);
    const auto* const failure = std::get_if<wire::ErrorReply>(&reply);
    if (failure == nullptr) {
        endpoint.window.on_success(attempt.bytes, now);
        // Only a hello tells that syncs have become slow, so that the next write is not resent.
        if (request.write && delay >= 2 * long_sync && endpoint.greeting &&
            !endpoint.greeting->has_long_syncs && endpoint.greeting->at < attempt.sent_at)
            greet(attempt.endpoint, now);
        return false;
    }
    const Error error = error_of(*failure, attempt.endpoint);
    if (!is_overloaded(error) || error.applied != Applied::no) return false;
    on_overloaded(request, attempt, error, now);
    return true;
}

void Session::on_overloaded(Request& request, const Attempt& attempt, const Error& error,
                            Instant now) {
    Endpoint& endpoint = endpoints_[attempt.endpoint];
    const Duration timeout = std::min(request.timeout, timeout_);
    endpoint.window.on_refusal(attempt.bytes, timeout, now);
    endpoint.shedder.on_refusal(timeout, now);
    endpoint.refusal = error;
    overloaded_until_ = std::max(overloaded_until_, now + timeout);
    request.retries.on_overloaded(attempt.endpoint);
}

std::optional<RetrySchedule::Step> Session::limit_retry(Request& request, Instant now) {
    const bool is_late = std::exchange(request.is_late, false);
    const std::optional<EndpointIndex> refuser = request.retries.overloaded_at();
    // Without an overload, lateness means a node that has failed, and every call may fail over.
    if (!refuser && !(is_late && now < overloaded_until_)) return std::nullopt;
    const RetrySchedule::Situation situation = situation_of(request, now);
    const Duration spent = request.timeout - (request.deadline - now);
    // A retry would only take the place of a newer call.
    const bool is_surplus = refuser && endpoints_[*refuser].shedder.is_shedding(now);
    if (is_surplus || !budget_.take(spent, request.timeout)) {
        // A daemon has only said that one attempt was late. Without the overload, another would
        // follow.
        if (request.answer && request.answer->code == Code::busy &&
            !is_overloaded(*request.answer)) {
            Error error = overloaded("the call has waited too long behind others");
            error.node = request.answer->node;
            request.answer = std::move(error);
        }
        return RetrySchedule::without_retry(situation);
    }
    if (!refuser) return std::nullopt;
    return request.retries.back_off(situation, request.timeout, random_);
}

}  // namespace dynamo
