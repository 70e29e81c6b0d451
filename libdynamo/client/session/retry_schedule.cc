#include "libdynamo/client/session/retry_schedule.h"

#include <algorithm>
#include <utility>

namespace dynamo {
namespace {

constexpr Duration min_back_off = std::chrono::milliseconds(20);
constexpr Duration max_back_off = std::chrono::milliseconds(500);

}  // namespace

RetrySchedule::Step RetrySchedule::without_retry(const Situation& call) {
    if (call.has_open_attempts) return {Step::Kind::await_answers, call.deadline};
    return {Step::Kind::give_up};
}

RetrySchedule::Step RetrySchedule::back_off(const Situation& call, Duration timeout,
                                            Random& random) {
    const Instant until = call.now + overload_back_off_.next(random, timeout / 8);
    // A write that is sent with little time left may turn a refusal into an unknown outcome.
    if (until > call.deadline - timeout / 4) return without_retry(call);
    last_resort_ = std::exchange(overloaded_at_, std::nullopt);
    tried_ = {*last_resort_};
    return {Step::Kind::pause, until};
}

std::optional<RetrySchedule::Step> RetrySchedule::hold_back(const Situation& call) {
    const bool may_be_applied = call.has_open_attempts || call.has_unknown_effect;
    if (may_be_applied && !call.may_repeat) return without_retry(call);
    if (call.now < call.window_ends) return Step{Step::Kind::pause, call.window_ends};
    return std::nullopt;
}

std::optional<EndpointIndex> RetrySchedule::next(Router& router, const wire::ClientRequest& request,
                                                 Instant now) const {
    if (pinned_) return tried_.empty() ? pinned_ : last_resort_;
    const auto chosen = router.choose(request, tried_, now);
    return chosen ? chosen : last_resort_;
}

RetrySchedule::Step RetrySchedule::end_cycle(const Situation& call) {
    if (!has_cycle_failed(call)) return without_retry(call);
    if (wants_next_cycle(call)) on_transient_failure();
    const Duration back_off = std::clamp(back_off_ * 2, min_back_off, max_back_off);
    if (!has_transient_failure_ || call.now + back_off >= call.deadline) return without_retry(call);
    tried_.clear();
    last_resort_.reset();
    has_transient_failure_ = false;
    back_off_ = back_off;
    return {Step::Kind::pause, call.now + back_off};
}

/// An open attempt of a write is past its window by now, so a resend need not wait for its answer.
bool RetrySchedule::has_cycle_failed(const Situation& call) const {
    return !call.has_open_attempts || (call.is_write && wants_next_cycle(call));
}

/// An endpoint that has refused the write earlier in this cycle may take it by now.
bool RetrySchedule::skips_slow_endpoint(const Situation& call) const {
    return call.is_write && tried_.size() > 1 && wants_next_cycle(call);
}

/// A node that was killed while it had a write may be back before the deadline.
bool RetrySchedule::wants_next_cycle(const Situation& call) const {
    return has_transient_failure_ || (call.is_write && call.has_unknown_effect);
}

}  // namespace dynamo
