#include "daemon/node/local/subtotals.h"

#include <algorithm>
#include <string>

#include "libdynamo/version/counter.h"

namespace dynamo {

Result<Clock> next_subtotal(const Object& object, const Actor& actor, WallMs now, Sibling& added) {
    Object ended;
    const WallMs first = first_end(object);
    const bool has_ended = first != 0 && first <= now;
    if (has_ended) end_versions(ended = object, now);
    const Object& present = has_ended ? ended : object;

    Clock replaced;
    std::int64_t sum = number_of(added);
    WallMs ends = 0;
    bool continues = false;
    // An expiry ends only the subtotals that were written before it (end_versions).
    const bool has_past_expiry = added.ends_ms != 0 && added.ends_ms <= now;
    if (has_past_expiry) added.ends_ms = now;
    // A subtotal that is not later than the base would count as a part of it.
    added.wall_ms =
        std::max(now, static_cast<WallMs>(object.clock.top(base_actor(actor.node))) + 1);
    for (const Sibling& sibling : present.siblings) {
        if (is_offset(sibling)) continue;
        if (sibling.tombstone || is_compacted(present, sibling)) {
            replaced.add(sibling.dot);
            continue;
        }
        if (!sibling.subtotal)
            return fail(Code::refused,
                        "the key has a value that is no counter; delete it first, or "
                        "take another key; nothing was written");
        ends = std::max(ends, sibling.ends_ms);
        if (has_past_expiry) added.ends_ms = std::max(added.ends_ms, sibling.wall_ms);
        const bool is_own = sibling.dot.actor == actor;
        if (sibling.dot.actor.node == actor.node)
            added.wall_ms = std::max(added.wall_ms, sibling.wall_ms + (is_own ? 0 : 1));
        if (!is_own) continue;
        continues = true;
        sum += number_of(sibling);
        replaced.add(sibling.dot);
    }
    if (sum > max_subtotal || sum < -max_subtotal)
        return fail(Code::refused, "the counter would exceed its limits; nothing was written");
    // The actor starts at 0 again, so no offset of its earlier subtotals applies.
    if (const std::uint64_t last = object.clock.top(actor); last > 0 && !continues)
        replaced.add(offset_actor(actor), {1, last});
    added.value = std::to_string(sum);
    if (ends != 0) added.ends_ms = ends;
    return replaced;
}

}  // namespace dynamo
