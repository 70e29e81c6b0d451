#include "daemon/node/registers/unpublished.h"

#include <algorithm>

#include "daemon/node/local/record.h"
#include "daemon/node/registers/voter.h"
#include "libdynamo/base/hash.h"

namespace dynamo {
namespace {

/// A coordinator that lives has published by then.
constexpr Duration publish_timeout = std::chrono::seconds(2);
constexpr Duration poll_interval = std::chrono::milliseconds(200);
constexpr std::size_t max_keys_at_once = 64;
constexpr std::size_t max_partitions_at_once = 64;

}  // namespace

void UnpublishedRegisters::accepted(const Bytes& key, std::uint64_t round) {
    pending_[key] = {round, runtime_.now.instant + publish_timeout};
}

void UnpublishedRegisters::stored(const Bytes& key, const Object& state) {
    if (const auto found = pending_.find(key);
        found != pending_.end() && state.clock.top(register_actor) >= found->second.round)
        pending_.erase(found);
}

std::vector<Bytes> UnpublishedRegisters::take_due() {
    std::vector<Bytes> keys;
    const Instant now = runtime_.now.instant;
    if (now < next_look_) return keys;
    next_look_ = now + poll_interval;
    scan_some();
    for (auto at = pending_.begin(); at != pending_.end() && keys.size() < max_keys_at_once;) {
        auto& [key, pending] = *at;
        if (pending.due > now) {
            ++at;
        } else if (voter_.is_published(key)) {
            at = pending_.erase(at);
        } else {
            keys.push_back(key);
            pending.due = now + runtime_.options.request_timeout + publish_timeout;
            ++at;
        }
    }
    return keys;
}

void UnpublishedRegisters::scan_some() {
    const Routes& routes = runtime_.routes;
    for (std::size_t scanned = 0;
         partition_ < routes.partitions() && scanned < max_partitions_at_once; ++partition_) {
        const auto partition = static_cast<std::uint16_t>(partition_);
        if (runtime_.shard_of(partition) != runtime_.shard ||
            !routes.serves(runtime_.self(), partition))
            continue;
        if (runtime_.fence.unsure()) return;
        const auto page = voter_.rows({.partition = partition, .first = row_});
        if (page.status == wire::PeerStatusCode::storage) return;
        for (const wire::RegisterRow& row : page.rows)
            if (const Bytes key = row.row.substr(position_bytes); !voter_.is_published(key))
                accepted(key, row.value.made.round);
        row_ = page.next;
        if (!row_.empty()) return;
        scanned += 1 + page.rows.size() / max_keys_at_once;
    }
}

}  // namespace dynamo
