#include "daemon/node/local/given_state.h"

#include <algorithm>
#include <string>

#include "libdynamo/version/counter.h"
#include "libdynamo/wire/codec.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

std::unexpected<Error> too_large(const std::string& what, std::size_t has, std::size_t limit) {
    return fail(Code::too_large, "the state's " + what + ": " + std::to_string(has) +
                                     ", the limit is " + std::to_string(limit));
}

}  // namespace

ObjectSize::ObjectSize(const Object& object) : value_bytes(object.value_bytes()) {
    constexpr std::size_t bytes_per_subtotal = 64;
    for (const Sibling& sibling : object.siblings) {
        // Offsets take no room, because a delete must be possible at the limit.
        if (!is_part_of_sum(sibling))
            ++siblings;
        else if (sibling.subtotal)
            value_bytes += bytes_per_subtotal;
    }
}

Result<Object> given_state(BytesView encoded, const NodeOptions& options) {
    auto object = wire::decode_object(encoded, {});
    if (!object) return fail(Code::bad_request, "state: " + object.error().message);
    // A state without versions would remove what its clock covers and leave no tombstone.
    if (std::ranges::all_of(object->siblings, is_offset))
        return fail(Code::bad_request, "the state has no version");
    const ObjectSize size(*object);
    if (size.siblings > options.max_merged_siblings)
        return too_large("siblings", size.siblings, options.max_merged_siblings);
    if (object->clock.size() > options.max_clock_entries)
        return too_large("clock entries", object->clock.size(), options.max_clock_entries);
    for (const Sibling& sibling : object->siblings) {
        if (sibling.value.size() > options.limits.value_bytes)
            return fail(Code::too_large, "a value has " + std::to_string(sibling.value.size()) +
                                             " bytes, and the limit is " +
                                             std::to_string(options.limits.value_bytes) +
                                             "; raise --max-value of the daemons");
        // With last write wins, the next write gets a time after this one.
        if (sibling.wall_ms > static_cast<WallMs>(wire::max_client_number))
            return fail(Code::bad_request, "a version of the state has an impossible time");
    }
    return object;
}

}  // namespace dynamo
