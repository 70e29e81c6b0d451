#include "libdynamo/client/session/endpoints.h"

#include <algorithm>

namespace dynamo {

namespace {

// A refused connection takes well under a millisecond, so an early retry is cheap. The upper limit
// ensures that a restarted node soon gets requests again.
constexpr Duration first_avoidance = std::chrono::milliseconds(100);
constexpr Duration longest_avoidance = std::chrono::milliseconds(3200);

// Probe interval for a node that announced its stop. A reboot takes longer than this, and if the
// node keeps running, other nodes serve its clients meanwhile.
constexpr Duration avoided_for = std::chrono::milliseconds(1000);

}  // namespace

EndpointIndex Endpoints::intern(const std::string& address) {
    const auto [place, is_new] = by_address_.try_emplace(address, count());
    if (is_new) {
        all_.emplace_back();
        all_.back().address = address;
    }
    return place->second;
}

void Endpoints::avoid(EndpointIndex index, Instant now) {
    Endpoint& endpoint = all_[index];
    const auto doublings = std::min(endpoint.failures, 5u);
    endpoint.avoid_until = now + std::min(first_avoidance * (1 << doublings), longest_avoidance);
    ++endpoint.failures;
}

void Endpoints::suspect(EndpointIndex index, Instant now) {
    if (!all_[index].silent) ++silent_;
    all_[index].silent = true;
    all_[index].silent_since = std::min(all_[index].silent_since, now);
    // Many requests notice the same failure; it counts once.
    if (all_[index].avoid_until <= now) avoid(index, now);
}

void Endpoints::shun(EndpointIndex index, Instant now) {
    all_[index].shunned_until = now + avoided_for;
}

void Endpoints::hear(EndpointIndex index, Instant now) {
    Endpoint& endpoint = all_[index];
    if (endpoint.silent) --silent_;
    endpoint.silent = false;
    endpoint.silent_since = Instant::max();
    endpoint.failures = 0;
    endpoint.avoid_until = Instant{};
    endpoint.heard = now;
}

void Endpoints::leave_alone(EndpointIndex index, Instant now) {
    Endpoint& endpoint = all_[index];
    if (!endpoint.silent) ++silent_;
    endpoint.silent = true;
    endpoint.avoid_until = now + avoided_for;
}

EndpointIndex Endpoints::to_probe(Instant now) const {
    if (silent_ == 0) return count();
    const auto found = std::ranges::find_if(all_, [now](const Endpoint& endpoint) {
        return endpoint.silent && !endpoint.probing && endpoint.avoid_until <= now;
    });
    return static_cast<EndpointIndex>(found - all_.begin());
}

}  // namespace dynamo
