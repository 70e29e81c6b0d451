#include "daemon/node/answers/lost.h"

#include "daemon/node/local/local_stores.h"
#include "daemon/node/local/notes.h"
#include "libdynamo/text/prefix_end.h"

namespace dynamo {
namespace {

constexpr std::size_t max_names_per_page = 1000;

}  // namespace

Result<wire::LostReply> answer(const NodeView& node, const wire::LostRequest& request) {
    wire::LostReply reply{.partitions = node.runtime.losses.lost()};
    std::size_t examined = 0;
    for (const wire::LostPartition& lost : reply.partitions) {
        LocalStore& store = node.stores.of(lost.partition);
        const Bytes prefix = partition_note(lost_key_prefix, lost.partition);
        std::vector<Bytes> rows;
        const auto scanned =
            store.storage().scan(Table::notes(), std::max(prefix, request.first),
                                 prefix_end(prefix), [&](BytesView key, BytesView) {
                                     if (++examined > max_names_per_page)
                                         reply.next = key;
                                     else if (key.size() > prefix.size() + position_bytes)
                                         rows.emplace_back(key.substr(prefix.size()));
                                     return reply.next.empty();
                                 });
        if (!scanned) return std::unexpected(scanned.error());
        for (const Bytes& row : rows) {
            // It may have been written or loaded again since.
            const auto state = store.read_state({lost.partition, {}, row});
            if (!state || state->view().empty()) reply.keys.push_back(row.substr(position_bytes));
        }
        if (!reply.next.empty()) break;
    }
    return reply;
}

Result<wire::AcceptLossReply> answer(const NodeView& node, const wire::AcceptLossRequest& request) {
    NodeRuntime& runtime = node.runtime;
    for (const wire::LostPartition& lost : request.partitions)
        if (lost.partition >= runtime.routes.partitions())
            return fail(Code::bad_request,
                        "there is no partition " + std::to_string(lost.partition));
    for (const wire::LostPartition& lost : request.partitions)
        runtime.losses.accept(lost, runtime.time());
    if (auto stored = runtime.store_losses(); !stored) return std::unexpected(stored.error());
    return wire::AcceptLossReply{runtime.losses.lost()};
}

}  // namespace dynamo
