#include "daemon/node/answers/stored_keys.h"

#include <algorithm>

#include "daemon/node/answers/inspect.h"
#include "daemon/node/local/local_stores.h"
#include "daemon/node/local/partition_key.h"
#include "daemon/node/local/shown.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

constexpr std::size_t id_bytes = 16;

/// Collects one page.
class Page {
  public:
    Page(const NodeRuntime& runtime, BytesView prefix) : runtime_(runtime), prefix_(prefix) {}

    /// `table`: what precedes the row in a place. Returns false where the next page begins.
    bool take(BytesView table, BytesView row, BytesView record) {
        if (examined_ == rows_examined || bytes_ > bytes_examined ||
            reply_.keys.size() == rows_returned) {
            reply_.next = Bytes(table).append(row);
            return false;
        }
        ++examined_;
        bytes_ += row.size() + record.size();
        const BytesView key = row.substr(std::min(position_bytes, row.size()));
        if (key.starts_with(prefix_) && has_value(row, record)) reply_.keys.emplace_back(key);
        return true;
    }

    [[nodiscard]] bool is_full() const { return !reply_.next.empty(); }
    [[nodiscard]] wire::StoredKeysReply finish() { return std::move(reply_); }

  private:
    [[nodiscard]] bool has_value(BytesView row, BytesView record) const {
        const auto canonical = object_bytes(row, record);
        const auto object = canonical ? wire::decode_object(*canonical) : fail(Code::corrupt, {});
        Object room;
        return !object || !live_values(shown(runtime_, *object, room)).empty();
    }

    const NodeRuntime& runtime_;
    BytesView prefix_;
    std::size_t examined_ = 0;
    std::size_t bytes_ = 0;
    wire::StoredKeysReply reply_;
};

Result<void> list_hints(const NodeView& node, BytesView place, Page& page) {
    const BytesView first = place.substr(0, id_bytes);
    for (const NodeId& owner : node.stores.hint_owners()) {
        if (owner.bytes() < first) continue;
        const BytesView row = owner.bytes() == first ? place.substr(id_bytes) : BytesView{};
        const auto read = node.stores.scan_hints(owner, row, [&](BytesView at, BytesView record) {
            return page.take(owner.bytes(), at, record);
        });
        if (!read || page.is_full()) return read;
    }
    return {};
}

Result<void> list_records(const NodeView& node, BytesView place, Page& page) {
    const std::uint32_t first = place.empty() ? 0 : partition_in(place);
    for (std::uint32_t at = first; at < node.runtime.routes.partitions(); ++at) {
        const BytesView row =
            at == first && !place.empty() ? place.substr(partition_bytes) : BytesView{};
        const Bytes table = partition_key(at);
        const auto partition = static_cast<std::uint16_t>(at);
        const auto read = node.stores.of(partition).scan_objects(
            partition, row, {},
            [&](BytesView found, BytesView record) { return page.take(table, found, record); });
        if (!read || page.is_full()) return read;
    }
    return {};
}

}  // namespace

Result<wire::StoredKeysReply> answer(const NodeView& node, const wire::StoredKeysRequest& request) {
    const std::size_t least = request.hints ? id_bytes : partition_bytes;
    if (!request.place.empty() && request.place.size() < least)
        return fail(Code::bad_request, "place must be the `next` of a reply");
    Page page(node.runtime, request.prefix);
    const auto read = request.hints ? list_hints(node, request.place, page)
                                    : list_records(node, request.place, page);
    if (!read) return std::unexpected(read.error());
    return page.finish();
}

}  // namespace dynamo
