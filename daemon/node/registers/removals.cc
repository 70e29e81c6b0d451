#include "daemon/node/registers/removals.h"

#include <utility>

#include "daemon/node/registers/recent_calls.h"
#include "libdynamo/base/hash.h"

namespace dynamo {

void Removals::add(wire::RegisterAsk ask, bool has_calls) {
    if (!has_calls) return send(ask);
    waiting_.push_back({runtime_.now.instant + calls_kept_for, std::move(ask)});
}

void Removals::tick() {
    if (runtime_.now.instant < wake_at()) return;
    for (; !waiting_.empty() && waiting_.front().due <= runtime_.now.instant; waiting_.pop_front())
        send(waiting_.front().ask);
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
