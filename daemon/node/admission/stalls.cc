#include "daemon/node/admission/stalls.h"

#include <algorithm>
#include <chrono>

#include "libdynamo/base/remote_clock.h"

namespace dynamo {
namespace {

constexpr Duration min_stall = std::chrono::milliseconds(100);
constexpr Duration max_emptying = std::chrono::milliseconds(500);
constexpr Duration max_forward_timeout = std::chrono::days(1);

}  // namespace

void Stalls::look(Instant now, Duration slept) {
    const Duration gap = now - last_look_;
    if (last_look_ != Instant{} && gap > slept + min_stall && gap > (now - sent_at(now)) / 2) {
        began_ = last_look_;
        counts_until_ = now + std::min(gap / 2, max_emptying);
    }
    last_look_ = now;
}

Instant Stalls::sent_at(Instant now) const { return now <= counts_until_ ? began_ : now; }

std::uint64_t Stalls::deadline_us(Duration timeout, Instant now) const {
    return microseconds_of(sent_at(now) + (timeout > Duration{0} ? timeout : default_timeout_));
}

void Stalls::add_deadline(wire::Request& request, Instant now) const {
    if (request.attempt.deadline_us == 0)
        request.attempt.deadline_us = deadline_us(request.timeout, now);
}

void Stalls::add_deadline(wire::ForwardRequest& forward, Instant now) const {
    if (forward.attempt.deadline_us != 0) return;
    const auto timeout = std::min<std::uint64_t>(forward.timeout_us, max_forward_timeout.count());
    forward.attempt.deadline_us = deadline_us(Duration(timeout), now);
}

}  // namespace dynamo
