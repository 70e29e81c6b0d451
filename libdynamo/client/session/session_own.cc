// The session's own requests: it refreshes the ring, probes endpoints that do not answer, and
// closes unused connections.
#include <algorithm>

#include "libdynamo/client/session/session.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

namespace {

// For a process that makes only a few requests, asking a seed is faster than fetching the ring
// first.
constexpr std::uint64_t requests_before_ring = 4;

// Pause between two refreshes that replies caused, and after a failed one.
constexpr Duration refresh_pause = std::chrono::milliseconds(100);
constexpr Duration refresh_failed_pause = std::chrono::milliseconds(1000);

// A connection takes two descriptors, and in a large cluster a client may have contacted every node
// once.
constexpr Duration unused_bound = std::chrono::minutes(1);

}  // namespace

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
    start(Purpose::ring, wire::RingRequest{true}, from, now);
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

void Session::probe_silent(Instant now) {
    const EndpointIndex index = endpoints_.to_probe(now);
    if (index == endpoints_.count()) return;
    endpoints_[index].probing = true;
    start(Purpose::probe, wire::HelloRequest{options_.program}, index, now);
}

void Session::close_unused(Instant now) {
    if (now < unused_due_) return;
    unused_due_ = now + unused_bound / 4;
    for (EndpointIndex index = 0; index < endpoints_.count(); ++index) {
        Endpoint& endpoint = endpoints_[index];
        if (endpoint.state != Endpoint::State::connected || endpoint.used + unused_bound > now)
            continue;
        const bool is_asked = std::ranges::any_of(
            attempts_, [index](const auto& entry) { return entry.second.endpoint == index; });
        if (is_asked) continue;
        endpoint.state = Endpoint::State::idle;
        outbox_.closes.push_back(index);
    }
}

}  // namespace dynamo
