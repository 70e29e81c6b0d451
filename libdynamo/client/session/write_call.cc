#include "libdynamo/client/session/write_call.h"

#include <algorithm>

namespace dynamo {
namespace {

/// Longer than a sync or a checkpoint usually stalls a node.
constexpr Duration min_window = std::chrono::milliseconds(200);
/// Longer than a coordinator waits for a replica that is down.
constexpr Duration min_long_window = std::chrono::milliseconds(1500);
/// A hello that took longer was most likely held up by a pause of the daemon, not by the network. A
/// window of that length would delay a resend until the key has forgotten the call.
constexpr Duration max_assumed_clock_error = std::chrono::milliseconds(500);
/// The window includes the upload, here at 4 Mbit/s.
constexpr Duration time_per_kib = std::chrono::milliseconds(2);

}  // namespace

wire::Attempt WriteCall::open(const Endpoint& endpoint, const Sending& sending) {
    const Greeting& greeting = *endpoint.greeting;
    const Instant now = sending.now;
    last_ = sending.request_id;
    if (!sending.is_resend) {
        first_sent_ = now;
        began_ms_ = greeting.cluster_time(now);
        is_known_ = is_recognized_by(greeting);
    }
    if (!greeting.clock.is_known()) return {};
    // The rest is left for a resend. A coordinator that lacks answers goes on at half of its time.
    const Duration longest = (sending.deadline - now) * 3 / 4;
    const Duration window =
        std::max(is_slow_ ? std::max(min_long_window, 2 * sending.spent) : min_window,
                 2 * sending.usual) +
        time_per_kib * static_cast<Duration::rep>(sending.bytes >> 10);
    Duration clock_error = greeting.clock.error(now);
    if (!is_slow_) clock_error = std::min(clock_error, max_assumed_clock_error);
    open_until_ = std::min(sending.deadline, now + clock_error + std::min(window, longest));
    wire::Attempt attempt{.deadline_us = greeting.clock.at(open_until_)};
    if (!may_resend()) return attempt;
    attempt.call = id_;
    attempt.began_ms = began_ms_;
    if (!sending.is_resend) return attempt;
    attempt.age_ms = std::max<std::uint64_t>(in_milliseconds(now - first_sent_), 1);
    attempt.follows_resend = has_resend_in_doubt();
    resends_.push_back(sending.request_id);
    return attempt;
}

}  // namespace dynamo
