#include "daemon/node/runs/merge_run.h"

#include <algorithm>
#include <string>
#include <vector>

#include "daemon/node/local/given_state.h"
#include "daemon/node/runs/gaps.h"

namespace dynamo {
namespace {

Result<std::vector<RecordLocation>> locations_of_run(const NodeRuntime& runtime,
                                                     const wire::MergeRunRequest& request) {
    if (request.keys.size() != request.states.size() ||
        request.keys.size() > wire::MergeRunRequest::max_keys)
        return fail(Code::bad_request, "a run needs one state for each key, and at most " +
                                           std::to_string(wire::MergeRunRequest::max_keys));
    std::vector<RecordLocation> slots;
    slots.reserve(request.keys.size());
    for (const Bytes& key : request.keys) {
        slots.push_back(RecordLocation::of(runtime.routes, key));
        if (slots.back().partition != request.partition)
            return fail(Code::bad_request, "a key of the run is not in partition " +
                                               std::to_string(request.partition));
    }
    return slots;
}

/// As with the write of a peer: a newer list of owners would not get what is stored now.
Result<void> check_owner(const NodeRuntime& runtime, const wire::MergeRunRequest& request) {
    const Routes& routes = runtime.routes;
    if (request.partition >= routes.partitions())
        return fail(Code::bad_request,
                    "there is no partition " + std::to_string(request.partition));
    if (routes.standing(request.ring, request.partition) != Routes::RingComparison::same ||
        !routes.stable(request.partition) || !routes.is_owner(runtime.self(), request.partition))
        return fail(Code::busy,
                    "the owners of the partition have changed, or it moves; nothing "
                    "was written; merge its keys one by one");
    if (!runtime.may(CopyUse::store))
        return fail(Code::busy,
                    "this node has just started, or its data is out of date; nothing was written");
    return runtime.check_room(false);
}

bool is_ordinary_key(const NodeRuntime& runtime, BytesView key) {
    if (key.empty() || key.size() > runtime.options.limits.key_bytes || runtime.is_consistent(key))
        return false;
    const PrefixRule* const rule = runtime.rule_of(key);
    return rule == nullptr || rule->consistency == PrefixRule::Consistency::ordinary;
}

}  // namespace

Result<wire::MergeRunReply> merge_run(NodeRuntime& runtime, LocalStore& store,
                                      const wire::MergeRunRequest& request) {
    if (const auto owns = check_owner(runtime, request); !owns)
        return std::unexpected(owns.error());
    const auto slots = locations_of_run(runtime, request);
    if (!slots) return std::unexpected(slots.error());

    const std::uint64_t stamp = runtime.fence.number();
    Gaps gaps(store, *slots);
    wire::MergeRunReply reply;
    for (std::uint32_t at = 0; at < slots->size(); ++at) {
        const RecordLocation& slot = (*slots)[at];
        const Bytes& state = request.states[at];
        const auto object = given_state(state, runtime.options);
        if (!object || !is_ordinary_key(runtime, slot.key())) {
            reply.skipped.push_back(at);
            continue;
        }
        auto changed = gaps.contain(slot) ? store.append(slot, *object, state, stamp)
                                          : store.merge_given(slot, *object, state, stamp);
        if (changed) {
            if (!*changed) reply.unchanged.push_back(at);
            if (*changed || std::ranges::binary_search(request.news, at))
                store.note_change(slot.key());
        } else if (const Code code = changed.error().code;
                   code == Code::refused || code == Code::object_full) {
            reply.skipped.push_back(at);
        } else {
            changed.error().applied = Applied::maybe;
            return std::unexpected(std::move(changed.error()));
        }
    }
    runtime.outbox.has_own_write = true;
    runtime.counters.add("merge.run_records", slots->size() - reply.skipped.size());
    return reply;
}

}  // namespace dynamo
