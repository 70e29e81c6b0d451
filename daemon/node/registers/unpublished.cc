#include "daemon/node/registers/unpublished.h"

#include <algorithm>

#include "daemon/node/expiry/expired.h"
#include "daemon/node/registers/voter.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

/// A coordinator that lives has published by then.
constexpr Duration publish_timeout = std::chrono::seconds(2);
constexpr Duration poll_interval = std::chrono::milliseconds(200);
constexpr Duration poll_interval_if_behind = std::chrono::milliseconds(20);
constexpr std::size_t max_keys_at_once = 64;
constexpr std::size_t max_pending_looked_at = 16384;
constexpr std::size_t pending_entry_bytes = 112;

}  // namespace

std::size_t UnpublishedRegisters::max_bytes() const {
    return runtime_.share_of(runtime_.options.max_register_bytes);
}

void UnpublishedRegisters::add(const Bytes& key, Pending pending) {
    if (bytes_ >= max_bytes() && !pending_.contains(key))
        return check(runtime_.routes.partition_of(position_of(key)));
    if (pending_.insert_or_assign(key, pending).second) bytes_ += key.size() + pending_entry_bytes;
}

auto UnpublishedRegisters::erase(PendingKeys::iterator at) -> PendingKeys::iterator {
    bytes_ -= at->first.size() + pending_entry_bytes;
    return pending_.erase(at);
}

void UnpublishedRegisters::accepted(const Bytes& key, std::uint64_t round) {
    add(key, {round, runtime_.now.instant + publish_timeout});
}

void UnpublishedRegisters::stored(const Bytes& key, const Object& state) {
    if (const auto found = pending_.find(key);
        found != pending_.end() && state.clock.top(register_actor) >= found->second.round)
        erase(found);
}

/// The owners take turns, so that they do not refuse each other.
void UnpublishedRegisters::expired(const Bytes& key) {
    const Routes& routes = runtime_.routes;
    const auto owners = routes.owners(routes.partition_of(position_of(key)));
    const auto rank = std::ranges::find(owners, runtime_.self()) - owners.begin();
    if (!pending_.contains(key))
        add(key, {UINT64_MAX, runtime_.now.instant + rank * publish_timeout});
}

std::vector<Bytes> UnpublishedRegisters::take_due() {
    std::vector<Bytes> keys;
    const Instant now = runtime_.now.instant;
    if (now < next_look_) return keys;
    if (bytes_ <= max_bytes() / 2)
        scan_.step([&](const Bytes& key, const wire::RegisterValue& value) { check(key, value); });
    const WallMs expired_by = pending_.empty() ? 0 : runtime_.expired_by();
    auto at = pending_.lower_bound(next_key_);
    for (std::size_t looked = 0, read = 0;
         at != pending_.end() && read < max_keys_at_once && looked < max_pending_looked_at;
         ++looked) {
        auto& [key, pending] = *at;
        if (pending.due > now) {
            ++at;
            continue;
        }
        ++read;
        const bool is_published = voter_.is_published(key);
        const WallMs end = is_published ? voter_.value_end(key) : 0;
        // Tombstone GC goes by the time of another member.
        if (is_published && (end == 0 || end > runtime_.time() + ClusterTime::tolerance_ms)) {
            at = erase(at);
            continue;
        }
        if (!is_published || end <= expired_by) keys.push_back(key);
        pending.due = now + runtime_.options.request_timeout + publish_timeout;
        ++at;
    }
    next_key_ = at == pending_.end() ? Bytes{} : at->first;
    next_look_ = now + (next_key_.empty() ? poll_interval : poll_interval_if_behind);
    return keys;
}

void UnpublishedRegisters::check(const Bytes& key, const wire::RegisterValue& value) {
    if (!pending_.contains(key) && !voter_.is_published(key, value))
        accepted(key, value.made.round);
    const WallMs end = first_value_end(wire::decode_object(value.object).value_or(Object{}));
    if (end != 0 && end <= runtime_.time()) expired(key);
}

}  // namespace dynamo
