#include "libdynamo/version/siblings.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <string>

#include "libdynamo/base/check.h"

namespace dynamo {

namespace {

/// Returns whether merging the two gives exactly `newer`: it has seen all that the other has and
/// more, and none of its versions was replaced there.
bool replaces(const Object& newer, const Object& older) {
    return newer.clock.covers(older.clock) && newer.clock != older.clock &&
           std::ranges::none_of(newer.siblings, [&](const Sibling& sibling) {
               return older.clock.covers(sibling.dot) &&
                      !std::ranges::binary_search(older.siblings, sibling.dot, {}, &Sibling::dot);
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
    if (replaces(from, into)) {
        into = from;
        return true;
    }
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
            merged.push_back(std::move(*ours));
            ++ours;
            ++theirs;
        }
    }
    into.siblings = std::move(merged);
    into.clock.join(from.clock);
    return changed;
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

WallMs first_end(const Object& object) {
    WallMs first = 0;
    for (const Sibling& sibling : object.siblings)
        if (sibling.ends_ms != 0 && (first == 0 || sibling.ends_ms < first))
            first = sibling.ends_ms;
    return first;
}

void end_versions(Object& object, WallMs now) {
    for (Sibling& sibling : object.siblings) {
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
    const Sibling* latest = nullptr;
    for (const Sibling& sibling : object.siblings) {
        if (!counts(sibling)) continue;
        total += number_of(sibling);
        if (!latest ||
            std::pair(latest->wall_ms, latest->dot) < std::pair(sibling.wall_ms, sibling.dot))
            latest = &sibling;
    }
    if (!latest) return;
    Sibling sum = *latest;
    sum.value = std::to_string(total);
    std::erase_if(object.siblings, counts);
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
    std::erase_if(object.siblings, [&](const Sibling& old) { return context.covers(old.dot); });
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
                         [](const Sibling& sibling) { return !sibling.tombstone; });
    for (const Clock::Entry& entry : object.clock.entries())
        if (std::ranges::any_of(left.siblings, [&](const Sibling& sibling) {
                return sibling.dot.actor == entry.actor;
            }))
            left.clock.add(entry.actor, entry.interval);
    return left;
}

bool reducible(const Object& object) {
    // Each restart of a coordinator leaves an actor behind; a few of them cost less than a request
    // to the other owners.
    constexpr std::size_t few_actors = 4;
    // Siblings are sorted by actor, and actors by node.
    const auto of_one_node = [](const Sibling& one, const Sibling& next) {
        return one.subtotal && next.subtotal && one.dot.actor.node == next.dot.actor.node;
    };
    return std::ranges::any_of(object.siblings, &Sibling::tombstone) ||
           object.clock.actors() >= few_actors + object.siblings.size() ||
           std::ranges::adjacent_find(object.siblings, of_one_node) != object.siblings.end();
}

}  // namespace dynamo
