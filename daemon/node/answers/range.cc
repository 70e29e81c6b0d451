#include "daemon/node/answers/range.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "daemon/node/answers/inspect.h"
#include "daemon/node/local/local_stores.h"
#include "libdynamo/text/prefix_end.h"

namespace dynamo {
namespace {

/// Each page in the order of rows hashes and sorts all keys with the prefix.
constexpr std::size_t max_rows_sorted = 16384;

enum class Order : std::uint8_t { rows, keys, keys_reversed };

/// Returns the first keys of the range, or its rows; one more than `limit` if there are so many.
/// Nothing if the rows are too many, or the index cannot be read.
std::optional<std::vector<Bytes>> candidates(const NodeView& node,
                                             const wire::RangeRequest& request, Order order,
                                             std::size_t limit) {
    std::vector<Bytes> all;
    for (const Bytes& prefix :
         request.visible.empty() ? std::vector{request.prefix} : request.visible)
        for (LocalStore* const store : node.stores.all()) {
            if (order == Order::rows) {
                auto rows =
                    store->index().rows_with(prefix, node.runtime.share_of(max_rows_sorted));
                if (!rows) return std::nullopt;
                std::move(std::ranges::lower_bound(*rows, request.first), rows->end(),
                          std::back_inserter(all));
                continue;
            }
            const Bytes& first = std::max(prefix, request.first);
            const Bytes last = lower_end(prefix_end(prefix), request.last);
            const auto take = [&, enough = all.size() + limit + 1](BytesView key) {
                all.emplace_back(key);
                return all.size() < enough;
            };
            if (!store->index().scan(first, last, order == Order::keys_reversed, take))
                return std::nullopt;
        }
    std::ranges::sort(all);
    if (order == Order::keys_reversed) std::ranges::reverse(all);
    return all;
}

Result<wire::RangeReply> list_range(const NodeView& node, const wire::RangeRequest& request,
                                    Order order) {
    const NodeRuntime& runtime = node.runtime;
    wire::RangeReply reply;
    bool is_indexed = true;
    for (LocalStore* const store : node.stores.all()) {
        // The other listings can do without it.
        if (order != Order::rows) store->index().hurry();
        is_indexed = store->index().want() && is_indexed;
        reply.building = reply.building || store->index().is_building();
    }
    if (!is_indexed) return reply;
    const std::size_t limit = rows_of_page(request.limit);
    const auto found = candidates(node, request, order, limit);
    if (!found) return reply;

    std::vector<std::pair<std::uint16_t, wire::KeyRow>> listed;
    std::size_t examined = 0;
    std::size_t bytes = 0;
    for (const Bytes& one : *found) {
        if (examined++ == limit || bytes > bytes_examined) {
            reply.next = one;
            break;
        }
        const BytesView key = BytesView(one).substr(order == Order::rows ? position_bytes : 0);
        const RecordLocation slot = RecordLocation::of(runtime.routes, key);
        LocalStore& store = node.stores.of(slot.partition);
        const auto record = store.storage().get(slot.table(), slot.row);
        if (!record) return std::unexpected(record.error());
        if (!*record) {
            if (!runtime.load.refuse_writes) (void)store.index().erase(key);
            continue;
        }
        bytes += (*record)->size();
        listed.emplace_back(slot.partition, row_of(runtime, slot.row, **record));
    }
    // After the reads, which may have met damage.
    for (const std::uint16_t partition : runtime.routes.served_by(runtime.self())) {
        if (!holds(node, partition)) continue;
        reply.partitions.push_back(partition);
        reply.lost = reply.lost || runtime.losses.is_lost(partition);
    }
    for (auto& [partition, row] : listed)
        if (std::ranges::binary_search(reply.partitions, partition))
            reply.rows.push_back(std::move(row));
    return reply;
}

}  // namespace

Result<wire::RangeReply> answer(const NodeView& node, const wire::RangeRequest& request) {
    return list_range(node, request, request.sorted ? Order::keys : Order::rows);
}

Result<wire::ReverseRangeReply> answer(const NodeView& node,
                                       const wire::ReverseRangeRequest& request) {
    auto reply = list_range(node, request, Order::keys_reversed);
    if (!reply) return std::unexpected(reply.error());
    return wire::ReverseRangeReply{std::move(*reply)};
}

}  // namespace dynamo
