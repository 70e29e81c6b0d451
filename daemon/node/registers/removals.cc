#include "daemon/node/registers/removals.h"

#include <utility>

#include "daemon/node/registers/recent_calls.h"
#include "libdynamo/base/hash.h"

namespace dynamo {

void Removals::add(wire::RegisterAsk ask, bool has_calls) {
    if (!has_calls) return send(ask);
    // Register GC comes back to it.
    if (bytes_ >= runtime_.share_of(runtime_.options.max_register_bytes)) return;
    bytes_ += sizeof(Waiting) + ask.key.size();
    waiting_.push_back({runtime_.now.instant + calls_kept_for, std::move(ask)});
}

void Removals::tick() {
    if (runtime_.now.instant < wake_at()) return;
    while (!waiting_.empty() && waiting_.front().due <= runtime_.now.instant) {
        send(waiting_.front().ask);
        bytes_ -= sizeof(Waiting) + waiting_.front().ask.key.size();
        waiting_.pop_front();
    }
}

void Removals::send(const wire::RegisterAsk& ask) {
    const Routes& routes = runtime_.routes;
    const std::uint16_t partition = routes.partition_of(position_of(ask.key));
    // New owners may lack the tombstone.
    if (routes.version(partition) != ask.ballot.version) return;
    for (const NodeId& node : routes.serving(partition))
        if (node != runtime_.self()) runtime_.send(node, ask);
    if (routes.serves(runtime_.self(), partition)) (void)voter_.answer(ask);
}

}  // namespace dynamo
