// Objects: the concurrent versions of one key, and how two states of it are merged.
//
//     clock     {a:[1..3], b:[1..1]}            every write that this state has seen
//     siblings  a3 = "milk"   b1 = "bread"      the writes among them that were not replaced
//
// A write that the clock covers and that is not a sibling was replaced, here or at another node,
// and stays so: this keeps deleted data from coming back.
//
// A version may have an end, which only touch() changes. From then on
// readers see a tombstone in its place. A little later each replica stores that tombstone, with the
// same dot. A merge of the two keeps the value, unless a touch has made the tombstone's time later.
//
// A counter is a key whose versions are subtotals (counter.h). Readers see the total as one value.
//
// A version names the call that has made it, and a state remembers the calls of replaced versions
// for a while (calls.h). States that differ only in that are equal.
//
// Shape:   siblings sorted by dot, unique, each covered by the clock
// Threads: value type
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "libdynamo/base/bytes.h"
#include "libdynamo/base/time.h"
#include "libdynamo/version/calls.h"
#include "libdynamo/version/clock.h"

namespace dynamo {

/// One version of a value. A tombstone is a version like any other, with an empty value.
struct Sibling {
    Dot dot;
    bool tombstone = false;
    WallMs wall_ms = 0;  ///< the coordinator's time; shown to people, and used by newest()
    Bytes value;
    /// From this time on it counts as deleted; 0: never.
    WallMs ends_ms = 0;
    bool subtotal = false;  ///< `value` is a decimal number, all that its actor has added
    CallId call = {};
    bool operator==(const Sibling& other) const {
        return dot == other.dot && tombstone == other.tombstone && wall_ms == other.wall_ms &&
               ends_ms == other.ends_ms && subtotal == other.subtotal && value == other.value;
    }
};

struct Object {
    Clock clock;
    std::vector<Sibling> siblings;
    RecentCalls replaced = {};  ///< the calls of replaced versions, and touches
    bool operator==(const Object& other) const {
        return clock == other.clock && siblings == other.siblings;
    }

    /// Returns whether nothing was ever written.
    [[nodiscard]] bool empty() const { return clock.empty(); }
    /// Returns the number of bytes in its siblings' values.
    [[nodiscard]] std::size_t value_bytes() const;
};

/// Merges `from` into `into` (commutative, associative, idempotent): a sibling stays if both have
/// it, or if the side that lacks it has not seen its dot; unless a resend of its call was seen.
/// Returns true when `into` changed.
bool merge(Object& into, const Object& from);

/// Returns the calls of all writes that the state has seen, as far as it remembers them.
[[nodiscard]] RecentCalls calls_of(const Object& object);
/// Returns whether the state is known to have seen a write with this id.
[[nodiscard]] bool has_seen_call(const Object& object, const CallId& call);
/// Remembers the calls of the siblings that `context` covers, before these are removed.
void remember_calls(Object& object, const Clock& context);

/// Gives a value another end. Of two copies of one dot a merge keeps the one with the later time,
/// then the value, then the later end. So a touch that shortens the life adds a millisecond to the
/// time.
void touch(Sibling& version, WallMs ends_ms);
/// Returns whether two copies of one dot differ in more than touches and expiry can explain.
[[nodiscard]] bool contradicts(const Sibling& one, const Sibling& other);

/// Returns the versions that a reader gets: live siblings whose values differ, in dot order.
/// Siblings with equal bytes count as one, so a write repeated after a timeout is no conflict.
[[nodiscard]] std::vector<const Sibling*> live_values(const Object& object);

/// Returns when the first of its versions ends that end later than `after`; 0: none does.
[[nodiscard]] WallMs first_end(const Object& object, WallMs after = 0);

/// Makes tombstones of the versions that have ended: what readers see at this time.
void end_versions(Object& object, WallMs now);

/// A subtotal stays within this, so that clients can read the total in any language.
inline constexpr std::int64_t max_subtotal = std::int64_t{1} << 46;
/// Returns the number of a subtotal.
[[nodiscard]] std::int64_t number_of(const Sibling& subtotal);
/// Replaces the live subtotals by the latest of them, with the total as its value.
void add_up(Object& object);

/// Returns the latest version by wall clock, tombstones included, then by dot: the same on every
/// node that has the same state. Null for an object that was never written.
[[nodiscard]] const Sibling* newest(const Object& object);

/// Adds a new version: joins `context` and the dot into the clock, removes exactly the siblings
/// that `context` covers, by their dot or a resend mark, and keeps all others. The dot is new: the
/// clock does not cover it.
void add_version(Object& object, const Clock& context, Sibling sibling);

/// Returns what remains of a state once nothing that it replaced can come back: its live siblings,
/// and the clock entries of their actors. The result is empty when there are no live siblings, or
/// when the last write wins and was a delete: older siblings must not show again. Only for states
/// where this is certain (daemon/node/gc/tombstone_collector.h).
[[nodiscard]] Object reduced(const Object& object, bool last_write_wins);

/// Returns whether reduced() would save something: there is a tombstone, or the clock has actors
/// that no live sibling needs; or whether a node has several subtotals to compact.
[[nodiscard]] bool reducible(const Object& object);

}  // namespace dynamo
