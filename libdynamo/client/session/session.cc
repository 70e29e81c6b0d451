#include "libdynamo/client/session/session.h"

#include <algorithm>
#include <utility>

#include "libdynamo/base/check.h"
#include "libdynamo/base/overload.h"
#include "libdynamo/client/session/request_size.h"
#include "libdynamo/wire/call_lanes.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

/// Returns how long an attempt may take before another endpoint is asked as well: half of the time
/// left, so that each further endpoint still gets a share.
Instant patience(Instant now, Instant deadline) { return now + (deadline - now) / 2; }

/// Returns the timeout sent to the daemon. It is a little shorter than the caller's, so that the
/// daemon's answer, which names the nodes that did not answer, arrives in time.
Duration daemon_timeout(Duration left) {
    const Duration earlier = std::min<Duration>(left / 8, std::chrono::milliseconds(100));
    // 0 would mean the daemon's default.
    return std::max<Duration>(left - earlier, std::chrono::milliseconds(1));
}

using Changes = wire::Traits::Changes;

bool changes_something(const wire::ClientRequest& request) {
    return wire::traits_of(request).changes != Changes::nothing;
}

/// Returns whether the address belongs to no member of the cluster, or not to a client port.
bool is_elsewhere(const Error& error) {
    return error.code == Code::wrong_cluster || error.code == Code::unreachable;
}

/// Returns whether the daemon could not reach enough nodes. That may be its own fault.
bool is_cut_off(const Error& error) {
    return error.code == Code::too_few_nodes || error.code == Code::quorum_not_met ||
           error.code == Code::timed_out;
}

// For a process that makes only a few requests, asking a seed is faster than fetching the ring
// first.
constexpr std::uint64_t requests_before_ring = 4;

// One of so many gets goes to a coordinator, which also repairs the owners that the client does not
// ask.
constexpr std::uint64_t gets_per_coordinated = 61;

// Pause between two refreshes that replies caused, and after a failed one.
constexpr Duration refresh_pause = std::chrono::milliseconds(100);
constexpr Duration refresh_failed_pause = std::chrono::milliseconds(1000);

// A connection takes two descriptors, and in a large cluster a client may have contacted every node
// once.
constexpr Duration unused_bound = std::chrono::minutes(1);

}  // namespace

Session::Session(ClientOptions options, std::uint64_t seed)
    : options_(std::move(options)),
      timeout_(std::max(options_.timeout, std::chrono::milliseconds(1))),
      random_(seed),
      router_(options_.routing, options_.seeds, options_.zone),
      endpoints_(router_.endpoints()) {
    DYN_CHECK(!options_.seeds.empty());
}

Session::Ticket Session::submit(wire::ClientRequest request, Instant now, Duration timeout) {
    ++submitted_;
    ++in_flight_;
    const Ticket ticket = start(Purpose::caller, std::move(request), {}, now, timeout);
    keep_ring_fresh(now);
    probe(now);
    return ticket;
}

Session::Ticket Session::submit_to(const std::string& address, wire::ClientRequest request,
                                   Instant now) {
    ++in_flight_;
    return start(Purpose::caller, std::move(request), endpoints_.intern(address), now);
}

void Session::cancel(Ticket ticket, Instant now) {
    const auto found = requests_.find(ticket);
    if (found == requests_.end()) return;
    Request& request = found->second;
    // Who cancels does not want to wait, not even for the end of a window.
    if (request.write) request.write->abandon();
    if (request.state.is_in<CallState::Ending>()) return dispatch(ticket, now);
    complete(ticket, fail(Code::cancelled, "the request was cancelled"), {}, now);
}

Session::Ticket Session::start(Purpose purpose, wire::ClientRequest&& body,
                               std::optional<EndpointIndex> pinned, Instant now, Duration timeout) {
    const Ticket ticket = ++last_ticket_;
    Request& request = requests_[ticket];
    request.purpose = purpose;
    request.body = std::move(body);
    request.retries = RetrySchedule(pinned);
    request.timeout = timeout > Duration{0} ? timeout : timeout_;
    request.deadline = now + request.timeout;
    if (const wire::Traits traits = wire::traits_of(request.body);
        traits.changes == Changes::records && !traits.repeatable)
        request.write = call_for(request.body);
    request.uses_window = !pinned && key_of(request.body) != nullptr;
    const bool is_hello = std::holds_alternative<wire::HelloRequest>(request.body);
    if (options_.cluster.empty() || !cluster_.empty() || is_hello) {
        begin(ticket, request, now);
        return ticket;
    }
    // The header has the cluster's id, and only a hello returns the id for the name.
    request.state.hold();
    held_.push_back(ticket);
    set_wake(ticket, request, request.deadline);
    if (!checking_) {
        checking_ = true;
        start(Purpose::hello, wire::HelloRequest{options_.program}, {}, now);
    }
    return ticket;
}

std::optional<EndpointIndex> Session::next_for(const Request& request, Instant now) {
    // The owner takes the outbox as a whole.
    if (outbox_.sends.empty()) router_.on_sent();
    return request.retries.next(router_, request.body, now);
}

RetrySchedule::Situation Session::situation_of(const Request& request, Instant now) {
    return {.now = now,
            .deadline = request.deadline,
            .window_ends = request.write ? request.write->open_until() : Instant{},
            .is_write = request.write.has_value(),
            .may_repeat = may_repeat(request),
            .has_open_attempts = request.state.has_open_attempts(),
            .has_unknown_effect = request.state.has_unknown_effect()};
}

void Session::dispatch(Ticket ticket, Instant now) {
    Request& request = requests_.at(ticket);
    if (request.state.is_in<CallState::Queued>()) dequeue(ticket, request);
    if (request.write && !request.write->has_resend_in_doubt())
        request.state.end_with_first_success();
    if (request.state.is_in<CallState::Ending>()) {
        CallState::Outcome outcome = request.state.take_outcome();
        return complete(ticket, std::move(outcome.result), std::move(outcome.address), now);
    }
    request.state.choose();
    if (const auto step = RetrySchedule::hold_back(situation_of(request, now)))
        return follow(ticket, request, *step, now);
    if (const auto step = limit_retry(request, now)) return follow(ticket, request, *step, now);
    const auto index = next_for(request, now);
    if (!index) return on_exhausted(ticket, request, now);
    request.retries.on_tried(*index);
    if (is_ready(*index, request, now))
        send_or_queue(ticket, request, *index, now);
    else
        wait_for(ticket, *index, now);
}

void Session::follow(Ticket ticket, Request& request, RetrySchedule::Step step, Instant now) {
    switch (step.kind) {
        case RetrySchedule::Step::Kind::pause:
            request.state.pause();
            return set_wake(ticket, request, step.until);
        case RetrySchedule::Step::Kind::await_answers:
            request.state.await_answers();
            return set_wake(ticket, request, step.until);
        case RetrySchedule::Step::Kind::give_up:
            return complete(ticket, std::unexpected(unanswered(request, false)), {}, now);
    }
}

void Session::begin(Ticket ticket, Request& request, Instant now) {
    const auto* const get = std::get_if<wire::GetRequest>(&request.body);
    request.may_ask_owners = get != nullptr && !get->trace && !request.retries.pinned() &&
                             ++gets_ % gets_per_coordinated != 0;
    const auto readers = readers_for(request, now);
    if (readers.empty()) return dispatch(ticket, now);
    const auto full = std::ranges::find_if(
        readers, [&](EndpointIndex index) { return must_queue(request, index, now); });
    if (full == readers.end()) return ask_owners(ticket, request, readers, now);
    request.retries.on_tried(*full);
    enqueue(ticket, request, *full, now, now);
}

std::span<const EndpointIndex> Session::readers_for(const Request& request, Instant now) {
    if (!request.may_ask_owners) return {};
    if (outbox_.sends.empty()) router_.on_sent();
    const auto readers = router_.readers(std::get<wire::GetRequest>(request.body), now);
    for (std::size_t at = 1; at < readers.size(); ++at)
        for (const EndpointIndex earlier : readers.first(at))
            if (are_aliases(earlier, readers[at])) return {};
    return readers;
}

void Session::ask_owners(Ticket ticket, Request& request, std::span<const EndpointIndex> readers,
                         Instant now) {
    request.reads.emplace(readers.size());
    request.reader = readers.front();
    request.retries.on_tried(readers);
    for (const EndpointIndex index : readers) {
        attempt(ticket, request, index, now);
        auto& sent = std::get<wire::GetRequest>(outbox_.sends.back().request.body);
        sent.ring = routes().number();
        sent.brief = index != request.reader;
    }
    set_wake(ticket, request, silent_from(request));
}

void Session::send(Ticket ticket, EndpointIndex index, Instant now) {
    Request& request = requests_.at(ticket);
    if (request.write) return send_write(ticket, request, index, now);
    attempt(ticket, request, index, now);
    set_wake(ticket, request, silent_from(request));
}

void Session::attempt(Ticket ticket, Request& request, EndpointIndex index, Instant now) {
    const std::uint64_t id = ++last_id_;
    const bool is_hello = std::holds_alternative<wire::HelloRequest>(request.body);
    const std::size_t bytes = bytes_of(request.body);
    SendWindow& window = endpoints_[index].window;
    Attempt& opened = attempts_[id] = {ticket, index, now, wire::op_of(request.body)};
    // A reply waits for the link too. A get's will be about as long as the last one.
    const bool gets_value = std::holds_alternative<wire::GetRequest>(request.body) &&
                            (!request.reads || index == request.reader);
    if (request.uses_window) opened.bytes = bytes + (gets_value ? last_value_bytes_ : 0);
    opened.position = window.on_sent(opened.bytes);
    if (is_hello && window.is_socket_full() && !endpoints_[index].queue.empty())
        opened.behind = window.unread();
    endpoints_[index].used = now;
    request.state.send(id);
    request.may_ask_owners = false;
    if (!request.retries.pinned()) router_.on_queued(index, bytes);
    Send& send = outbox_.sends.emplace_back();
    send.endpoint = index;
    send.request.id = id;
    send.request.timeout = daemon_timeout(request.deadline - now);
    if (!is_hello) send.request.cluster = cluster_;
    send.request.body = request.body;
    request.patient_until = patience(now, request.deadline);
}

Session::Attempt Session::end_attempt(std::uint64_t id) {
    const Attempt attempt = attempts_.extract(id).mapped();
    endpoints_[attempt.endpoint].window.on_ended(attempt.bytes);
    return attempt;
}

/// Returns when all endpoints that were asked have been silent for too long. From the third on,
/// each gets twice the time of the one before, in case all of them have become slower.
Instant Session::silent_from(const Request& request) const {
    if (!is_quick(request.body)) return request.patient_until;
    Instant last;
    for (const auto id : request.state.open_attempts()) {
        const Attempt& attempt = attempts_.at(id);
        last = std::max({last, attempt.sent_at, endpoints_[attempt.endpoint].heard});
    }
    const auto doublings = std::clamp<std::size_t>(request.state.open_attempts().size(), 2, 7) - 2;
    return std::min(request.patient_until, last + response_time_.limit() * (1 << doublings));
}

void Session::set_wake(Ticket ticket, Request& request, Instant at) {
    request.wake = std::min(at, request.deadline);
    timers_.add(request.wake, ticket);
}

// ------------------------------------------------------------------------- what the channel saw

void Session::on_closed(EndpointIndex index, const std::string& reason,
                        const std::vector<std::uint64_t>& unsent, Instant now) {
    endpoints_.avoid(index, now);
    Endpoint& endpoint = endpoints_[index];
    for (const auto id : unsent) {
        const auto found = attempts_.find(id);
        if (found == attempts_.end() || found->second.endpoint != index) continue;
        const Ticket ticket = end_attempt(id).ticket;
        Request& request = requests_.at(ticket);
        request.state.on_unsent(id, index);
        if (request.write) {
            request.write->close(id);
            request.write->rule_out(id);
        }
        // The daemon may be running again meanwhile.
        request.retries.on_transient_failure();
        endpoint.waiting.push_back(ticket);
    }
    std::vector<std::uint64_t> lost;
    for (const auto& [id, attempt] : attempts_)
        if (attempt.endpoint == index) lost.push_back(id);
    // In the order of sending, which the map does not keep.
    std::ranges::sort(lost);
    release_waiting(index, reason, now);
    for (const auto id : lost) on_lost(id, reason, now);
}

void Session::on_lost(std::uint64_t id, const std::string& reason, Instant now) {
    if (!attempts_.contains(id)) return;
    const Attempt attempt = end_attempt(id);
    const Ticket ticket = attempt.ticket;
    Request& request = requests_.at(ticket);
    request.state.on_lost(id);
    note(request, attempt.endpoint, reason + " before it answered");
    if (request.write) return go_on(ticket, request, now);
    if (request.state.has_open_attempts() || request.state.waiting_on()) return;
    if (request.purpose == Purpose::probe)
        return complete(ticket, std::unexpected(unanswered(request, false)), {}, now);
    request.retries.on_transient_failure();
    dispatch(ticket, now);
}

void Session::on_reply(EndpointIndex index, wire::Reply reply, Instant now) {
    take_reply(index, std::move(reply), now);
    if (!endpoints_[index].waiting.empty()) send_waiting(index, now);
    send_queued(index, now);
}

// NOLINTNEXTLINE(*-rvalue-reference-param-not-moved): its body is moved
void Session::take_reply(EndpointIndex index, wire::Reply&& reply, Instant now) {
    endpoints_.hear(index, now);
    endpoints_[index].is_drained = reply.drained;
    if (reply.drained) endpoints_.leave_alone(index, now);
    if (reply.ring > newest_seen_) {
        newest_seen_ = reply.ring;
        newest_at_ = index;
    }
    const auto found = attempts_.find(reply.id);
    if (found == attempts_.end() || found->second.endpoint != index) return;
    const Attempt attempt = end_attempt(reply.id);
    const Ticket ticket = attempt.ticket;
    Request& request = requests_.at(ticket);
    request.state.on_answered(reply.id);
    const bool is_refused = account_for(request, attempt, reply.body, now);
    if (attempt.op == wire::HelloRequest::op) on_greeting(attempt, reply.body, now);
    if (auto* got = std::get_if<wire::GetReply>(&reply.body);
        got && request.reads && OwnerReads::is_copy(*got)) {
        on_copy(ticket, request, attempt, std::move(*got), now);
        return keep_ring_fresh(now);
    }
    // Quick refusals would make every success seem late.
    if (is_quick(request.body) && !is_refused)
        time_reply(request, attempt.sent_at, reply.body, now);

    const auto* failure = std::get_if<wire::ErrorReply>(&reply.body);
    const auto* hello = std::get_if<wire::HelloReply>(&reply.body);
    if (request.write && (!failure || wire::to_error(*failure).applied == Applied::no))
        request.write->close(reply.id);
    if (!failure)
        for (const EndpointIndex unable : request.unable)
            if (unable != index) endpoints_.shun(unable, now);
    if (failure && request.write)
        on_write_error(request, reply.id, attempt, *failure, now);
    else if (failure)
        on_error(ticket, request, index, error_of(*failure, index), now);
    else if (hello && hello->cluster.empty() && request.purpose == Purpose::hello)
        on_error(ticket, request, index,
                 {Code::not_joined, hello->node + " at " + endpoints_[index].address +
                                        " belongs to no cluster yet; join it with dyn-ring"},
                 now);
    else if (!request.write || !awaits_resend(request, attempt, reply.body, now))
        complete(ticket, std::move(reply.body), endpoints_[index].address, now);
    keep_ring_fresh(now);
}

void Session::on_copy(Ticket ticket, Request& request, const Attempt& attempt, wire::GetReply copy,
                      Instant now) {
    if (auto agreed = request.reads->take(std::move(copy))) {
        response_time_.add(now - attempt.sent_at);
        return complete(ticket, std::move(*agreed), endpoints_[request.reader].address, now);
    }
    // It may still coordinate the get.
    request.retries.forget_try(attempt.endpoint);
    if (!request.state.has_open_attempts() && !request.state.waiting_on())
        dispatch(ticket, now);
    else if (request.wake == request.deadline && !request.state.waiting_on())
        set_wake(ticket, request, silent_from(request));
}

/// The replies to the attempts that are still open will be of no use.
void Session::time_reply(const Request& request, Instant sent_at, const wire::ClientReply& reply,
                         Instant now) {
    const auto& open = request.state.open_attempts();
    // A refusal says nothing about how long the work takes.
    if (std::holds_alternative<wire::ErrorReply>(reply)) return;
    if (open.empty()) return response_time_.add(now - sent_at);
    response_time_.add(now - std::min(sent_at, attempts_.at(open.front()).sent_at));
    if (const auto* got = std::get_if<wire::GetReply>(&reply))
        for (const auto& version : got->versions)
            response_time_.wasted(version.value.size() * open.size());
}

Error Session::error_of(const wire::ErrorReply& reply, EndpointIndex index) const {
    Error error = wire::to_error(reply);
    if (error.node.empty()) error.node = endpoints_[index].address;
    return error;
}

bool Session::did_nothing(const Error& error) {
    return error.applied == Applied::no &&
           (error.code == Code::busy || error.code == Code::not_joined || is_elsewhere(error) ||
            error.code == Code::too_few_nodes);
}

void Session::note_refusal(Request& request, EndpointIndex index, const Error& error, Instant now) {
    if (error.code == Code::busy) request.retries.on_transient_failure();
    if (error.code == Code::not_joined || is_elsewhere(error)) endpoints_.avoid(index, now);
    if (error.code == Code::busy || is_cut_off(error)) request.is_late = true;
    if (is_cut_off(error)) request.unable.push_back(index);
}

void Session::on_error(Ticket ticket, Request& request, EndpointIndex index, Error error,
                       Instant now) {
    if (error.node.empty()) error.node = endpoints_[index].address;
    const bool goes_on = did_nothing(error) || (is_quick(request.body) && is_cut_off(error));
    if (!goes_on || request.purpose == Purpose::probe)
        return complete(ticket, std::unexpected(std::move(error)), endpoints_[index].address, now);
    note_refusal(request, index, error, now);
    note_answer(request, std::move(error));
    // Another attempt of a read may still be answered.
    if (!request.state.has_open_attempts() && !request.state.waiting_on()) dispatch(ticket, now);
}

// ---------------------------------------------------------------------------------------- time

Instant Session::wake_at() const { return timers_.first(); }

void Session::tick(Instant now) {
    while (const auto timer = timers_.take_due(now)) {
        const auto [at, ticket] = *timer;
        const auto found = requests_.find(ticket);
        // If the request has ended or has a new timer, this entry is void.
        if (found != requests_.end() && found->second.wake == at)
            on_woken(ticket, found->second, now);
    }
    timers_.drop_void(requests_);
    keep_ring_fresh(now);
    close_unused(now);
}

void Session::on_woken(Ticket ticket, Request& request, Instant now) {
    if (request.state.is_in<CallState::Ending>()) return dispatch(ticket, now);
    if (now >= request.deadline) return on_deadline(ticket, request, now);
    if (request.state.is_in<CallState::Paused>()) return dispatch(ticket, now);
    if (request.state.is_in<CallState::Waiting>()) return on_slow_connect(ticket, request, now);
    if (request.state.is_in<CallState::Queued>()) return on_queue_check(ticket, request, now);
    on_silence(ticket, request, now);
}

void Session::on_silence(Ticket ticket, Request& request, Instant now) {
    const Duration delay = request.write ? Duration{0} : response_time_.repeat_delay(now);
    if (const Instant from = std::min(silent_from(request) + delay, request.patient_until);
        now < from)
        return await_answer(ticket, request, from, now);
    if (request.write && now >= request.patient_until) allow_for_slow_disks(request);
    const bool early = now < request.patient_until;
    for (const auto id : request.state.open_attempts()) {
        const Attempt& attempt = attempts_.at(id);
        if (early || endpoints_[attempt.endpoint].heard <= attempt.sent_at)
            endpoints_.suspect(attempt.endpoint, now);
    }
    // A write is not sent twice just to be early.
    if (early && !wire::traits_of(request.body).repeatable)
        return await_answer(ticket, request, request.patient_until, now);
    // The attempts stay open: the first answer ends the request.
    if (!may_repeat(request) ||
        (!request.retries.has_transient_failure() && !next_for(request, now)))
        return set_wake(ticket, request, request.deadline);
    request.is_repeated = is_quick(request.body) && !request.write;
    if (request.is_repeated) response_time_.repeat_began(now);
    response_time_.repeated();
    request.is_late = true;
    dispatch(ticket, now);
}

void Session::on_exhausted(Ticket ticket, Request& request, Instant now) {
    const RetrySchedule::Situation situation = situation_of(request, now);
    if (request.retries.has_cycle_failed(situation) && request.purpose == Purpose::caller &&
        request.answer && request.answer->code == Code::not_joined && may_learn_ring(now)) {
        // A daemon that does not serve clients may know the members that do.
        if (!refreshing_) ask_ring(request.retries.last_tried(), now);
        request.retries.on_transient_failure();
    }
    follow(ticket, request, request.retries.end_cycle(situation), now);
}

void Session::on_deadline(Ticket ticket, Request& request, Instant now) {
    if (const auto* const place = request.state.queued()) {
        if (endpoints_[place->endpoint].heard >= place->since)
            return shed(ticket, request, place->endpoint, now);
        note(request, place->endpoint, "did not answer");
    }
    std::vector<EndpointIndex> to_reset;
    for (const auto id : request.state.open_attempts()) {
        const Attempt attempt = attempts_.at(id);
        const Endpoint& endpoint = endpoints_[attempt.endpoint];
        note(request, attempt.endpoint, "did not answer");
        // A write is sent at the instant of the answer to its hello.
        if (endpoint.heard > attempt.sent_at) continue;
        endpoints_.suspect(attempt.endpoint, now);
        // A release that knows no deadlines would make the write whenever the kernel delivers it.
        if (request.write && endpoint.greeting && !endpoint.greeting->clock.is_known())
            to_reset.push_back(attempt.endpoint);
    }
    const std::optional<EndpointIndex> awaited = request.state.waiting_on();
    if (awaited && endpoints_[*awaited].state == Endpoint::State::connected) {
        note(request, *awaited, "did not answer");
    } else if (awaited) {
        // A connection that takes this long is closed; otherwise later requests would wait for it
        // too.
        const EndpointIndex index = *awaited;
        const Duration spent = now - endpoints_[index].connecting_since;
        note(request, index, "did not accept the connection");
        if (spent >= timeout_) {
            // This request ends, so it must not be released with the others.
            request.state.choose();
            endpoints_.suspect(index, now);
            outbox_.closes.push_back(index);
            release_waiting(index, "did not accept the connection within " + text_of(spent), now);
        }
    }
    complete(ticket, std::unexpected(unanswered(request, true)), {}, now);
    for (const EndpointIndex index : to_reset) {
        outbox_.closes.push_back(index);
        on_closed(index, "was given up", {}, now);
    }
}

// ----------------------------------------------------------------------------------- the end

void Session::complete(Ticket ticket, Result<wire::ClientReply>&& result, std::string address,
                       Instant now) {
    const auto found = requests_.find(ticket);
    if (found->second.state.is_in<CallState::Queued>()) dequeue(ticket, found->second);
    if (Request& open = found->second; open.write && now < open.write->open_until()) {
        open.state.end_with({std::move(result), std::move(address)});
        return set_wake(ticket, open, open.write->open_until());
    }
    const auto taken = requests_.extract(found);
    Request& request = taken.mapped();
    // An earlier attempt may have been applied although the last one was not.
    const bool maybe = request.state.may_be_applied();
    if (!result && !changes_something(request.body))
        result.error().applied = Applied::no;
    else if (!result && maybe)
        result.error().applied = Applied::maybe;
    if (request.is_repeated) response_time_.repeat_ended();
    // Late answers to these are ignored.
    for (const auto id : request.state.open_attempts()) end_attempt(id);
    if (request.write && request.write->has_lane())
        if (const auto next = wire::next_in_lane(request.write->id())) free_lanes_.push_back(*next);

    switch (request.purpose) {
        case Purpose::caller:
            --in_flight_;
            if (const auto* const got = result ? std::get_if<wire::GetReply>(&*result) : nullptr)
                last_value_bytes_ = got->versions.empty() ? 0 : got->versions.front().value.size();
            if (result) budget_.on_success();
            return report(ticket, request, std::move(result), std::move(address));
        case Purpose::hello:
            return on_hello(std::move(result), address, now);
        case Purpose::ring:
            return on_ring(result, now);
        case Purpose::probe:
            endpoints_[*request.retries.pinned()].probing = false;
            if (!result) send_waiting(*request.retries.pinned(), now);
            return;
    }
}

void Session::report(Ticket ticket, Request& request, Result<wire::ClientReply>&& result,
                     std::string address) {
    Completion& done =
        outbox_.completions.emplace_back(ticket, std::move(result), std::move(address));
    if (!done.result && is_overloaded(done.result.error()) &&
        done.result.error().applied == Applied::no)
        done.refused = std::make_shared<wire::ClientRequest>(std::move(request.body));
}

void Session::on_hello(Result<wire::ClientReply> result, const std::string& address, Instant now) {
    checking_ = false;
    std::optional<Error> error;
    const auto* hello = result ? std::get_if<wire::HelloReply>(&*result) : nullptr;
    if (!result) {
        error = std::move(result.error());
    } else if (!hello) {
        error = Error{Code::internal, address + " did not return its identity", address};
    } else if (hello->cluster != options_.cluster) {
        error = Error{Code::wrong_cluster,
                      hello->node + " at " + address + " belongs to cluster '" + hello->cluster +
                          "', not '" + options_.cluster + "'; check the seeds or the name",
                      address};
    } else {
        cluster_ = hello->cluster_id;
    }
    // Held requests have not been sent, whatever the outcome of the hello is.
    if (error && error->code == Code::timed_out) error->code = Code::unreachable;
    for (const Ticket ticket : std::exchange(held_, {})) {
        if (!requests_.contains(ticket)) continue;
        if (error)
            complete(ticket, std::unexpected(*error), {}, now);
        else
            dispatch(ticket, now);
    }
}

bool Session::may_repeat(const Request& request) {
    return request.write ? request.write->may_resend() : wire::traits_of(request.body).repeatable;
}

// ------------------------------------------------------------------------------------- lookups

std::string_view Session::op_of(EndpointIndex index, std::uint64_t id) const {
    const auto found = attempts_.find(id);
    if (found == attempts_.end() || found->second.endpoint != index) return {};
    return found->second.op;
}

bool Session::is_drained(const std::string& address) {
    return endpoints_[endpoints_.intern(address)].is_drained;
}

const std::string& Session::address_of(EndpointIndex index) const {
    return endpoints_[index].address;
}

// ------------------------------------------------------------------------------------ own requests

// The session's own requests: it refreshes the ring, probes endpoints that do not answer, and
// closes unused connections.

void Session::keep_ring_fresh(Instant now) {
    if (options_.routing != Routing::coordinator || refreshing_ || in_flight_ == 0) return;
    if (now < refresh_not_before_ || (!options_.cluster.empty() && cluster_.empty())) return;
    const bool is_behind = router_.has_ring() && newest_seen_ > routes().number();
    const bool is_due =
        (router_.has_ring() || submitted_ > requests_before_ring) && now >= refresh_due_;
    // The node that reported the newer version has the ring for it.
    if (is_behind || is_due) ask_ring(is_behind ? std::optional(newest_at_) : std::nullopt, now);
}

bool Session::may_learn_ring(Instant now) const {
    return options_.routing == Routing::coordinator && !router_.has_ring() &&
           (refreshing_ || now >= refresh_not_before_);
}

void Session::ask_ring(std::optional<EndpointIndex> from, Instant now) {
    refreshing_ = true;
    start(Purpose::ring, wire::RingRequest{.rules = true, .replication = true, .tags = true}, from,
          now);
}

void Session::on_ring(const Result<wire::ClientReply>& result, Instant now) {
    refreshing_ = false;
    refresh_not_before_ = now + refresh_failed_pause;
    const auto* reply = result ? std::get_if<wire::RingReply>(&*result) : nullptr;
    if (!reply) return;
    const auto state = wire::decode_ring(reply->state);
    if (!state || state->epochs.empty()) return;
    // Ignores the ring of a seed in another cluster, which would misdirect requests.
    if (!cluster_.empty() && state->cluster.bytes() != cluster_) return;
    learn(*state, now);
}

void Session::learn(const RingState& ring, Instant now) {
    cluster_ = ring.cluster.bytes();
    router_.adopt(ring);
    newest_seen_ = routes().number();
    refresh_not_before_ = now + refresh_pause;
    refresh_due_ = now + options_.ring_refresh;
}

void Session::greet(EndpointIndex index, Instant now) {
    if (!std::exchange(endpoints_[index].probing, true))
        start(Purpose::probe, wire::HelloRequest{options_.program}, index, now);
}

void Session::probe(Instant now) {
    if (const EndpointIndex silent = endpoints_.to_probe(now); silent != endpoints_.count())
        greet(silent, now);
    while (const auto index = router_.take_unmeasured()) greet(*index, now);
}

void Session::close_unused(Instant now) {
    if (now < unused_due_) return;
    unused_due_ = now + unused_bound / 4;
    for (EndpointIndex index = 0; index < endpoints_.count(); ++index) {
        Endpoint& endpoint = endpoints_[index];
        if (endpoint.used + unused_bound <= now) close_if_idle(index);
    }
}

void Session::close_if_idle(EndpointIndex index) {
    Endpoint& endpoint = endpoints_[index];
    if (endpoint.state != Endpoint::State::connected ||
        std::ranges::any_of(attempts_,
                            [index](const auto& entry) { return entry.second.endpoint == index; }))
        return;
    endpoint.state = Endpoint::State::idle;
    outbox_.closes.push_back(index);
}

bool Session::are_aliases(const std::string& one, const std::string& other) {
    return are_aliases(endpoints_.intern(one), endpoints_.intern(other));
}

bool Session::are_aliases(EndpointIndex one, EndpointIndex other) {
    const std::string& numeric = endpoints_[one].numeric_address;
    if (numeric.empty() || numeric != endpoints_[other].numeric_address) return false;
    for (const EndpointIndex index : {one, other})
        if (endpoints_[index].waiting.empty()) close_if_idle(index);
    return true;
}

}  // namespace dynamo
