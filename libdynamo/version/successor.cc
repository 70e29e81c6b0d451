#include "libdynamo/version/successor.h"

#include <algorithm>

namespace dynamo {

Object successor(const Object& before, Object now, bool is_new, const Actor& actor,
                 WallMs wall_ms) {
    const auto was_replaced = [&](const Sibling& sibling) {
        return before.clock.covers(sibling.dot) &&
               !std::ranges::binary_search(before.siblings, sibling.dot, {}, &Sibling::dot);
    };
    // The rounds of a register mean nothing to another cluster, which compares times instead.
    const bool is_register =
        now.siblings.size() == 1 && now.siblings.front().dot.actor == register_actor;
    if (const Sibling* const last = newest(before); is_register && last != nullptr) {
        WallMs& time = now.siblings.front().wall_ms;
        time = std::max(time, last->wall_ms + (is_new ? 1 : 0));
    }
    const bool needs_dots =
        is_register || now.siblings.empty() || std::ranges::any_of(now.siblings, was_replaced);
    now.clock.join(before.clock);
    if (!needs_dots) return now;
    // The parts of a counter refer to each other by their dots.
    add_up(now);
    if (const Sibling* const last = newest(before); now.siblings.empty())
        now.siblings.push_back({{}, true, std::max(wall_ms, last ? last->wall_ms + 1 : 0), {}});
    for (Sibling& sibling : now.siblings) {
        sibling.dot = {actor,
                       std::max(now.clock.top(actor) + 1, static_cast<std::uint64_t>(wall_ms))};
        now.clock.add(actor, {1, sibling.dot.counter});
    }
    return now;
}

}  // namespace dynamo
