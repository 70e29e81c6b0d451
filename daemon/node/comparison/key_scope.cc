#include "daemon/node/comparison/key_scope.h"

#include <algorithm>
#include <iterator>
#include <ranges>

#include "daemon/node/local/local_store.h"

namespace dynamo {
namespace {

constexpr std::size_t most_keys = 4096;
constexpr std::size_t most_unread = 16384;
/// Most keys in one page.
constexpr std::ptrdiff_t page_keys = 1024;

}  // namespace

Result<KeyScope> KeyScope::from(const NodeRuntime& runtime, const wire::KeyJobRequest& request) {
    const std::size_t longest = runtime.options.limits.key_bytes;
    if (request.prefix.size() > longest)
        return fail(Code::bad_request, "the prefix is longer than a key can be");
    if (request.keys.size() > most_keys)
        return fail(Code::bad_request,
                    "a job has at most " + std::to_string(most_keys) + " single keys");
    KeyScope scope;
    scope.prefix_ = request.prefix;
    scope.dry_run_ = request.dry_run;
    for (const Bytes& key : request.keys) {
        if (key.empty() || key.size() > longest)
            return fail(Code::bad_request, "a key has 1 to " + std::to_string(longest) + " bytes");
        RecordLocation at = RecordLocation::of(runtime.routes, key);
        scope.rows_[at.partition].insert(std::move(at.row));
    }
    return scope;
}

std::vector<RowRange> KeyScope::rows_in(std::uint16_t partition) const {
    std::vector<RowRange> ranges;
    const auto at = rows_.find(partition);
    if (at == rows_.end()) return ranges;
    for (const Bytes& row : std::views::reverse(at->second)) ranges.push_back({row, row + '\0'});
    return ranges;
}

void KeyScope::take(wire::ExchangeReply& reply) {
    std::erase_if(reply.states, [&](const wire::ExchangeState& state) {
        return !state.key.starts_with(prefix_);
    });
    std::erase_if(reply.want, [&](const Bytes& row) {
        return !BytesView(row).substr(position_bytes).starts_with(prefix_);
    });
    for (const wire::ExchangeState& state : reply.states) found_.push_back(state.key);
    for (const Bytes& row : reply.want) found_.push_back(row.substr(position_bytes));
}

Bytes KeyScope::reached(std::uint16_t partition, const NodeId& owner) const {
    const auto at = reached_.find({partition, owner});
    return at == reached_.end() ? Bytes{} : at->second;
}

bool KeyScope::is_full() const { return found_.size() >= most_unread; }

wire::KeyJobReply KeyScope::page_after(std::uint64_t page, std::uint64_t next) {
    if (page == page_number_ || page_.empty()) {
        const auto end = std::min<std::ptrdiff_t>(std::ssize(found_), page_keys);
        page_.assign(std::move_iterator(found_.begin()), std::move_iterator(found_.begin() + end));
        found_.erase(found_.begin(), found_.begin() + end);
        page_number_ = next;
    }
    return {{}, page_number_, page_};
}

}  // namespace dynamo
