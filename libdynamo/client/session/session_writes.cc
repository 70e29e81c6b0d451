// How a session greets a daemon before it writes there, and when it sends a write again.
#include <algorithm>
#include <utility>

#include "libdynamo/base/overload.h"
#include "libdynamo/base/sync_limits.h"
#include "libdynamo/client/session/request_size.h"
#include "libdynamo/client/session/session.h"
#include "libdynamo/wire/context_cluster.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

/// After so long the estimate of a daemon's clock has drifted too far.
constexpr Duration greeting_lasts = std::chrono::seconds(60);
constexpr Duration min_greeting_age = std::chrono::milliseconds(100);
/// A short silence is a sync or a checkpoint, and would only delay the next writes.
constexpr Duration min_silence = std::chrono::milliseconds(100);
constexpr Duration time_for_hello = std::chrono::milliseconds(100);
constexpr Duration max_clock_error = std::chrono::milliseconds(50);
constexpr Duration max_resend_delay = std::chrono::seconds(2);
/// A daemon that has missed a window says so at its end, which leaves nothing in doubt.
constexpr Duration refusal_delay = std::chrono::milliseconds(50);

/// An older daemon ignores `ends_ms`, and takes the age of a resend off `ttl_ms`.
void set_ttl_for_older(wire::Request& request, WallMs now_ms) {
    constexpr WallMs max_ttl_ms = std::chrono::milliseconds(std::chrono::years(100)).count();
    const auto set = [&](auto& body) {
        if constexpr (requires { body.ends_ms; })
            if (body.ends_ms != 0)
                body.ttl_ms = static_cast<std::uint64_t>(
                                  std::clamp<WallMs>(body.ends_ms - now_ms, 1, max_ttl_ms)) +
                              request.attempt.age_ms;
    };
    std::visit(set, request.body);
}

/// A register recognizes any number of resends, and its contexts show that it is one.
bool may_leave_second_value(const wire::ClientRequest& request, const wire::ClientReply& reply) {
    const wire::PutReply* put = std::get_if<wire::PutReply>(&reply);
    if (put == nullptr) put = std::get_if<wire::TimedPutReply>(&reply);
    const Bytes* const key = key_of(request);
    const auto cluster = put != nullptr ? wire::cluster_of_context(put->context) : std::nullopt;
    if (!cluster || key == nullptr) return false;
    const auto context = wire::decode_context(put->context, *cluster, position_of(*key));
    return context && (context->seen.top(register_actor) == 0 || context->calls.last_ms() != 0);
}

}  // namespace

WriteCall Session::call_for(const wire::ClientRequest& request) {
    const bool resends = options_.resend != Resend::off || options_.resend_unknown;
    const bool adds = std::holds_alternative<wire::AddRequest>(request) ||
                      std::holds_alternative<wire::SetCounterRequest>(request);
    const Bytes* const key = key_of(request);
    const bool is_consistent = adds || (key != nullptr && router_.is_consistent(*key));
    if (!resends) return {0, is_consistent};
    if (!is_consistent || free_lanes_.empty())
        return {1 + random_.below(wire::max_client_number), is_consistent};
    const std::uint64_t id = free_lanes_.back();
    free_lanes_.pop_back();
    return {id, is_consistent};
}

bool Session::awaits_resend(Request& request, const Attempt& attempt, wire::ClientReply& reply,
                            Instant now) {
    if (attempt.is_resend || !request.write->has_resend_in_doubt() ||
        !may_leave_second_value(request.body, reply))
        return false;
    request.state.keep_first_success({std::move(reply), endpoints_[attempt.endpoint].address});
    go_on(attempt.ticket, request, now);
    return true;
}

bool Session::is_ready(EndpointIndex index, const Request& request, Instant now) const {
    const Endpoint& endpoint = endpoints_[index];
    if (endpoint.state != Endpoint::State::connected) return false;
    return !request.write || (endpoint.greeting && now < endpoint.greeting->at + greeting_lasts &&
                              now - min_silence < endpoint.silent_since);
}

std::optional<Instant> Session::sent_at(std::uint64_t id) const {
    const auto found = attempts_.find(id);
    return found == attempts_.end() ? std::nullopt : std::optional(found->second.sent_at);
}

void Session::on_greeting(const Attempt& attempt, const wire::ClientReply& reply, Instant now) {
    std::optional<Greeting>& known = endpoints_[attempt.endpoint].greeting;
    Greeting& greeting = known ? *known : known.emplace();
    greeting.at = now;
    // After an error, the write gets one of its own.
    const auto* const hello = std::get_if<wire::HelloReply>(&reply);
    if (hello == nullptr || hello->steady_us == 0) return;
    greeting.clock.add(hello->steady_us, attempt.sent_at, now);
    greeting.time_ms = hello->time_ms;
    greeting.resends = std::ranges::count(hello->features, wire::resend_feature) > 0;
    greeting.names_calls = std::ranges::count(hello->features, wire::calls_feature) > 0;
    greeting.has_long_syncs = std::ranges::count(hello->features, long_syncs_feature) > 0;
}

void Session::send_write(Ticket ticket, Request& request, EndpointIndex index, Instant now) {
    const Greeting& greeting = *endpoints_[index].greeting;
    const bool is_resend = request.state.may_be_applied();
    if (is_resend && (!request.write->may_resend() || !request.write->is_recognized_by(greeting)))
        return dispatch(ticket, now);
    const bool is_greeting_old = now >= greeting.at + greeting_lasts / 3;
    // A register makes its value only after a sync. Without a ring, any key may be one.
    if (greeting.has_long_syncs && (request.write->is_consistent() || !router_.has_ring()))
        request.write->allow_more_time();
    if (endpoints_[index].window.is_congested(now)) request.write->allow_more_time();
    attempt(ticket, request, index, now);
    attempts_.at(last_id_).is_resend = is_resend;
    outbox_.sends.back().request.attempt = request.write->open(
        endpoints_[index],
        {last_id_, now, request.deadline, request.timeout - (request.deadline - now),
         bytes_of(request.body), response_time_.limit(), is_resend});
    if (greeting.time_ms != 0)
        set_ttl_for_older(outbox_.sends.back().request, greeting.cluster_time(now));
    if (request.write->may_resend())
        request.patient_until = std::max(request.write->open_until() + refusal_delay,
                                         now + std::min(request.timeout / 4, max_resend_delay));
    await_answer(ticket, request, silent_from(request), now);
    if (is_greeting_old) greet(index, now);
}

void Session::await_answer(Ticket ticket, Request& request, Instant due, Instant now) {
    if (!request.write || !request.write->may_resend() || !request.state.has_open_attempts())
        return set_wake(ticket, request, due);
    const Instant greets_at = request.patient_until - time_for_hello;
    set_wake(ticket, request, now < greets_at ? std::min(due, greets_at) : due);
    if (now < greets_at) return;
    const EndpointIndex index = attempts_.at(request.state.open_attempts().back()).endpoint;
    const std::optional<Greeting>& greeting = endpoints_[index].greeting;
    if (greeting && now >= greeting->at + min_greeting_age) greet(index, now);
}

/// A resend would wait for the same disks, and for two more syncs than the first attempt.
void Session::allow_for_slow_disks(Request& request) const {
    if (!request.state.has_open_attempts()) return;
    const Attempt& last = attempts_.at(request.state.open_attempts().back());
    const Endpoint& endpoint = endpoints_[last.endpoint];
    if (endpoint.greeting && endpoint.greeting->has_long_syncs && endpoint.heard > last.sent_at)
        request.patient_until = std::max(
            request.patient_until,
            std::min(request.deadline - request.timeout / 4, last.sent_at + max_resend_delay));
}

void Session::on_write_error(Request& request, std::uint64_t id, const Attempt& attempt,
                             const wire::ErrorReply& reply, Instant now) {
    Error error = error_of(reply, attempt.endpoint);
    WriteCall& write = *request.write;
    // It says nothing about attempts that were sent after its own.
    const bool is_never = reply.applied == wire::applied_never && id == write.last();
    if (is_never) {
        for (const auto earlier : request.state.on_never_applied()) end_attempt(earlier);
        write.rule_out_all();
    }
    if (error.applied == Applied::no) write.rule_out(id);
    note_refusal(request, attempt.endpoint, error, now);
    if (error.applied != Applied::no) {
        const bool may_pass = error.code == Code::timed_out || error.code == Code::quorum_not_met;
        if (!may_pass) write.stop_resending();
        if (request.state.unknown_effect_error() == nullptr && (may_pass || !attempt.is_resend)) {
            request.state.on_unknown_effect(std::move(error));
        } else {
            request.state.on_unknown_effect();
            note_answer(request, std::move(error));
        }
        return go_on(attempt.ticket, request, now);
    }
    if (is_overloaded(error)) {
        write.allow_more_time();
    } else if (error.code == Code::busy) {
        write.allow_more_time();
        std::optional<Greeting>& greeting = endpoints_[attempt.endpoint].greeting;
        if (greeting && greeting->clock.is_known() && greeting->clock.error(now) > max_clock_error)
            greeting.reset();
        // Its time, or the releases of its peers, may have changed.
        if (greeting && now >= greeting->at + min_greeting_age) greet(attempt.endpoint, now);
    }
    // A daemon may refuse an attempt only because it is a resend. That does not end the call: once
    // no earlier attempt can be applied, the next one is sent as a first attempt.
    const bool is_final = !did_nothing(error);
    const bool is_for_call = !attempt.is_resend || is_never;
    if (is_final && is_for_call && !request.state.may_be_applied() &&
        !request.state.is_in<CallState::Ending>())
        return complete(attempt.ticket, std::unexpected(std::move(error)),
                        endpoints_[attempt.endpoint].address, now);
    if (is_final && request.state.may_be_applied()) write.stop_resending();
    if (attempt.is_resend) request.retries.on_transient_failure();
    note_answer(request, std::move(error));
    go_on(attempt.ticket, request, now);
}

void Session::go_on(Ticket ticket, Request& request, Instant now) {
    const bool awaits_last =
        std::ranges::count(request.state.open_attempts(), request.write->last()) > 0;
    if (!awaits_last && !request.state.waiting_on()) dispatch(ticket, now);
}

void Session::on_fork(std::uint64_t seed) {
    random_ = Random(seed);
    free_lanes_.clear();
    for (auto& [ticket, request] : requests_) {
        if (!request.write) continue;
        request.write->abandon();
        request.state.on_unknown_effect();
    }
}

}  // namespace dynamo
