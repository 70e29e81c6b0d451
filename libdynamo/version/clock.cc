#include "libdynamo/version/clock.h"

#include <algorithm>
#include <iterator>

#include "libdynamo/base/check.h"

namespace dynamo {
namespace {

/// Up to this number, taking entries one by one is faster than a search or a merge of two lists.
constexpr std::size_t few_entries = 8;

/// Returns the first entry that ends at `dot` or after it.
auto reaching(auto& entries, const Dot& dot) {
    return std::ranges::lower_bound(entries, dot, {}, [](const Clock::Entry& entry) {
        return Dot{entry.actor, entry.interval.last};
    });
}

bool holds(const Clock::Entry& entry, const Actor& actor, Interval wanted) {
    return entry.actor.birth == actor.birth && entry.actor.node == actor.node &&
           entry.interval.first <= wanted.first && wanted.last <= entry.interval.last;
}

bool holds(const std::vector<Clock::Entry>& entries, const Actor& actor, Interval wanted) {
    // Ids are random, so the processor cannot predict how they are ordered.
    if (entries.size() <= few_entries)
        return std::ranges::any_of(entries,
                                   [&](const auto& entry) { return holds(entry, actor, wanted); });
    const auto at = reaching(entries, {actor, wanted.last});
    return at != entries.end() && holds(*at, actor, wanted);
}

}  // namespace

bool Clock::covers(const Dot& dot) const {
    return holds(entries_, dot.actor, {dot.counter, dot.counter});
}

bool Clock::covers(const Clock& other) const {
    return std::ranges::all_of(other.entries_, [this](const Entry& entry) {
        return holds(entries_, entry.actor, entry.interval);
    });
}

void Clock::add(const Dot& dot) { add(dot.actor, {dot.counter, dot.counter}); }

void Clock::add(const Actor& actor, Interval interval) {
    DYN_CHECK(interval.first >= 1 && interval.first <= interval.last);
    if (entries_.empty() || Dot{entries_.back().actor, entries_.back().interval.last} <
                                Dot{actor, interval.first - 1}) {
        entries_.push_back({actor, interval});
        return;
    }
    // The first entry that overlaps or is adjacent; all such entries become part of the new
    // interval.
    const auto begin = reaching(entries_, {actor, interval.first - 1});
    auto end = begin;
    while (end != entries_.end() && end->actor == actor &&
           end->interval.first - 1 <= interval.last) {
        interval.first = std::min(interval.first, end->interval.first);
        interval.last = std::max(interval.last, end->interval.last);
        ++end;
    }
    if (begin == end) {
        entries_.insert(begin, {actor, interval});
        return;
    }
    begin->interval = interval;
    entries_.erase(begin + 1, end);
}

void Clock::remove(const Dot& dot) {
    if (!covers(dot)) return;
    const auto at = reaching(entries_, dot);
    const Interval was = at->interval;
    entries_.erase(at);
    if (was.first < dot.counter) add(dot.actor, {was.first, dot.counter - 1});
    if (dot.counter < was.last) add(dot.actor, {dot.counter + 1, was.last});
}

void Clock::join(const Clock& other) {
    if (*this == other) return;
    if (other.entries_.size() <= few_entries) {
        for (const Entry& entry : other.entries_) add(entry.actor, entry.interval);
        return;
    }
    // Merges in order, so that nothing is inserted in the middle: a malicious clock may have a
    // million entries.
    const auto begins = [](const Entry& entry) { return Dot{entry.actor, entry.interval.first}; };
    std::vector<Entry> sorted;
    sorted.reserve(entries_.size() + other.entries_.size());
    std::ranges::merge(entries_, other.entries_, std::back_inserter(sorted), {}, begins, begins);
    entries_.clear();
    entries_.reserve(sorted.size());
    for (const Entry& entry : sorted) add(entry.actor, entry.interval);
}

std::uint64_t Clock::top(const Actor& actor) const {
    const auto after = std::ranges::upper_bound(entries_, actor, {}, &Entry::actor);
    if (after == entries_.begin()) return 0;
    const Entry& last = *(after - 1);
    return last.actor == actor ? last.interval.last : 0;
}

std::size_t Clock::size() const { return entries_.size(); }

std::size_t Clock::actors() const {
    std::size_t count = 0;
    const Actor* previous = nullptr;
    for (const Entry& entry : entries_) {
        if (!previous || *previous != entry.actor) ++count;
        previous = &entry.actor;
    }
    return count;
}

}  // namespace dynamo
