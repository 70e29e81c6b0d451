#include "libdynamo/client/session/retry_schedule.h"

#include <algorithm>

namespace dynamo {
namespace {

constexpr Duration min_back_off = std::chrono::milliseconds(20);
constexpr Duration max_back_off = std::chrono::milliseconds(500);

RetrySchedule::Step without_retry(const RetrySchedule::Situation& call) {
    if (call.has_open_attempts) return {RetrySchedule::Step::Kind::await_answers, call.deadline};
    return {RetrySchedule::Step::Kind::give_up};
}

}  // namespace

std::optional<RetrySchedule::Step> RetrySchedule::hold_back(const Situation& call) {
    const bool may_be_applied = call.has_open_attempts || call.has_unknown_effect;
    if (may_be_applied && !call.may_repeat) return without_retry(call);
    if (call.now < call.window_ends) return Step{Step::Kind::pause, call.window_ends};
    return std::nullopt;
}

std::optional<EndpointIndex> RetrySchedule::next(Router& router, const wire::ClientRequest& request,
                                                 Instant now) const {
    if (!pinned_) return router.choose(request, tried_, now);
    return tried_.empty() ? pinned_ : std::nullopt;
}

RetrySchedule::Step RetrySchedule::end_cycle(const Situation& call) {
    if (!has_cycle_failed(call)) return without_retry(call);
    if (wants_next_cycle(call)) on_transient_failure();
    const Duration back_off = std::clamp(back_off_ * 2, min_back_off, max_back_off);
    if (!has_transient_failure_ || call.now + back_off >= call.deadline) return without_retry(call);
    tried_.clear();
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
