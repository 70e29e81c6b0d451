// The calls of an object (state_codec.h).
#include <algorithm>
#include <array>
#include <bit>

#include "libdynamo/base/numbers.h"
#include "libdynamo/version/counter.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo::wire {
namespace {

bool may_name_call(const Sibling& sibling) { return !is_part_of_sum(sibling); }

/// Returns the time of the last write. Offsets have a number in its place.
WallMs last_write_ms(const Object& object) {
    WallMs last = 0;
    for (const Sibling& sibling : object.siblings)
        if (!is_offset(sibling)) last = std::max(last, sibling.wall_ms);
    return std::min(last, CallId::max_ms);
}

void append_time(Bytes& out, WallMs time_ms) {
    const auto octets = std::bit_cast<std::array<char, sizeof time_ms>>(
        detail::ordered(static_cast<std::uint64_t>(time_ms), std::endian::big));
    out.append(octets.end() - CallId::time_bytes, CallId::time_bytes);
}

bool read_calls(Object& object, BytesView calls) {
    const auto named =
        static_cast<std::size_t>(std::ranges::count_if(object.siblings, may_name_call));
    if (calls.empty() || calls.size() < named * CallId::bytes) return false;
    const BytesView rest = calls.substr(named * CallId::bytes);
    if (!rest.empty()) {
        if (rest.size() < CallId::time_bytes) return false;
        auto replaced =
            RecentCalls::from(static_cast<WallMs>(big_endian(rest.substr(0, CallId::time_bytes))),
                              rest.substr(CallId::time_bytes));
        if (!replaced) return false;
        object.replaced = std::move(*replaced);
    } else {
        object.replaced.forget_until(last_write_ms(object) - max_call_age_ms);
    }
    std::size_t offset = 0;
    for (Sibling& sibling : object.siblings) {
        if (!may_name_call(sibling)) continue;
        sibling.call = CallId::at(calls, offset);
        offset += CallId::bytes;
    }
    return true;
}

}  // namespace

Bytes encode_calls(const Object& object) {
    Bytes out;
    // A register has its own list (daemon/node/registers/recent_calls.h).
    if (object.siblings.empty() || object.siblings.back().dot.actor == register_actor) return out;
    const RecentCalls& replaced = object.replaced;
    const WallMs last_ms = last_write_ms(object);
    const auto names_none = [](const Sibling& sibling) { return sibling.call.is_none(); };
    if (replaced.size() == 0 && replaced.forgotten_ms() == last_ms &&
        std::ranges::all_of(object.siblings, names_none))
        return out;
    if (replaced.size() > 0)
        out.reserve((object.siblings.size() + 1) * CallId::bytes + replaced.packed().size());
    for (const Sibling& sibling : object.siblings)
        if (may_name_call(sibling)) sibling.call.append_to(out);
    // A reader takes this time if none follows. After a timestamp from the future that would undo
    // the lowering of the mark (daemon/node/runtime/forgotten_calls.h).
    const WallMs implied_ms = last_ms - max_call_age_ms;
    const bool is_lowered =
        replaced.forgotten_ms() != 0 && replaced.forgotten_ms() < implied_ms - max_call_age_ms;
    if (out.empty() || replaced.size() > 0 || replaced.forgotten_ms() > implied_ms || is_lowered) {
        append_time(out, replaced.forgotten_ms());
        out += replaced.packed();
    }
    return out;
}

Result<Object> decode_object(BytesView bytes, BytesView calls) {
    auto object = decode_object(bytes);
    if (object && !read_calls(*object, calls))
        object->replaced.forget_until(last_write_ms(*object));
    return object;
}

}  // namespace dynamo::wire
