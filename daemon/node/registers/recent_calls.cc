#include "daemon/node/registers/recent_calls.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "daemon/node/runtime/cluster_time.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/wire/call_lanes.h"

namespace dynamo {
namespace {

constexpr std::size_t call_bytes = 32;
/// A client with a long timeout resends later. A short list can wait for that.
constexpr std::size_t few_calls = 64;
constexpr std::chrono::milliseconds few_kept_for{15'000};

WallMs began_at(BytesView calls, std::size_t offset) {
    return static_cast<WallMs>(big_endian_at(calls, offset + 8));
}

/// Nobody asks for them again, so they do not count as forgotten.
void drop_returned(wire::RegisterValue& value, std::span<const ListedCall> added) {
    std::vector<std::uint64_t> lanes;
    for (const ListedCall& call : added) lanes.push_back(wire::lane_of(call.attempt.call));
    std::ranges::sort(lanes);
    const Bytes calls = std::exchange(value.calls, {});
    for (std::size_t at = 0; at + call_bytes <= calls.size(); at += call_bytes)
        if (!std::ranges::binary_search(lanes, wire::lane_of(big_endian_at(calls, at))))
            value.calls.append(calls, at, call_bytes);
}

void trim_calls(wire::RegisterValue& value, std::size_t room, WallMs now) {
    const BytesView calls = value.calls;
    std::size_t dropped = 0;
    for (std::size_t at = 0; at + call_bytes <= calls.size(); at += call_bytes) {
        const bool has_space = (calls.size() - at) / call_bytes + room <= max_listed_calls;
        const bool are_few = calls.size() - at < few_calls * call_bytes;
        const auto kept_for = are_few ? few_kept_for : calls_kept_for;
        // A call from the future does not tell its age, so it goes with the next one.
        if (has_space && began_at(calls, at) > now + ClusterTime::tolerance_ms) continue;
        if (has_space && began_at(calls, at) >= now - kept_for.count()) break;
        dropped = at + call_bytes;
    }
    for (std::size_t at = 0; at < dropped; at += call_bytes)
        value.forgotten_ms = std::max(value.forgotten_ms, began_at(calls, at));
    value.calls.erase(0, dropped);
}

}  // namespace

std::optional<CallResult> find_call(const wire::RegisterValue& value,
                                    const wire::Attempt& attempt) {
    const BytesView calls = value.calls;
    for (std::size_t at = 0; at + call_bytes <= calls.size(); at += call_bytes)
        if (big_endian_at(calls, at) == attempt.call && began_at(calls, at) == attempt.began_ms)
            return CallResult{big_endian_at(calls, at + 16),
                              static_cast<std::int64_t>(big_endian_at(calls, at + 24))};
    return std::nullopt;
}

void add_calls(wire::RegisterValue& value, std::span<const ListedCall> added, WallMs now) {
    drop_returned(value, added);
    trim_calls(value, added.size(), now);
    for (const auto& [attempt, result] : added) {
        append_big_endian(value.calls, attempt.call);
        append_big_endian(value.calls, static_cast<std::uint64_t>(attempt.began_ms));
        append_big_endian(value.calls, result.round);
        append_big_endian(value.calls, static_cast<std::uint64_t>(result.number));
    }
}

WallMs last_call_ms(const wire::RegisterValue& value) {
    WallMs last = value.forgotten_ms;
    for (std::size_t at = 0; at + call_bytes <= value.calls.size(); at += call_bytes)
        last = std::max(last, began_at(value.calls, at));
    return last;
}

}  // namespace dynamo
