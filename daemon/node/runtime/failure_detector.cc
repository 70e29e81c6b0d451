#include "daemon/node/runtime/failure_detector.h"

#include <algorithm>

namespace dynamo {
namespace {

/// For so many replica timeouts a congested node may answer nothing.
constexpr int congested_timeouts = 3;

}  // namespace

bool FailureDetector::healthy(const NodeId& node) const {
    return !suspects_.contains(node) && !runtime_.routes.is_lost(node);
}

bool FailureDetector::heard(const NodeId& node, bool is_answer) {
    Peer* const known = peer(node);
    if (!known) return false;
    known->ever_heard = true;
    known->last_heard = runtime_.now.instant;
    if (!is_answer) {
        // It is up, so the next probe need not wait for its whole interval.
        if (const auto suspect = suspects_.find(node); suspect != suspects_.end())
            suspect->second =
                std::min(suspect->second, known->last_probe + runtime_.options.probe_interval / 10);
        return false;
    }
    known->last_answer = runtime_.now.instant;
    if (suspects_.erase(node) == 0) return false;
    known->healthy_since = runtime_.now.instant;
    runtime_.log(Severity::info, runtime_.name_of(node) + " answers again");
    return true;
}

bool FailureDetector::heard_as_before(const wire::PeerEnvelope& from, bool is_answer, Instant now) {
    const NodeId node = NodeId::from(from.from);
    const auto at = peers_.find(node);
    if (at == peers_.end() || !at->second.ever_heard || at->second.run != from.run ||
        at->second.drained != from.drained || at->second.pressure != Pressure::in(from) ||
        suspects_.contains(node))
        return false;
    at->second.last_heard = now;
    if (is_answer) at->second.last_answer = now;
    return true;
}

bool FailureDetector::silent_since(const NodeId& node, Instant asked) {
    Peer* const known = peer(node);
    if (!known) return false;
    // The node has answered another request since, so this one or its reply was lost, or is slow.
    if (known->last_answer > asked) return !healthy(node);
    if (was_held_back(asked) || runtime_.now.instant < known->congested_until)
        return !healthy(node);
    if (healthy(node)) known->first_probe = runtime_.now.instant;
    suspect(node, "does not answer");
    return true;
}

void FailureDetector::check(const NodeId& node, bool is_congested) {
    Peer* const known = peer(node);
    if (known == nullptr || !healthy(node)) return;
    const Duration timeout = runtime_.options.replica_timeout;
    if (is_congested) known->congested_until = known->last_answer + congested_timeouts * timeout;
    if (known->last_answer <= runtime_.now.instant - timeout / 4) probe(node);
}

Instant FailureDetector::probe(const NodeId& node) {
    Peer* const known = peer(node);
    if (known == nullptr) return runtime_.now.instant;
    if (known->last_probe <= runtime_.now.instant - runtime_.options.replica_timeout / 4)
        send_probe(node, *known);
    return known->last_probe;
}

void FailureDetector::send_probe(const NodeId& node, Peer& known) {
    known.last_probe = runtime_.now.instant;
    known.last_probe_id = runtime_.next_id();
    runtime_.send(node, wire::Ping{known.last_probe_id});
}

void FailureDetector::on(const NodeId& node, const wire::Pong& pong) {
    Peer* const known = peer(node);
    if (known != nullptr && known->last_probe_id == pong.id) known->reached_at = known->last_probe;
}

Instant FailureDetector::reached_at(const NodeId& node) const {
    const auto at = peers_.find(node);
    return at == peers_.end() ? Instant{} : at->second.reached_at;
}

void FailureDetector::on_sent(unsigned shard, Instant stepped, Instant sent) {
    Departures& departures = departures_[shard];
    // An iteration without a step has asked nothing, however long ago the last step was.
    if (stepped > departures.last && sent - stepped >= runtime_.options.replica_timeout / 2) {
        departures.stall_began = departures.last;
        departures.stall_ended = sent;
    }
    departures.last = sent;
}

bool FailureDetector::was_held_back(Instant asked) const {
    return std::ranges::any_of(departures_, [&](const Departures& shard) {
        return asked > shard.stall_began && asked <= shard.stall_ended &&
               runtime_.now.instant < shard.stall_ended + runtime_.options.replica_timeout;
    });
}

void FailureDetector::unreachable(const NodeId& node) {
    Peer* const known = peer(node);
    if (!known) return;
    known->first_probe.reset();
    suspect(node, "cannot be reached");
}

std::optional<Instant> FailureDetector::first_probe_of(const NodeId& node) const {
    const auto at = peers_.find(node);
    if (at == peers_.end()) return std::nullopt;
    const std::optional<Instant> sent = at->second.first_probe;
    if (!sent || runtime_.now.instant >= *sent + runtime_.options.replica_timeout)
        return std::nullopt;
    return sent;
}

std::int64_t FailureDetector::silence_us(const NodeId& node) const {
    const auto at = peers_.find(node);
    if (at == peers_.end() || !at->second.ever_heard) return -1;
    return (runtime_.now.instant - at->second.last_heard).count();
}

std::optional<Duration> FailureDetector::healthy_for(const NodeId& node) const {
    const auto at = peers_.find(node);
    if (at == peers_.end()) return std::nullopt;
    return at->second.healthy_since.transform(
        [this](Instant since) { return runtime_.now.instant - since; });
}

std::uint64_t FailureDetector::run_of(const NodeId& node) const {
    const auto at = peers_.find(node);
    return at == peers_.end() ? 0 : at->second.run;
}

void FailureDetector::set_run(const NodeId& node, std::uint64_t run) {
    if (Peer* const known = peer(node)) known->run = run;
}

bool FailureDetector::drained(const NodeId& node) const {
    if (node == runtime_.self()) return runtime_.leaves_writes();
    const auto at = peers_.find(node);
    return at != peers_.end() && at->second.drained;
}

void FailureDetector::set_drained(const NodeId& node, bool drained) {
    if (Peer* const known = peer(node)) known->drained = drained;
}

bool FailureDetector::is_stop_announced(const NodeId& node) const {
    const auto at = peers_.find(node);
    return at != peers_.end() && at->second.is_stop_announced;
}

void FailureDetector::set_stop_announced(const NodeId& node, bool is) {
    if (Peer* const known = peer(node)) known->is_stop_announced = is;
}

Pressure FailureDetector::pressure_of(const NodeId& node) const {
    const auto at = peers_.find(node);
    return at == peers_.end() ? Pressure{} : at->second.pressure;
}

void FailureDetector::set_pressure(const NodeId& node, const Pressure& pressure) {
    Peer* const known = peer(node);
    if (known == nullptr) return;
    known->pressure = pressure;
    if (pressure.is_saturated)
        saturated_.insert(node);
    else
        saturated_.erase(node);
}

void FailureDetector::on_peers() {
    // A node that was removed waits for no other node.
    const bool waits = runtime_.is_in_ring;
    const auto is_gone = [&](const auto& entry) {
        return !waits || !runtime_.routes.find(entry.first);
    };
    std::erase_if(peers_, is_gone);
    std::erase_if(suspects_, is_gone);
    std::erase_if(saturated_, [this](const NodeId& node) { return !peers_.contains(node); });
}

void FailureDetector::tick() {
    for (auto& [node, next_probe] : suspects_) {
        if (next_probe > runtime_.now.instant) continue;
        next_probe = runtime_.now.instant + runtime_.options.probe_interval;
        send_probe(node, peers_[node]);
        runtime_.counters.add("liveness.probes");
    }
}

Instant FailureDetector::wake_at() const {
    Instant wake = Instant::max();
    for (const auto& [node, next_probe] : suspects_) wake = std::min(wake, next_probe);
    return wake;
}

FailureDetector::Peer* FailureDetector::peer(const NodeId& node) {
    if (node == runtime_.self() || !runtime_.routes.find(node)) return nullptr;
    return &peers_[node];
}

void FailureDetector::suspect(const NodeId& node, const char* why) {
    // The first probe is due at once. A node that was only slow, or lost one message, is healthy
    // again after one round trip, and fallbacks replace it no longer than that.
    if (!suspects_.emplace(node, runtime_.now.instant).second) return;
    runtime_.counters.add("liveness.suspicions");
    runtime_.log(Severity::warning, runtime_.name_of(node) + " " + why +
                                        "; fallbacks replace it until it answers again");
}

}  // namespace dynamo
