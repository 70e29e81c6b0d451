#include "daemon/node/coordination/register_batch.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/runtime/forgotten_calls.h"
#include "libdynamo/base/check.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

using wire::RegisterBallot;
using wire::RegisterValue;

namespace {

Error unknown_outcome(Code code, std::string message) {
    return {code, std::move(message), {}, Applied::maybe};
}

std::vector<RegisterBallot> ballots_up_to(const RegisterValue& value) {
    if (value.is_none()) return {};
    std::vector<RegisterBallot> ballots = value.before;
    ballots.insert(ballots.begin(), value.made);
    ballots.resize(std::min(ballots.size(), RegisterValue::most_remembered));
    return ballots;
}

}  // namespace

RegisterBatch::RegisterBatch(OperationServices& services, const Origin& origin,
                             RegisterRequest request, Instant deadline)
    : services_(services), key_(request.key()), position_(request.position()) {
    Trace trace(services.runtime, request.trace());
    calls_.push_back(
        {origin, std::move(request), services.runtime.now.instant, deadline, std::move(trace)});
}

bool RegisterBatch::writes() const {
    return std::ranges::any_of(calls_, [](const Call& call) { return call.request.writes(); });
}

std::size_t RegisterBatch::largest_value_bytes() const {
    std::size_t largest = 0;
    for (const Call& call : calls_) largest = std::max(largest, call.request.value_bytes());
    return largest;
}

bool RegisterBatch::has_earlier_attempts() const {
    return std::ranges::any_of(calls_, [](const Call& call) {
        return call.was_proposed() || call.origin.attempt.is_resend();
    });
}

Instant RegisterBatch::deadline() const {
    Instant first = Instant::max();
    for (const Call& call : calls_) first = std::min(first, call.deadline);
    return first;
}

Instant RegisterBatch::waits_until() const {
    return writes() ? calls_.front().origin.late_from(deadline()) : deadline();
}

void RegisterBatch::validate() {
    Call& call = calls_.front();
    if (const auto allowed = call.request.prepare(services_, call.origin.attempt); !allowed)
        fail_all(allowed.error());
}

void RegisterBatch::trace(const NodeId& node, std::string_view what) {
    for (Call& call : calls_) call.trace.add(node, what);
}

// ----------------------------------------------------------------------------------------- sharing

bool RegisterBatch::lists_calls() const {
    return !services_.runtime.who_lacks(wire::Stores::attempts);
}

/// The list of calls has no room for the result of a merge.
bool RegisterBatch::Call::may_share() const {
    const bool is_unlisted = was_proposed() && origin.attempt.call == 0;
    return !request.carries() && !request.merges() && !is_unlisted;
}

void RegisterBatch::give_id(Call& call) {
    wire::Attempt& attempt = call.origin.attempt;
    if (!call.request.writes() || attempt.call != 0) return;
    attempt.call = services_.turns.new_call(given_ids_++);
    attempt.began_ms = services_.runtime.time();
    call.has_id_since = services_.runtime.now.instant;
}

bool RegisterBatch::take_over(RegisterBatch& other) {
    DYN_CHECK(other.calls_.size() == 1 && !empty());
    Call& call = other.calls_.front();
    if (calls_.size() >= max_calls || !calls_.front().may_share() || !call.may_share() ||
        !lists_calls())
        return false;
    // It has to find its earlier attempt in the register.
    const auto is_same_call = [&](const Call& own) {
        return own.origin.attempt.call == call.origin.attempt.call;
    };
    if (call.origin.attempt.is_resend() && std::ranges::any_of(calls_, is_same_call)) return false;
    give_id(calls_.front());
    give_id(call);
    calls_.splice(calls_.end(), other.calls_);
    is_shared_ = true;
    sent_.reset();
    return true;
}

// -------------------------------------------------------------------------------- earlier attempts

std::optional<RegisterValue> RegisterBatch::settle(const Present& present) {
    Call& first = calls_.front();
    // After a look-up by its id, a call may have sent values that `sent_` says nothing about.
    const bool has_used_id = first.origin.attempt.call != 0 && first.is_in_doubt;
    if (!is_shared_ && !first.origin.attempt.is_resend() && !has_used_id)
        return look_up(first, present) ? std::nullopt : settle_by_ballots(present);
    fail_if(unknown_outcome(
                Code::refused,
                "too many changes of the key have passed to tell whether this one was among them"),
            [&](Call& call) { return !look_up(call, present); });
    return std::nullopt;
}

bool RegisterBatch::look_up(Call& call, const Present& present) {
    const wire::Attempt& attempt = call.origin.attempt;
    if (!call.was_proposed() && !attempt.is_resend()) return true;
    if (attempt.call == 0 || !lists_calls()) return false;
    const auto result = find_call(present.value, attempt);
    if (!result &&
        may_be_forgotten(services_.runtime, attempt, call.has_id_since, present.forgotten_ms))
        return false;
    call.is_recalled = result.has_value();
    // The value that was found may not be chosen either.
    call.is_in_doubt = call.was_proposed() || call.is_recalled;
    call.is_sent = false;
    if (!result) return true;
    call.request.recall(*result);
    services_.runtime.counters.add("registers.recalled");
    return true;
}

std::optional<RegisterValue> RegisterBatch::settle_by_ballots(const Present& present) {
    DYN_CHECK(calls_.size() == 1 && sent_);
    Call& call = calls_.front();
    const RegisterValue& found = present.value;
    const RegisterValue& sent = sent_->value;
    call.is_sent = true;
    call.outcome = sent_->outcome;
    const auto is_before = [&](const RegisterBallot& made) {
        return std::ranges::find(found.before, made) != found.before.end();
    };
    // It was chosen if the value that was found is: that may have to be completed.
    if (found.made == sent.made || is_before(sent.made)) return found;
    const RegisterBallot replaced = sent.before.empty() ? RegisterBallot{} : sent.before[0];
    // A register that was removed has forgotten the value before, too.
    const bool nothing_removed = !replaced.is_none() || present.floor < sent.made;
    const bool is_unchanged = nothing_removed && found.made == replaced;
    // A resend may have been told since that it is never applied.
    const bool is_over =
        call.origin.attempt.call != 0 && call.origin.is_late(services_.runtime.now.instant);
    // A majority has promised to accept nothing earlier: it was not chosen, and is sent again.
    if (is_unchanged && !is_over) return sent;
    const bool is_whole = found.before.size() < RegisterValue::most_remembered;
    const bool is_displaced =
        nothing_removed && (replaced.is_none() ? is_whole : is_before(replaced));
    call.is_sent = false;
    call.is_in_doubt = true;
    if (!is_unchanged && !is_displaced)
        fail_all(unknown_outcome(Code::timed_out,
                                 "other clients have changed the key since; whether this change "
                                 "came before that is unknown"));
    return std::nullopt;
}

// ---------------------------------------------------------------------------------------- deciding

std::optional<RegisterValue> RegisterBatch::apply(const Present& present,
                                                  const RegisterBallot& ballot) {
    RegisterRequest::Found state = present.found;
    std::vector<ListedCall> changes;
    std::uint64_t round = ballot.round;
    for (Call& call : calls_) {
        call.is_sent = apply(call, state, round);
        if (!call.is_sent) continue;
        if (call.origin.attempt.call != 0)
            changes.push_back({call.origin.attempt, call.request.result(round)});
        ++round;
    }
    if (round == ballot.round) return std::nullopt;
    RegisterValue value{{ballot.version, state.round, ballot.run},
                        ballots_up_to(present.value),
                        wire::encode(state.object)};
    if (lists_calls()) {
        value.calls = present.value.calls;
        value.forgotten_ms = present.forgotten_ms;
        add_calls(value, changes, services_.runtime.time());
        value.forgotten_ms = lowered_mark(services_.runtime, value.forgotten_ms);
    }
    if (!is_shared_) sent_ = {value, calls_.front().outcome};
    return value;
}

bool RegisterBatch::apply(Call& call, RegisterRequest::Found& state, std::uint64_t round) {
    if (call.request.carries()) return false;
    if (call.is_recalled) {
        call.outcome = call.request.reply(services_, state);
        return false;
    }
    auto next = call.request.next(state, round, services_.runtime);
    if (next && *next && call.origin.is_late(services_.runtime.now.instant))
        next = std::unexpected(services_.too_late());
    if (!next) {
        call.outcome = std::unexpected(next.error());
        return false;
    }
    if (*next) state = {std::move(**next), round};
    call.outcome = call.request.reply(services_, state);
    return next->has_value();
}

// --------------------------------------------------------------------------------------- answering

void RegisterBatch::answer(bool is_durable) {
    for (Call& call : calls_) {
        if (call.request.publishes()) continue;
        if (call.request.carries())
            services_.turns.note_carried(key_, true);
        else if (call.outcome)
            succeed(call, is_durable);
        else
            refuse(call, is_durable);
    }
    calls_.clear();
}

void RegisterBatch::succeed(Call& call, bool is_durable) {
    NodeRuntime& runtime = services_.runtime;
    const RegisterRequest& request = call.request;
    call.trace.end(request.op(), key_);
    const auto add_trace = [&](auto& reply) {
        if constexpr (requires { reply.trace; }) reply.trace = call.trace.take();
    };
    std::visit(add_trace, *call.outcome);
    runtime.counters.add(std::string(request.op()) + ".count");
    runtime.counters.add("registers.requests");
    runtime.outbox.answered.push_back({!request.writes(), call.started, is_durable});
    services_.answer(call.origin, std::move(*call.outcome),
                     {.after_write = request.writes(), .is_durable = is_durable});
}

/// A majority has stored a value that no attempt of the call has changed.
void RegisterBatch::refuse(Call& call, bool is_durable) {
    Error& error = call.outcome.error();
    call.trace.end(call.request.op(), key_, &error);
    if (call.origin.attempt.is_resend())
        services_.answer_never_applied(call.origin, std::move(error), is_durable);
    else
        services_.answer(call.origin, std::move(error), {.is_durable = is_durable});
}

void RegisterBatch::fail(Call& call, Error error) {
    if (call.request.publishes()) return;
    if (call.request.carries()) return services_.turns.note_carried(key_, false);
    if (error.applied == Applied::no && call.was_proposed())
        error = unknown_outcome(Code::timed_out,
                                "no majority of the nodes that hold the key has confirmed the "
                                "outcome; the change may be applied");
    call.trace.end(call.request.op(), key_, &error);
    services_.answer(call.origin, std::move(error));
}

void RegisterBatch::fail_if(const Error& error, const std::function<bool(Call&)>& fails) {
    for (auto call = calls_.begin(); call != calls_.end();) {
        if (!fails(*call)) {
            ++call;
            continue;
        }
        fail(*call, error);
        call = calls_.erase(call);
    }
}

void RegisterBatch::fail_all(const Error& error) {
    fail_if(error, [](const Call&) { return true; });
}

void RegisterBatch::fail_late() {
    const auto is_late = [&](const Call& call) {
        return call.request.writes() && !call.was_proposed() &&
               call.origin.is_late(services_.runtime.now.instant);
    };
    for (Call& call : calls_)
        if (is_late(call)) fail(call, services_.too_late());
    calls_.remove_if(is_late);
}

void RegisterBatch::fail_dependent(const Error& error) {
    fail_if(error, [](const Call& call) { return call.request.depends_on_value(); });
}

void RegisterBatch::fail_for_majority(const Error& too_few,
                                      const std::function<bool(Call&)>& fails) {
    fail_if({too_few.code, too_few.message + "; nothing was written; see dyn-ring status"},
            [&](Call& call) { return call.request.writes() && fails(call); });
    fail_if({too_few.code, too_few.message + "; see dyn-ring status"}, fails);
}

void RegisterBatch::fail_unsent(const Error& too_few) {
    fail_for_majority(too_few, [](const Call& call) { return !call.is_sent; });
}

void RegisterBatch::fail_overdue(const Error& too_few) {
    const Instant now = services_.runtime.now.instant;
    fail_if(unknown_outcome(Code::timed_out,
                            "no majority of the nodes that hold the key has answered in time; the "
                            "change may be applied"),
            [&](const Call& call) { return call.is_sent && now >= call.deadline; });
    fail_for_majority(too_few, [&](const Call& call) { return now >= call.deadline; });
}

}  // namespace dynamo
