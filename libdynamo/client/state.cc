#include "dynamo/state.h"

#include <algorithm>

#include "libdynamo/client/parts.h"
#include "libdynamo/wire/context_cluster.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

Result<Object> object_of(const KeyState& state) {
    if (state.empty()) return Object{};
    auto object = wire::decode_object(state.octets);
    if (!object)
        return fail(Code::bad_request, "not the state of a key: " + object.error().message);
    return object;
}

/// Returns the node's name in the ring, or the first digits of its id.
std::string name_of(const RingView& ring, const NodeId& node) {
    const std::string id = to_hex(node.bytes());
    const auto at = std::ranges::find(ring.nodes, id, &NodeInfo::id);
    return at == ring.nodes.end() ? node.brief() : at->name;
}

}  // namespace

Result<bool> would_change(const KeyState& into, const KeyState& from) {
    auto here = object_of(into);
    if (!here) return std::unexpected(here.error());
    const auto there = object_of(from);
    if (!there) return std::unexpected(there.error());
    return merge(*here, *there);
}

Result<HeldCopy> copy_of(const RingView& ring, std::string_view key, const KeyState& state) {
    auto object = object_of(state);
    if (!object) return std::unexpected(object.error());
    add_up(*object);
    HeldCopy copy;
    if (object->empty()) return copy;
    for (const Sibling& sibling : object->siblings)
        copy.versions.push_back({sibling.value, sibling.tombstone, sibling.wall_ms,
                                 name_of(ring, sibling.dot.actor.node), sibling.dot.actor.birth,
                                 sibling.dot.counter, sibling.ends_ms});
    copy.clock_entries = object->clock.size();
    copy.digest = to_hex(digest_bytes(state.octets));
    Bytes cluster;
    if (from_hex(ring.cluster_id, cluster))
        copy.seen.octets = wire::encode(
            Context{ClusterId::from(cluster), position_of(key), object->clock, NodeId{}});
    return copy;
}

Result<Got> read_state(const KeyState& state, std::int64_t wall_ms, bool latest_only) {
    auto object = object_of(state);
    if (!object) return std::unexpected(object.error());
    end_versions(*object, wall_ms);
    add_up(*object);
    const Sibling* const last = newest(*object);
    Got got;
    for (Sibling& sibling : object->siblings) {
        if (latest_only && &sibling != last) continue;
        got.is_counter = got.is_counter || (sibling.subtotal && !sibling.tombstone);
        got.versions.push_back({std::move(sibling.value), sibling.tombstone, sibling.wall_ms,
                                sibling.dot.actor.node.brief(), sibling.dot.actor.birth,
                                sibling.dot.counter, sibling.ends_ms});
    }
    got.is_counter = got.is_counter && got.values().size() == 1;
    return got;
}

std::string cluster_of(const ContextToken& context) {
    const auto cluster = wire::cluster_of_context(context.octets);
    return cluster ? to_hex(cluster->bytes()) : "";
}

}  // namespace dynamo
