// How a session greets a daemon before it writes there, and when it sends a write again.
#include <algorithm>
#include <utility>

#include "libdynamo/client/session/session.h"

namespace dynamo {
namespace {

/// After so long the estimate of a daemon's clock has drifted too far.
constexpr Duration greeting_lasts = std::chrono::seconds(60);
constexpr Duration min_greeting_age = std::chrono::milliseconds(100);
/// A short silence is a sync or a checkpoint, and would only delay the next writes.
constexpr Duration min_silence = std::chrono::milliseconds(100);
constexpr Duration max_clock_error = std::chrono::milliseconds(50);
constexpr Duration max_resend_delay = std::chrono::seconds(2);
/// A daemon that has missed a window says so at its end, which leaves nothing in doubt.
constexpr Duration refusal_delay = std::chrono::milliseconds(50);

}  // namespace

bool Session::is_ready(EndpointIndex index, const Request& request, Instant now) const {
    const Endpoint& endpoint = endpoints_[index];
    if (endpoint.state != Endpoint::State::connected) return false;
    return !request.write || (endpoint.greeting && now < endpoint.greeting->at + greeting_lasts &&
                              now - min_silence < endpoint.silent_since);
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
    greeting.resends =
        std::ranges::find(hello->features, wire::resend_feature) != hello->features.end();
}

void Session::send_write(Ticket ticket, Request& request, EndpointIndex index, Instant now) {
    const Greeting& greeting = *endpoints_[index].greeting;
    const bool is_resend = request.is_in_doubt();
    if (is_resend && (!request.write->may_resend() || !greeting.resends)) {
        request.waiting_on.reset();
        return dispatch(ticket, now);
    }
    const bool is_greeting_old = now >= greeting.at + greeting_lasts / 3;
    attempt(ticket, request, index, now);
    attempts_.at(last_id_).is_resend = is_resend;
    outbox_.sends.back().request.attempt = request.write->open(
        endpoints_[index],
        {last_id_, now, request.deadline, request.timeout - (request.deadline - now),
         bytes_of(request.body), response_time_.limit(), is_resend});
    if (request.write->may_resend())
        request.patient_until = std::max(request.write->open_until() + refusal_delay,
                                         now + std::min(request.timeout / 4, max_resend_delay));
    set_wake(ticket, request, silent_from(request));
    if (is_greeting_old) greet(index, now);
}

bool Session::holds_back(Ticket ticket, Request& request, Instant now) {
    if (request.outcome) {
        Completion outcome = *std::exchange(request.outcome, std::nullopt);
        complete(ticket, std::move(outcome.result), std::move(outcome.address), now);
    } else if (request.is_in_doubt() && !request.write->may_resend()) {
        if (request.sent.empty())
            complete(ticket, std::unexpected(unanswered(request, false)), {}, now);
        else
            set_wake(ticket, request, request.deadline);
    } else if (now < request.write->open_until()) {
        request.paused = true;
        set_wake(ticket, request, request.write->open_until());
    } else {
        return false;
    }
    return true;
}

void Session::on_write_error(Request& request, std::uint64_t id, const Attempt& attempt,
                             const wire::ErrorReply& reply, Instant now) {
    Error error = error_of(reply, attempt.endpoint);
    WriteCall& write = *request.write;
    // It says nothing about attempts that were sent after its own.
    const bool is_never = reply.applied == wire::applied_never && id == write.last();
    if (is_never) {
        for (const auto earlier : std::exchange(request.sent, {})) attempts_.erase(earlier);
        request.unknown = false;
        request.doubt.reset();
    }
    note_refusal(request, attempt.endpoint, error, now);
    if (error.applied != Applied::no) {
        const bool may_pass = error.code == Code::timed_out || error.code == Code::quorum_not_met;
        if (!may_pass) write.stop_resending();
        if (!request.doubt && (may_pass || !attempt.is_resend))
            request.doubt = std::move(error);
        else
            request.answer = std::move(error);
        request.unknown = true;
        return go_on(attempt.ticket, request, now);
    }
    if (error.code == Code::busy) {
        write.allow_more_time();
        std::optional<Greeting>& greeting = endpoints_[attempt.endpoint].greeting;
        if (greeting && greeting->clock.is_known() && greeting->clock.error(now) > max_clock_error)
            greeting.reset();
        // Its time, or the releases of its peers, may have changed.
        if (greeting && now >= greeting->at + min_greeting_age) greet(attempt.endpoint, now);
    }
    // A daemon may refuse a resend as such. If nothing is in doubt any more, the next is none.
    const bool is_final = !did_nothing(error);
    const bool is_for_call = !attempt.is_resend || is_never;
    if (is_final && is_for_call && !request.is_in_doubt() && !request.outcome)
        return complete(attempt.ticket, std::unexpected(std::move(error)),
                        endpoints_[attempt.endpoint].address, now);
    if (is_final && request.is_in_doubt()) write.stop_resending();
    request.again = request.again || attempt.is_resend;
    request.answer = std::move(error);
    go_on(attempt.ticket, request, now);
}

void Session::go_on(Ticket ticket, Request& request, Instant now) {
    const bool awaits_last = std::ranges::count(request.sent, request.write->last()) > 0;
    if (!awaits_last && !request.waiting_on) dispatch(ticket, now);
}

void Session::on_fork(std::uint64_t seed) {
    random_ = Random(seed);
    for (auto& [ticket, request] : requests_) {
        if (!request.write) continue;
        request.write->stop_resending();
        request.write->close(request.write->last());
        request.unknown = true;
    }
}

}  // namespace dynamo
