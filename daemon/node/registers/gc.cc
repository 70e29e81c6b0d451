#include "daemon/node/registers/gc.h"

#include <algorithm>
#include <utility>

#include "daemon/node/registers/recent_calls.h"
#include "daemon/node/registers/voter.h"
#include "libdynamo/base/hash.h"

namespace dynamo {
namespace {

/// By then the request has removed the row, if it can.
constexpr Duration gc_delay = calls_kept_for + std::chrono::seconds(2);
constexpr Duration gc_interval = std::chrono::milliseconds(200);
constexpr Duration gc_interval_if_behind = std::chrono::milliseconds(20);
constexpr std::size_t max_collected_at_once = 64;
constexpr std::size_t max_due_looked_at = 4096;
constexpr std::size_t due_entry_bytes = 96;

}  // namespace

std::size_t RegisterGc::max_bytes() const {
    return runtime_.share_of(runtime_.options.max_register_bytes);
}

/// The owners take turns, so that they do not refuse each other.
void RegisterGc::add(BytesView key) {
    remove(key);
    const Routes& routes = runtime_.routes;
    const std::uint16_t partition = routes.partition_of(runtime_.keys.position_of(key));
    if (bytes_ >= max_bytes()) return scan_.add(partition);
    const auto owners = routes.owners(partition);
    const auto rank = std::ranges::find(owners, runtime_.self()) - owners.begin();
    due_.emplace(key, runtime_.now.instant + (rank + 1) * gc_delay);
    bytes_ += key.size() + due_entry_bytes;
}

void RegisterGc::remove(BytesView key) {
    const auto at = due_.find(key);
    if (at == due_.end()) return;
    bytes_ -= key.size() + due_entry_bytes;
    due_.erase(at);
}

/// A move may leave out a value that only a minority has accepted. Nothing writes that row again.
void RegisterGc::on_ring() {
    const auto before = std::exchange(bases_, {});
    for (const std::uint16_t partition : runtime_.routes.served_by(runtime_.self())) {
        if (runtime_.shard_of(partition) != runtime_.shard) continue;
        const std::uint64_t base = bases_[partition] = runtime_.routes.base(partition);
        if (const auto known = before.find(partition);
            known == before.end() || known->second != base)
            scan_.add(partition);
    }
}

std::vector<Bytes> RegisterGc::take_due(const FailureDetector& failure_detector) {
    const Instant now = runtime_.now.instant;
    if (now < next_look_) return {};
    if (bytes_ <= max_bytes() / 2)
        scan_.step([&](const Bytes& key, const wire::RegisterValue& value) {
            if (!has_value(value)) add(key);
        });
    const Routes& routes = runtime_.routes;
    const auto is_healthy = [&](const NodeId& node) { return failure_detector.healthy(node); };
    const auto takes_writes = [&](const NodeId& node) {
        return failure_detector.takes_writes(node);
    };
    std::vector<Bytes> keys;
    std::size_t collected = 0;
    auto at = due_.lower_bound(next_key_);
    for (std::size_t looked = 0;
         at != due_.end() && looked < max_due_looked_at && collected < max_collected_at_once;
         ++looked) {
        const auto entry = at++;
        if (entry->second > now) continue;
        entry->second = now + gc_delay;
        Bytes key = entry->first;
        const std::uint16_t partition = routes.partition_of(position_of(key));
        // In a lost partition only a tombstone shows that a key is absent.
        if (!routes.stable(partition) || runtime_.losses.is_lost(partition) ||
            !std::ranges::all_of(routes.owners(partition), is_healthy))
            continue;
        // An owner's disk may be stuck or full, and then all of this is in vain.
        const bool is_slow = !std::ranges::all_of(routes.owners(partition), takes_writes);
        collected += is_slow ? max_collected_at_once : 1;
        if (collect(key, partition)) keys.push_back(std::move(key));
    }
    next_key_ = at == due_.end() ? Bytes{} : at->first;
    is_behind_ = at != due_.end();
    next_look_ = now + (is_behind_ ? gc_interval_if_behind : gc_interval);
    return keys;
}

bool RegisterGc::collect(const Bytes& key, std::uint16_t partition) {
    if (!runtime_.routes.serves(runtime_.self(), partition)) {
        remove(key);
        return false;
    }
    const auto needs_owners = voter_.collect(key);
    if (needs_owners && !*needs_owners) remove(key);
    return needs_owners.value_or(false);
}

}  // namespace dynamo
