#include "libdynamo/version/siblings.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <string>
#include <tuple>

#include "libdynamo/base/check.h"
#include "libdynamo/version/counter.h"

namespace dynamo {

namespace {

std::tuple<WallMs, bool, WallMs> touch_order(const Sibling& version) {
    return {version.wall_ms, !version.tombstone,
            version.ends_ms == 0 ? INT64_MAX : version.ends_ms};
}

/// Returns whether merging the two gives exactly `newer`: it has seen all that the other has and
/// more, and none of its versions was replaced there.
bool replaces(const Object& newer, const Object& older) {
    return newer.clock.covers(older.clock) && newer.clock != older.clock &&
           std::ranges::none_of(newer.siblings, [&](const Sibling& sibling) {
               if (!older.clock.covers(sibling.dot)) return false;
               const auto same =
                   std::ranges::lower_bound(older.siblings, sibling.dot, {}, &Sibling::dot);
               return same == older.siblings.end() || same->dot != sibling.dot ||
                      touch_order(*same) > touch_order(sibling) || same->call > sibling.call;
           });
}

/// Returns whether it is the version of a first attempt, and the clock has seen the resend's.
bool was_resent(const Sibling& sibling, const Clock& clock) {
    return !sibling.call.is_none() && !sibling.call.is_resent() &&
           clock.covers(sibling.call.resend_mark());
}

bool is_covered(const Sibling& sibling, const Clock& clock) {
    return clock.covers(sibling.dot) || was_resent(sibling, clock);
}

/// Removes the versions whose call was resent. Returns whether there were any.
bool drop_first_copies(Object& object) {
    const auto goes = [&](const Sibling& sibling) { return was_resent(sibling, object.clock); };
    // The resend's version or a successor is always there, unless a client has invented the mark.
    if (std::ranges::all_of(object.siblings, goes)) return false;
    return std::erase_if(object.siblings, goes) > 0;
}

/// Returns whether `newer` knows each call of `older`, or admits that it may have forgotten it. A
/// covering clock does not prove that: a touch that lengthens a life leaves the clock as it is.
bool accounts_for(const RecentCalls& newer, const RecentCalls& older) {
    if (newer.packed().starts_with(older.packed())) return true;
    for (std::size_t index = 0; index < older.size(); ++index) {
        const CallId call = older[index];
        if (call.began_ms <= newer.forgotten_ms()) continue;
        // Mostly a write has dropped the first calls, and added one at the end.
        if (newer.packed().starts_with(older.packed().substr(index * CallId::bytes))) return true;
        if (!newer.has(call)) return false;
    }
    return true;
}

/// A state that has seen all writes of the other one also knows best which calls are missing.
void merge_calls(Object& into, const Object& from) {
    const WallMs ours = into.replaced.forgotten_ms();
    const WallMs theirs = from.replaced.forgotten_ms();
    const Object& lower = ours < theirs ? into : from;
    const Object& higher = ours < theirs ? from : into;
    const bool lower_has_all =
        lower.clock.covers(higher.clock) && accounts_for(lower.replaced, higher.replaced);
    into.replaced.join(from.replaced,
                       lower_has_all ? std::min(ours, theirs) : std::max(ours, theirs));
}

bool stays(const Object& object, const Sibling& sibling) {
    if (sibling.tombstone) return is_offset_in_use(object, sibling);
    return !sibling.subtotal || !is_compacted(object, sibling);
}

/// An old offset from a dump must not be taken off a later subtotal.
bool needs(const Object& object, const Actor& actor) {
    return std::ranges::any_of(object.siblings, [&](const Sibling& sibling) {
        return sibling.dot.actor == actor ||
               (sibling.subtotal && offset_actor(sibling.dot.actor) == actor);
    });
}

}  // namespace

std::size_t Object::value_bytes() const {
    std::size_t bytes = 0;
    for (const Sibling& sibling : siblings) bytes += sibling.value.size();
    return bytes;
}

bool merge(Object& into, const Object& from) {
    // The usual case: a newer state replaces an older one.
    if (replaces(from, into) && accounts_for(from.replaced, into.replaced)) {
        into = from;
        return true;
    }
    merge_calls(into, from);
    std::vector<Sibling> merged;
    merged.reserve(into.siblings.size() + from.siblings.size());
    bool changed = !into.clock.covers(from.clock);

    auto ours = into.siblings.begin();
    auto theirs = from.siblings.begin();
    while (ours != into.siblings.end() || theirs != from.siblings.end()) {
        const bool only_ours = theirs == from.siblings.end() ||
                               (ours != into.siblings.end() && ours->dot < theirs->dot);
        const bool only_theirs =
            !only_ours && (ours == into.siblings.end() || theirs->dot < ours->dot);
        if (only_ours) {
            if (from.clock.covers(ours->dot))
                changed = true;
            else
                merged.push_back(std::move(*ours));
            ++ours;
        } else if (only_theirs) {
            if (!into.clock.covers(theirs->dot)) merged.push_back(*theirs);
            ++theirs;
        } else {
            // A copy that has come through a client or an older release names no call.
            const CallId call = std::max(ours->call, theirs->call);
            if (touch_order(*theirs) > touch_order(*ours) && !contradicts(*ours, *theirs)) {
                *ours = *theirs;
                changed = true;
            }
            ours->call = call;
            merged.push_back(std::move(*ours));
            ++ours;
            ++theirs;
        }
    }
    into.siblings = std::move(merged);
    into.clock.join(from.clock);
    return drop_first_copies(into) || changed;
}

RecentCalls calls_of(const Object& object) {
    RecentCalls calls;
    calls.reserve(object.replaced.size() + object.siblings.size());
    calls = object.replaced;
    for (const Sibling& sibling : object.siblings) calls.add(sibling.call);
    return calls;
}

bool has_seen_call(const Object& object, const CallId& call) {
    return std::ranges::find(object.siblings, call, &Sibling::call) != object.siblings.end() ||
           object.replaced.has(call) ||
           (call.is_resent() && object.clock.covers(call.resend_mark()));
}

void remember_calls(Object& object, const Clock& context) {
    for (const Sibling& sibling : object.siblings)
        if (is_covered(sibling, context)) object.replaced.add(sibling.call);
}

void touch(Sibling& version, WallMs ends_ms) {
    const auto before = touch_order(version);
    version.ends_ms = ends_ms;
    if (touch_order(version) < before) ++version.wall_ms;
}

bool contradicts(const Sibling& one, const Sibling& other) {
    if (is_part_of_sum(one) || is_part_of_sum(other)) return one != other;
    if (one.tombstone || other.tombstone) return false;
    return one.subtotal || other.subtotal ? one != other : one.value != other.value;
}

std::vector<const Sibling*> live_values(const Object& object) {
    std::vector<const Sibling*> values;
    for (const Sibling& sibling : object.siblings) {
        const bool seen = std::ranges::any_of(
            values, [&](const Sibling* other) { return other->value == sibling.value; });
        if (!sibling.tombstone && !seen) values.push_back(&sibling);
    }
    return values;
}

WallMs first_end(const Object& object, WallMs after) {
    WallMs first = 0;
    for (const Sibling& sibling : object.siblings)
        if (sibling.ends_ms > after && (first == 0 || sibling.ends_ms < first))
            first = sibling.ends_ms;
    return first;
}

void end_versions(Object& object, WallMs now) {
    WallMs counter_end = 0;
    for (const Sibling& sibling : object.siblings)
        if (sibling.subtotal && sibling.ends_ms <= now)
            counter_end = std::max(counter_end, sibling.ends_ms);
    for (Sibling& sibling : object.siblings) {
        if (sibling.subtotal && sibling.ends_ms == 0 && sibling.wall_ms <= counter_end)
            sibling.ends_ms = counter_end;
        if (sibling.ends_ms == 0 || sibling.ends_ms > now) continue;
        sibling.tombstone = true;
        sibling.value.clear();
    }
}

std::int64_t number_of(const Sibling& subtotal) {
    std::int64_t number = 0;
    const Bytes& text = subtotal.value;
    std::from_chars(text.data(), text.data() + text.size(), number);
    return number;
}

void add_up(Object& object) {
    const auto counts = [](const Sibling& sibling) {
        return sibling.subtotal && !sibling.tombstone;
    };
    std::int64_t total = 0;
    WallMs ends_ms = 0;
    const Sibling* latest = nullptr;
    for (const Sibling& sibling : object.siblings) {
        if (!counts(sibling) || is_compacted(object, sibling)) continue;
        total += share_of(object, sibling);
        ends_ms = std::max(ends_ms, sibling.ends_ms);
        if (!latest ||
            std::pair(latest->wall_ms, latest->dot) < std::pair(sibling.wall_ms, sibling.dot))
            latest = &sibling;
    }
    std::optional<Sibling> found;
    if (latest) found = *latest;
    std::erase_if(object.siblings,
                  [&](const Sibling& one) { return counts(one) || is_offset(one); });
    if (!found) return;
    Sibling& sum = *found;
    sum.value = std::to_string(total);
    sum.ends_ms = ends_ms;
    const auto at = std::ranges::lower_bound(object.siblings, sum.dot, {}, &Sibling::dot);
    object.siblings.insert(at, std::move(sum));
}

const Sibling* newest(const Object& object) {
    const auto at = std::ranges::max_element(object.siblings, {}, [](const Sibling& sibling) {
        return std::pair(sibling.wall_ms, sibling.dot);
    });
    return at == object.siblings.end() ? nullptr : &*at;
}

void add_version(Object& object, const Clock& context, Sibling sibling) {
    DYN_CHECK(!object.clock.covers(sibling.dot) && !context.covers(sibling.dot));
    remember_calls(object, context);
    std::erase_if(object.siblings, [&](const Sibling& old) { return is_covered(old, context); });
    object.clock.join(context);
    object.clock.add(sibling.dot);
    const auto at = std::ranges::lower_bound(object.siblings, sibling.dot, {}, &Sibling::dot);
    object.siblings.insert(at, std::move(sibling));
}

Object reduced(const Object& object, bool last_write_wins) {
    Object left;
    const Sibling* last = newest(object);
    if (last_write_wins && last && last->tombstone) return left;
    std::ranges::copy_if(object.siblings, std::back_inserter(left.siblings),
                         [&](const Sibling& sibling) { return stays(object, sibling); });
    for (const Clock::Entry& entry : object.clock.entries())
        if (needs(left, entry.actor)) left.clock.add(entry.actor, entry.interval);
    return left;
}

bool reducible(const Object& object) {
    // Each restart of a coordinator leaves an actor behind; a few of them cost less than a request
    // to the other owners.
    constexpr std::size_t few_actors = 4;
    const NodeId* node = nullptr;  // of the last subtotal; siblings are sorted by node
    std::size_t actors = object.siblings.size();
    for (const Sibling& sibling : object.siblings) {
        if (!stays(object, sibling)) return true;
        if (!sibling.subtotal || is_base(sibling)) continue;
        if (node && *node == sibling.dot.actor.node) return true;
        node = &sibling.dot.actor.node;
        ++actors;  // that of its offsets
    }
    return object.clock.actors() >= few_actors + actors;
}

}  // namespace dynamo
