#include "libdynamo/archive/load_step.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "libdynamo/archive/dump_parts.h"
#include "libdynamo/version/counter.h"
#include "libdynamo/version/loaded_register.h"
#include "libdynamo/version/successor.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

using Doubt = LoadStep::Doubt;
/// Value, expiry and time of each version that readers get.
using Readable = std::set<std::tuple<Bytes, WallMs, WallMs>>;

/// Of the versions that a load makes up. No dump has this birth.
constexpr Actor load_actor{dump_node, 1};

Actor actor_of(const std::string& node, std::uint64_t birth) {
    Bytes id;
    (void)from_hex(node, id);
    return {NodeId::from(id), birth};
}

Readable readable(Object object, const LoadTarget& target) {
    end_versions(object, target.now_ms);
    add_up(object);
    const Sibling* const last = newest(object);
    Readable values;
    for (Sibling& version : object.siblings)
        if (!version.tombstone && (!target.latest_only || &version == last))
            values.emplace(std::move(version.value), version.ends_ms, version.wall_ms);
    return values;
}

Object joined_objects(Object into, const Object& from) {
    merge(into, from);
    return into;
}

bool has_dot(const Object& object, const Dot& dot) {
    return std::ranges::binary_search(object.siblings, dot, {}, &Sibling::dot);
}

bool has_seen(const Object& object, const Object& other) {
    return std::ranges::all_of(other.siblings,
                               [&](const Sibling& one) { return object.clock.covers(one.dot); });
}

/// Returns whether the clocks show that a write in `later` has replaced a version of `earlier`.
bool has_replaced(const Object& later, const Object& earlier) {
    const auto is_kept = [&](const Sibling& one) { return has_dot(later, one.dot); };
    const auto is_new_write = [&](const Sibling& one) {
        return !earlier.clock.covers(one.dot) && one.dot.actor.node != dump_node && !is_base(one);
    };
    return has_seen(later, earlier) && !std::ranges::all_of(earlier.siblings, is_kept) &&
           std::ranges::any_of(later.siblings, is_new_write);
}

bool is_of_source(const Sibling& version, const LoadOrder& order) {
    const NodeId& node = version.dot.actor.node;
    return node == dump_node || node == register_actor.node ||
           order.writers.contains(to_hex(node.bytes()));
}

bool may_be_old(const Object& given, const LoadOrder& order) {
    return order.may_be_old && newest(given)->wall_ms <= order.loaded_until_ms;
}

enum class Later : std::uint8_t { unknown, held, given };

Later later_of(const Object& held, const Object& given, const LoadOrder& order) {
    const auto is_on_the_line = [&](const Sibling& one) {
        return given.clock.covers(one.dot) ||
               (is_of_source(one, order) && (is_offset(one) || one.wall_ms > order.unordered_ms ||
                                             one.dot.actor.node == dump_node || is_base(one)));
    };
    if (order.writers.empty() || !std::ranges::all_of(held.siblings, is_on_the_line))
        return Later::unknown;
    // The times below come from different machines, so the clocks of the versions go first.
    if (has_replaced(given, held)) return Later::given;
    if (has_replaced(held, given)) return Later::held;
    // A later dump may have lacked the key, and so have left an older state.
    const bool is_left = has_seen(given, held) && newest(given)->wall_ms > newest(held)->wall_ms;
    if (order.is_outdated && !is_left) return Later::held;
    if (newest(held)->wall_ms <= std::max(order.dump_ms, newest(given)->wall_ms))
        return Later::given;
    return order.may_be_old ? Later::held : Later::unknown;
}

/// Returns a state after whose merge readers get what `given` has. It keeps the dots if it can,
/// because salvages are ordered by nothing else.
Object replacement(const Object& held, Object given, const LoadTarget& target) {
    // An owner may compact subtotals that the source has deleted, also right now.
    Object dropped = held;
    std::erase_if(dropped.siblings, [&](const Sibling& one) {
        return is_base(one) || is_compacted(given, one) ||
               std::ranges::any_of(given.siblings, [&](const Sibling& other) {
                   return other.dot.actor == one.dot.actor;
               });
    });
    given.clock = with_subtotals(std::move(given.clock), dropped);
    // The two clusters can have made different bases with one dot.
    Object before = held;
    const bool collides = std::erase_if(before.siblings, [&](const Sibling& one) {
                              const auto same =
                                  std::ranges::find(given.siblings, one.dot, &Sibling::dot);
                              return same != given.siblings.end() && contradicts(*same, one);
                          }) > 0;
    const Readable wanted = readable(given, target);
    const Object merged = joined_objects(held, given);
    const auto is_harmless = [&](const Sibling& one) {
        return one.tombstone || is_base(one) || is_compacted(merged, one) ||
               has_dot(given, one.dot);
    };
    if (!collides && !merged.siblings.empty() && readable(merged, target) == wanted &&
        std::ranges::all_of(merged.siblings, is_harmless))
        return given;
    if (!wanted.empty() && readable(held, target) == wanted) return held;
    before.clock = with_subtotals(std::move(before.clock), held);
    return successor(before, std::move(given), false, load_actor, target.now_ms);
}

LoadStep ordinary_step(const Object& held, const Object& given, const LoadTarget& target,
                       const LoadOrder& order) {
    const Later later = later_of(held, given, order);
    // The expiry of an earlier counter under this key would end the present one too.
    const bool is_over = later == Later::unknown && has_counter(given) && first_end(given) != 0 &&
                         readable(given, target).empty() &&
                         newest(given)->wall_ms < newest(held)->wall_ms;
    if (later == Later::held || is_over) return {target.held};
    const Object state = later == Later::given ? replacement(held, given, target) : given;
    const Object merged = joined_objects(held, state);
    // Each has the versions of the other, under dots that were made up to replace them.
    if (merged.siblings.empty()) return {target.held};
    const Readable after = readable(merged, target);
    LoadStep step{{wire::encode(state)}, after != readable(held, target)};
    if (after == readable(given, target)) {
        if (step.changes && !(after.empty() && has_seen(state, held)) && may_be_old(given, order) &&
            !has_replaced(given, held))
            step.doubt = Doubt::may_undo_delete;
    } else if (step.changes || !(order.is_outdated || has_seen(held, given))) {
        step.doubt = Doubt::unordered;
    }
    return step;
}

}  // namespace

Result<LoadStep> load_step(const LoadTarget& target, const KeyState& record,
                           const LoadOrder& order) {
    const auto held = object_in(target.held);
    const auto given = object_in(record);
    if (!held || !given) return std::unexpected(held ? given.error() : held.error());
    if (given->siblings.empty()) return fail(Code::bad_request, "the state has no version");
    LoadStep step{record};
    const Readable before = readable(*held, target);
    const Readable wanted = readable(*given, target);
    // A delete counts the first time that it arrives, a value that has expired never.
    const bool is_delete = std::ranges::all_of(given->siblings, &Sibling::tombstone);
    if (held->siblings.empty())
        step.changes = !wanted.empty() || (is_delete && !order.was_loaded);
    else if (target.is_consistent)
        step.changes = replaces_register(*given, *held) && wanted != before;
    else
        step = ordinary_step(*held, *given, target, order);
    // A tombstone that is there may itself have come from an old dump.
    if (step.changes && may_be_old(*given, order) && before.empty() && !wanted.empty())
        step.doubt = Doubt::may_undo_delete;
    return step;
}

std::uint64_t register_source(const DumpHead& dump, const std::string& cluster_id) {
    return dump.cluster_id == cluster_id ? own_source : other_source(dump.cluster_id);
}

KeyState register_state(const KeyState& state, const KeyState& as_read, std::uint64_t source) {
    auto object = object_in(state);
    if (!object) return state;
    name_source(*object, source);
    if (is_register_state(as_read)) note_real_round(*object);
    return {wire::encode(*object)};
}

KeyState state_with_token(std::uint64_t token, std::int64_t wall_ms) {
    Object object;
    object.clock.add(register_actor, {1, token});
    object.siblings.push_back({{register_actor, token}, true, wall_ms, {}});
    return {wire::encode(object)};
}

bool is_left_over(const LoadTarget& target, const LoadOrder& order) {
    const Object held = object_in(target.held).value_or(Object{});
    return !readable(held, target).empty() &&
           std::ranges::all_of(held.siblings, [&](const Sibling& one) {
               return one.wall_ms < order.dump_ms &&
                      (order.writers.empty() || is_of_source(one, order));
           });
}

bool is_register_state(const KeyState& state) {
    return std::ranges::any_of(object_in(state).value_or(Object{}).siblings,
                               [](const Sibling& one) { return one.dot.actor == register_actor; });
}

Result<KeyState> restored_state(const LoadTarget& target, const Got& dumped,
                                const std::string& node, std::uint64_t birth) {
    auto object = object_in(target.held);
    if (!object) return std::unexpected(object.error());
    Dot dot{actor_of(node, birth)};
    const Sibling* const last = newest(*object);
    // Later than all that is there, for last-write-wins and for the base of a counter.
    const WallMs wall_ms =
        std::max({target.now_ms, last == nullptr ? 0 : last->wall_ms + 1,
                  static_cast<WallMs>(object->clock.top(base_actor(dot.actor.node))) + 1});
    supersede_counter(*object, with_subtotals(object->clock, *object));
    for (const Version& version : dumped.versions) {
        if (version.tombstone) continue;
        ++dot.counter;
        add_version(*object, {},
                    {dot, false, wall_ms, version.value, version.ends_ms,
                     dumped.is_counter && !target.latest_only && dot.counter == 1});
    }
    return KeyState{wire::encode(*object)};
}

Result<KeyState> deleted_state(const KeyState& read, const std::string& node, std::uint64_t birth) {
    auto object = object_in(read);
    if (!object) return std::unexpected(object.error());
    if (object->siblings.empty()) return fail(Code::bad_request, "the state has no version");
    const WallMs wall_ms = newest(*object)->wall_ms;
    add_version(*object, Clock(object->clock), {{actor_of(node, birth), 1}, true, wall_ms, {}});
    return KeyState{wire::encode(*object)};
}

}  // namespace dynamo
