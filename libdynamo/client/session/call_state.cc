#include "libdynamo/client/session/call_state.h"

#include <utility>

#include "libdynamo/base/check.h"

namespace dynamo {
namespace {

/// A get has this many open attempts at most with the usual N, and needs one allocation for them.
constexpr std::size_t usual_open_attempts = 3;

}  // namespace

std::optional<EndpointIndex> CallState::waiting_on() const {
    if (const auto* const waiting = std::get_if<Waiting>(&phase_)) return waiting->endpoint;
    if (const auto* const ending = std::get_if<Ending>(&phase_)) return ending->closed;
    return std::nullopt;
}

const Error* CallState::unknown_effect_error() const {
    const auto* const unknown = std::get_if<UnknownEffect>(&effect_);
    return unknown != nullptr && unknown->error ? &*unknown->error : nullptr;
}

void CallState::hold() {
    DYN_CHECK(is_in<Choosing>() && !has_open_attempts());
    phase_.emplace<Held>();
}

void CallState::choose() {
    DYN_CHECK(!is_in<Ending>());
    phase_.emplace<Choosing>();
}

void CallState::wait_for(EndpointIndex endpoint) {
    DYN_CHECK(is_in<Choosing>());
    phase_.emplace<Waiting>(endpoint);
}

void CallState::queue_for(EndpointIndex endpoint, Instant now) {
    DYN_CHECK((is_in<Choosing, Waiting>()) && !may_be_applied());
    phase_.emplace<Queued>(endpoint, now);
}

void CallState::send(std::uint64_t id) {
    // A get goes to several owners at once, so it may be in Sent already.
    DYN_CHECK((is_in<Choosing, Waiting, Sent>()));
    phase_.emplace<Sent>();
    open_.reserve(usual_open_attempts);
    open_.push_back(id);
}

void CallState::await_answers() {
    DYN_CHECK(is_in<Choosing>() && has_open_attempts());
    phase_.emplace<Sent>();
}

void CallState::pause() {
    DYN_CHECK(is_in<Choosing>());
    phase_.emplace<Paused>();
}

void CallState::end_with(Outcome outcome) { phase_.emplace<Ending>(std::move(outcome)); }

void CallState::end_with_first_success() {
    if (!first_success_) return;
    end_with(std::move(*first_success_));
    first_success_.reset();
}

CallState::Outcome CallState::take_outcome() {
    DYN_CHECK(is_in<Ending>());
    Outcome outcome = std::move(std::get<Ending>(phase_).outcome);
    phase_.emplace<Choosing>();
    return outcome;
}

void CallState::on_answered(std::uint64_t id) { std::erase(open_, id); }

void CallState::on_unsent(std::uint64_t id, EndpointIndex endpoint) {
    std::erase(open_, id);
    if (auto* const ending = std::get_if<Ending>(&phase_))
        ending->closed = endpoint;
    else
        phase_.emplace<Waiting>(endpoint);
}

void CallState::on_lost(std::uint64_t id) {
    std::erase(open_, id);
    on_unknown_effect();
}

void CallState::on_unknown_effect() {
    if (!has_unknown_effect()) effect_ = UnknownEffect{};
}

void CallState::on_unknown_effect(Error error) { effect_ = UnknownEffect{std::move(error)}; }

void CallState::keep_first_success(Outcome success) {
    first_success_ = std::move(success);
    on_unknown_effect();
}

std::vector<std::uint64_t> CallState::on_never_applied() {
    effect_ = NoEffect{};
    return std::exchange(open_, {});
}

}  // namespace dynamo
