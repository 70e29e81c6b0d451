#include "daemon/node/coordination/claims.h"

#include <algorithm>
#include <set>

#include "libdynamo/version/context.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

void Claims::tell(const Clock& claimed, const Clock& known, const Bytes& key,
                  const Position& position) {
    const NodeRuntime& runtime = services_.runtime;
    if (known.covers(claimed)) return;
    Clock unknown;
    std::set<NodeId> makers;
    for (const Clock::Entry& entry : claimed.entries()) {
        const NodeId& maker = entry.actor.node;
        if (maker == runtime.self() || !runtime.routes.is_member(maker)) continue;
        Clock one;
        one.add(entry.actor, entry.interval);
        if (known.covers(one)) continue;
        unknown.join(one);
        makers.insert(maker);
    }
    if (makers.empty()) return;
    services_.runtime.counters.add("versions.claims_told");
    request_ = {id_, key, {}, wire::encode(Context{runtime.cluster, position, unknown, {}})};
    for (const NodeId& maker : makers) {
        // One that seems to be down may only be slow, and go on writing.
        send(maker);
        if (services_.failure_detector.healthy(maker))
            waiting_.push_back({maker, runtime.now.instant});
        else if (const auto probed_at = services_.failure_detector.first_probe_of(maker))
            waiting_.push_back({maker, *probed_at});
    }
}

void Claims::send(const NodeId& node) { services_.runtime.send(node, request_); }

void Claims::heard(const NodeId& node) {
    std::erase_if(waiting_, [&](const Waiting& waiting) { return waiting.node == node; });
}

void Claims::on_silence() {
    const NodeRuntime& runtime = services_.runtime;
    std::erase_if(waiting_, [&](Waiting& waiting) {
        if (runtime.now.instant < waiting.asked_at + runtime.options.replica_timeout) return false;
        // One message may be lost; two in a row mean that the node does not answer.
        if (waiting.asks >= 2 || !services_.failure_detector.healthy(waiting.node)) {
            (void)services_.failure_detector.silent_since(waiting.node, waiting.asked_at);
            return true;
        }
        ++waiting.asks;
        waiting.asked_at = runtime.now.instant;
        send(waiting.node);
        return false;
    });
}

std::optional<Instant> Claims::next_silence() const {
    const auto first = std::ranges::min_element(waiting_, {}, &Waiting::asked_at);
    if (first == waiting_.end()) return std::nullopt;
    return first->asked_at + services_.runtime.options.replica_timeout;
}

}  // namespace dynamo
