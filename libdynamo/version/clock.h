// Clocks of objects: which writes a state has seen (paper section 4.4; dotted version vectors).
//
// A dot (actor, counter) is the unique id of a write. A clock is a set of dots, stored per actor as
// closed intervals of counters:
//
//     actor a:  [1..4] [7..7]        the interval from 1 is the version vector's entry,
//     actor b:  [1..2]               the others are the cloud; adjacent intervals are joined
//
// This departs from section 4.4: the paper's clock has no cloud and is cut at ten entries. Without
// the cloud a context would claim writes that its holder never saw; a cut loses writes or restores
// deleted ones.
//
// Shape:   one entry per interval, sorted by actor, then by counter; those of one actor are
//          disjoint and not adjacent; none is empty. All entries are in one block of memory: clocks
//          are copied and read all the time, and few actors have more than one interval.
// Threads: value type
#pragma once

#include <compare>
#include <cstdint>
#include <vector>

#include "libdynamo/base/id.h"

namespace dynamo {

/// The source of a node's dots during one run of its process. `birth` is a random 64-bit number
/// that is never used again, so neither a lost end of the log nor a restored directory can repeat a
/// dot.
struct Actor {
    NodeId node;
    std::uint64_t birth = 0;
    auto operator<=>(const Actor&) const = default;
};

/// The actor of all versions in registers. It belongs to no node: the dots of a register are one
/// line, whoever coordinates its changes.
inline constexpr Actor register_actor = [] {
    Actor actor;
    actor.node.octets.fill(0xfe);
    actor.birth = 1;
    return actor;
}();

/// The id of one write. Counters start at 1.
struct Dot {
    Actor actor;
    std::uint64_t counter = 0;
    auto operator<=>(const Dot&) const = default;
};

struct Interval {
    std::uint64_t first = 1;
    std::uint64_t last = 1;
    auto operator<=>(const Interval&) const = default;
};

class Clock {
  public:
    struct Entry {
        Actor actor;
        Interval interval;
        bool operator==(const Entry&) const = default;
    };

    /// Returns whether the dot is in the set.
    [[nodiscard]] bool covers(const Dot& dot) const;
    /// Returns whether every dot of `other` is in this set.
    [[nodiscard]] bool covers(const Clock& other) const;

    void add(const Dot& dot);
    /// Adds all counters of the interval; `first` is at least 1 and at most `last`.
    void add(const Actor& actor, Interval interval);
    /// The same for decoders, which have checked that it comes after all entries, with a gap.
    void append(const Actor& actor, Interval interval) { entries_.emplace_back(actor, interval); }
    void remove(const Dot& dot);
    /// Adds all dots of `other`.
    void join(const Clock& other);

    /// Returns the highest counter seen of the actor, or 0.
    [[nodiscard]] std::uint64_t top(const Actor& actor) const;

    /// Returns the number of intervals, which tools show as the clock's size.
    [[nodiscard]] std::size_t size() const;
    [[nodiscard]] bool empty() const { return entries_.empty(); }
    [[nodiscard]] const std::vector<Entry>& entries() const { return entries_; }
    /// Returns the number of different actors.
    [[nodiscard]] std::size_t actors() const;
    /// Reserves memory for this number of entries.
    void reserve(std::size_t entries) { entries_.reserve(entries); }

    bool operator==(const Clock&) const = default;

  private:
    std::vector<Entry> entries_;
};

}  // namespace dynamo
