#include "daemon/node/answers/inspect.h"

#include <algorithm>
#include <map>

#include "daemon/node/local/local_stores.h"
#include "daemon/node/local/shown.h"
#include "daemon/node/shards/all_shards.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

constexpr unsigned most_levels_down = 4;
constexpr std::size_t most_nodes_asked = 2048;
constexpr std::size_t most_roots_asked = 4096;
/// A larger state is left to a request of its own, so that a page is never a long frame.
constexpr std::size_t max_listed_state_bytes = wire::max_frame_bytes / 2;

/// Returns whether a tree can have such a node. The level is then small enough to shift by.
bool may_have(const LocalStore& store, unsigned level, std::uint32_t node) {
    return level <= store.trees().most_depth() && node < std::uint64_t{1} << level;
}

/// Up to so many keys with a prefix are found sooner in the index than in their partitions.
constexpr std::size_t max_rows_from_index = 1024;

/// Visits the rows of a partition from `first` on: at least those with the prefix.
Result<void> scan_for(const NodeView& node, const wire::KeysRequest& request, const RowRange& range,
                      const LocalStore::VisitRow& visit) {
    LocalStore& store = node.stores.of(request.partition);
    const Bytes& first = std::max(request.first, range.first);
    const auto rows = request.prefix.empty()
                          ? std::nullopt
                          : store.index().rows_with(request.prefix, max_rows_from_index);
    if (!rows) return store.scan_objects(request.partition, first, range.last, visit);
    for (auto row = std::ranges::lower_bound(*rows, first); row != rows->end(); ++row) {
        if (node.runtime.routes.partition_of({big_endian_at(*row, 0)}) != request.partition) break;
        const auto record = store.storage().get(Table::objects(request.partition), *row);
        if (!record) return std::unexpected(record.error());
        if (*record && !visit(*row, **record)) break;
    }
    return {};
}

/// Returns the shortest beginning of a row that is after `position`, and has no byte of its key.
/// Empty if the row has that position.
BytesView boundary_before(BytesView row, BytesView position) {
    const auto [own, other] = std::ranges::mismatch(row, position);
    return other == position.end() ? BytesView()
                                   : row.substr(0, static_cast<std::size_t>(own - row.begin()) + 1);
}

/// Returns whether no register in the range is ahead of its record.
bool are_published(const NodeView& node, std::uint16_t partition, const RowRange& range) {
    RegisterVoter& voter = node.shards[node.runtime.shard_of(partition)].registers;
    LocalStore& store = node.stores.of(partition);
    const auto page = voter.read_page(partition, range, bytes_examined);
    if (!page || page->has_damage || !page->next.empty()) return false;
    std::map<BytesView, const wire::RegisterValue*> open;
    for (const wire::RegisterRow& row : page->rows)
        open.emplace_hint(open.end(), row.row, &row.value);
    // Most records are their register's value, and a scan is cheaper than a read for each.
    std::size_t examined = 0;
    const auto visit = [&](BytesView row, BytesView record) {
        if (const auto held = open.find(row); held != open.end()) {
            const auto object = object_bytes(row, record);
            if (object && *object == held->second->object) open.erase(held);
        }
        examined += record.size();
        return row < page->rows.back().row && examined < bytes_examined;
    };
    if (!open.empty() && !store.scan_objects(partition, page->rows.front().row, range.last, visit))
        return false;
    // A late write from the time before the key became consistent is no part of its value.
    const auto is_ordinary = [](const Sibling& one) { return one.dot.actor != register_actor; };
    for (const auto& [row, value] : open) {
        const auto record = store.read({partition, {}, Bytes(row)});
        if (!record || std::ranges::any_of((*record)->object.siblings, is_ordinary) ||
            !voter.is_published(Bytes(row.substr(position_bytes)), *value))
            return false;
    }
    return store.may(CopyUse::vote, partition);
}

bool shows_tombstone(const NodeRuntime& runtime, const Object& object) {
    Object room;
    return std::ranges::any_of(shown(runtime, object, room).siblings, &Sibling::tombstone);
}

}  // namespace

Result<void> holds(const NodeView& node, std::uint16_t partition) {
    const NodeRuntime& runtime = node.runtime;
    if (partition >= runtime.routes.partitions())
        return fail(Code::bad_request, "there is no partition " + std::to_string(partition) +
                                           "; the ring has " +
                                           std::to_string(runtime.routes.partitions()));
    if (!runtime.routes.serves(runtime.self(), partition))
        return fail(Code::bad_request,
                    "this node does not own partition " + std::to_string(partition));
    if (!node.stores.of(partition).may(CopyUse::list, partition))
        return fail(Code::busy, "this node's copy of partition " + std::to_string(partition) +
                                    " is being rebuilt");
    return {};
}

wire::KeyRow row_of(const NodeRuntime& runtime, BytesView row, BytesView record) {
    wire::KeyRow listed;
    listed.row = Bytes(row);
    const BytesView key = row.substr(std::min(position_bytes, row.size()));
    const auto canonical = object_bytes(row, record);
    const auto object = canonical ? wire::decode_object(*canonical) : fail(Code::corrupt, {});
    if (!object) return listed;
    listed.digest = digest_bytes(*canonical);
    listed.bytes = object->value_bytes();
    listed.values = static_cast<std::uint32_t>(values_shown(runtime, key, *object));
    listed.tombstone = shows_tombstone(runtime, *object);
    return listed;
}

Result<wire::PeekReply> answer(const NodeView& node, const wire::PeekRequest& request) {
    const BytesView key = request.key;
    const RecordLocation own = RecordLocation::of(node.runtime.routes, key);
    wire::PeekReply reply;
    reply.owner = node.runtime.routes.serves(node.runtime.self(), own.partition);
    reply.rebuilding = !node.stores.of(own.partition).may(CopyUse::answer, own.partition);

    std::vector<NodeId> accounts = {NodeId{}};
    for (const NodeId& owner : node.runtime.routes.serving(own.partition))
        if (node.stores.hints_held_for(owner) > 0) accounts.push_back(owner);
    for (const NodeId& account : accounts) {
        const auto stored = node.stores.of(own.partition).read({own.partition, account, own.row});
        if (!stored && stored.error().code != Code::corrupt) return std::unexpected(stored.error());
        const Record* const record = stored.value_or(nullptr);
        if (record && record->object.empty()) continue;
        wire::PeekCopy copy;
        if (!account.is_none()) copy.hint_for = Bytes(account.bytes());
        copy.damaged = !record;
        if (record) {
            Object room;
            copy.versions = versions_of(shown(node.runtime, record->object, room));
            copy.clock_entries = record->object.clock.size();
            copy.digest = digest_bytes(wire::encode(record->object));
            copy.seen = wire::encode(
                Context{node.runtime.cluster, position_of(key), record->object.clock, NodeId{}});
        }
        reply.copies.push_back(std::move(copy));
    }
    return reply;
}

Result<wire::KeysReply> answer(const NodeView& node, const wire::KeysRequest& request) {
    if (const auto held = holds(node, request.partition); !held)
        return std::unexpected(held.error());
    if (!may_have(node.stores.of(request.partition), request.level, request.node))
        return fail(Code::bad_request, "no tree has such a node");
    const RowRange range = rows_under(node.stores.of(request.partition).trees().partition_bits(),
                                      request.partition, request.level, request.node);
    const std::size_t limit = rows_of_page(request.limit);
    wire::KeysReply reply;
    std::size_t examined = 0;
    std::size_t octets = 0;  // read from storage
    Bytes last_position;
    const auto visit = [&](BytesView row, BytesView record) {
        if (!range.last.empty() && row >= range.last) return false;
        const BytesView key = row.substr(std::min(position_bytes, row.size()));
        const bool is_visible = request.visible.empty() ||
                                std::ranges::any_of(request.visible, [key](const Bytes& prefix) {
                                    return key.starts_with(prefix);
                                });
        if (examined >= rows_examined || reply.rows.size() == limit || octets > bytes_examined) {
            reply.next = is_visible ? row : boundary_before(row, last_position);
            if (!reply.next.empty()) return false;
        }
        ++examined;
        octets += row.size() + record.size();
        last_position = row.substr(0, position_bytes);
        if (!is_visible || !key.starts_with(request.prefix)) return true;
        wire::KeyRow& listed = reply.rows.emplace_back(row_of(node.runtime, row, record));
        if (request.states_from.empty() || listed.digest.empty()) return true;
        // It would not count for a read of the state.
        if (is_partial(record))
            listed.digest.clear();
        else if (request.states_from == node.runtime.self().bytes() &&
                 record.size() <= max_listed_state_bytes &&
                 (request.consistent_states || !node.runtime.is_consistent(key)))
            listed.state = known_object_bytes(record);
        return true;
    };
    if (const auto scanned = scan_for(node, request, range, visit); !scanned)
        return std::unexpected(scanned.error());
    // The scan may have met damage.
    if (const auto held = holds(node, request.partition); !held)
        return std::unexpected(held.error());
    reply.lost = node.runtime.losses.is_lost(request.partition);
    if (reply.lost && !request.allow_lost)
        return fail(Code::lost,
                    "keys may be missing: it has lost data on too many nodes; see dyn-repair lost");
    return reply;
}

Result<wire::KeyRunReply> answer(const NodeView& node, const wire::KeyRunRequest& request) {
    if (const auto held = holds(node, request.partition); !held)
        return std::unexpected(held.error());
    LocalStore& store = node.stores.of(request.partition);
    if (!may_have(store, request.level, request.node))
        return fail(Code::bad_request, "no tree has such a node");
    const RowRange range =
        rows_under(store.trees().partition_bits(), request.partition, request.level, request.node);
    wire::KeyRunReply reply;
    TreeSum sum;
    std::size_t bytes = 0;
    bool is_whole = true;
    const auto visit = [&](BytesView row, BytesView record) {
        const auto encoded = object_bytes(row, record);
        const auto object = encoded ? wire::decode_object(*encoded) : fail(Code::corrupt, {});
        is_whole = object && !is_partial(record) && row.size() > position_bytes &&
                   reply.keys.size() < rows_examined && bytes <= bytes_examined;
        if (!is_whole) return false;
        bytes += row.size() + record.size();
        sum += tree_sum(node.runtime.cluster, row, *encoded);
        const BytesView key = row.substr(position_bytes);
        if (shows_tombstone(node.runtime, *object))
            reply.tombstones.push_back(static_cast<std::uint32_t>(reply.keys.size()));
        reply.keys.emplace_back(key);
        reply.values.push_back(
            static_cast<std::uint32_t>(values_shown(node.runtime, key, *object)));
        reply.bytes.push_back(object->value_bytes());
        return true;
    };
    if (const auto scanned = store.scan_objects(request.partition, range.first, range.last, visit);
        !scanned)
        return std::unexpected(scanned.error());
    // The scan may have met damage.
    if (!is_whole || !holds(node, request.partition)) return wire::KeyRunReply{};
    append_sum(reply.sum, sum);
    return reply;
}

Result<wire::TreeNodesReply> answer(const NodeView& node, const wire::TreeRequest& request) {
    if (const auto held = holds(node, request.partition); !held)
        return std::unexpected(held.error());
    const bool sound = request.down <= most_levels_down &&
                       request.nodes.size() <= most_nodes_asked &&
                       std::ranges::all_of(request.nodes, [&](std::uint32_t at) {
                           return may_have(node.stores.of(request.partition), request.level, at);
                       });
    if (!sound) return fail(Code::bad_request, "no tree has such nodes");
    Trees& trees = node.stores.of(request.partition).trees();
    if (request.anew) trees.distrust(request.partition);
    wire::TreeNodesReply reply;
    const Tree* tree = trees.want_now(request.partition);
    if (!tree) return reply;
    reply.complete = true;
    reply.settled = node.runtime.routes.stable(request.partition) &&
                    !node.runtime.losses.is_lost(request.partition);
    reply.depth = static_cast<std::uint8_t>(tree->depth());
    if (request.level > tree->depth()) return reply;
    const unsigned down = std::min<unsigned>(request.down, tree->depth() - request.level);
    reply.level = static_cast<std::uint8_t>(request.level + down);
    for (const std::uint32_t at : request.nodes)
        for (std::uint32_t child = 0; child < std::uint32_t{1} << down; ++child)
            append_sum(reply.sums, tree->node(reply.level, at << down | child));
    if (request.consistent && request.nodes.size() == 1) {
        const RowRange range = rows_under(trees.partition_bits(), request.partition, request.level,
                                          request.nodes.front());
        // The scans may meet damage, which ends the tree.
        const TreeSum sum = tree->node(request.level, request.nodes.front());
        if (are_published(node, request.partition, range)) append_sum(reply.consistent_sum, sum);
    }
    return reply;
}

Result<wire::RootsReply> answer(const NodeView& node, const wire::RootsRequest& request) {
    if (request.partitions.size() > most_roots_asked)
        return fail(Code::bad_request, "too many partitions at once");
    wire::RootsReply reply;
    for (const std::uint16_t partition : request.partitions) {
        const Tree* tree = holds(node, partition)
                               ? node.stores.of(partition).trees().want_now(partition)
                               : nullptr;
        if (!tree) {
            reply.unknown.push_back(partition);
            continue;
        }
        const Trees& trees = node.stores.of(partition).trees();
        append_sum(reply.sums, tree->node(0, 0));
        reply.records.push_back(*trees.records(partition));
        reply.bytes.push_back(*trees.bytes(partition));
    }
    return reply;
}

}  // namespace dynamo
