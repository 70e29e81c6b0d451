// Removes from a record what nobody needs any more: tombstones, expired values and subtotals.
#include <algorithm>
#include <set>

#include "daemon/node/expiry/expired.h"
#include "daemon/node/local/local_store.h"
#include "daemon/node/local/shown.h"
#include "daemon/node/local/subtotals.h"
#include "libdynamo/version/counter.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

Result<bool> LocalStore::reduce(const RecordLocation& slot, const Digest& expected,
                                WallMs ended_by) {
    auto changing = read_to_change(slot);
    if (!changing) return std::unexpected(changing.error());
    Record& record = changing->record;
    if (changing->is_new || record.partial || reserved_.find(slot.row)) return false;
    const auto held = object_bytes(slot.row, changing->before);
    if (!held || digest(*held) != expected) return false;
    // The sweeper would find no record any more.
    if (first_value_end(record.object) != 0 && runtime_.is_consistent(slot.key()))
        expired_registers_.emplace_back(slot.key());
    const WallMs last_call_ms = calls_of(record.object).last_ms();
    record.object = purged(runtime_, slot.key(), record.object, ended_by);
    record.object.replaced.forget_until(last_call_ms);
    if (record.object.empty()) {
        purged_calls_ms_ = std::max(purged_calls_ms(), last_call_ms);
        purged_at_ = runtime_.now.instant;
    }
    // If the clock has lost its entry for the actor, the actor would count from 1 again.
    const Actor own{runtime_.self(), record.own_birth};
    if (record.object.clock.top(own) == 0) record.own_birth = record.own_run = 0;
    // Only a node itself knows which of its actors have ended. Those of former owners all have.
    std::set<NodeId> nodes;
    for (const Sibling& sibling : record.object.siblings) {
        const NodeId& node = sibling.dot.actor.node;
        if (sibling.subtotal &&
            (node == runtime_.self() || !runtime_.routes.serves(node, slot.partition)))
            nodes.insert(node);
    }
    for (const NodeId& node : nodes) {
        // A lost node, or one of another cluster, may still add. A load then brings its subtotal.
        const bool is_known = runtime_.routes.find(node) || runtime_.routes.has_left(node);
        const auto live = is_known ? live_actor(record) : latest_actor(record.object, node);
        if (compact_subtotals(record.object, node, live, ended_by))
            runtime_.counters.add("versions.joined_subtotals");
    }
    runtime_.counters.add("purge.reduced");
    if (record.object.empty()) {
        if (auto erased = erase(slot, *changing); !erased) return std::unexpected(erased.error());
        return true;
    }
    if (auto put = store(slot, *changing, wire::encode(record.object)); !put)
        return std::unexpected(put.error());
    return true;
}

/// No call began after its record was removed, whatever the clock showed at that time.
WallMs LocalStore::purged_calls_ms() const {
    if (purged_calls_ms_ == 0) return 0;
    const auto since_ms = static_cast<WallMs>(in_milliseconds(runtime_.now.instant - purged_at_));
    return std::min(purged_calls_ms_, runtime_.time() - since_ms);
}

Result<LocalStore::Swept> LocalStore::drop_expired(const RecordLocation& slot, WallMs by) {
    auto changing = read_to_change(slot);
    if (!changing) return std::unexpected(changing.error());
    Record& record = changing->record;
    Swept swept{.next_end = changing->timer, .bytes_read = changing->before.size()};
    if (swept.next_end == 0 || swept.next_end > by) return swept;
    if (reserved_.find(slot.row)) {
        swept.next_end = by + 1;
        return swept;
    }
    const bool goes = !record.partial && leaves_no_trace(runtime_, slot.key(), record.object, by);
    if (drop_values(record.object, by) && runtime_.is_consistent(slot.key()))
        expired_registers_.emplace_back(slot.key());
    swept.next_end = first_value_end(record.object);
    Result<void> done;
    if (!goes)
        done = store(slot, *changing, wire::encode(record.object));
    else if (slot.hint_for.is_none())
        done = erase(slot, *changing);
    else if (const auto erased = erase_hint(slot, digest(changing->before)); !erased)
        done = std::unexpected(erased.error());
    if (!done) return std::unexpected(done.error());
    runtime_.counters.add(goes ? "expiry.removed" : "expiry.dropped");
    if (runtime_.is_watched && slot.hint_for.is_none())
        changes_.push_back(
            {.key = Bytes(slot.key()), .expires_ms = changing->timer, .is_dropped = true});
    return swept;
}

bool LocalStore::may_compact(const Record& record) const {
    const auto live = live_actor(record);
    if (!live || !runtime_.fence.is_quiet() || !dynamo::reducible(record.object)) return false;
    Object object = record.object;
    return compact_subtotals(object, runtime_.self(), live, runtime_.time());
}

Result<void> LocalStore::compact(const RecordLocation& slot) {
    auto changing = read_to_change(slot);
    if (!changing) return std::unexpected(changing.error());
    Record& record = changing->record;
    if (record.partial || !runtime_.fence.is_quiet() || reserved_.find(slot.row) ||
        !compact_subtotals(record.object, runtime_.self(), live_actor(record), runtime_.time()))
        return {};
    runtime_.counters.add("versions.joined_subtotals");
    return store(slot, *changing, wire::encode(record.object));
}

}  // namespace dynamo
