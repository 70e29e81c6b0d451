// The state of one node's background maintenance: anti-entropy, hinted handoff, repair, and their
// rate limit (dyn-repair(1)). The calls are in Admin.
//
// Threads: value type
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "dynamo/extension.h"

namespace dynamo {

/// The rate limit of background work.
struct BackgroundPace {
    std::uint64_t rate = 0;  ///< bytes of records per second
    bool fixed = false;  ///< set by an operator; otherwise it depends on the latency of requests
    bool idle = false;   ///< there are too few requests to be delayed by it
    std::uint64_t p99_us = 0;     ///< latency of the requests of the last seconds
    std::uint64_t target_us = 0;  ///< p99 above which background work slows down; 0: not known yet
    Extension extension = {};
};

/// A node's comparisons of one partition with one of its other owners.
struct PairAge {
    unsigned partition = 0;
    std::string node_id;    ///< id of the other owner, 32 hexadecimal digits
    bool compared = false;  ///< since the daemon started
    /// Time since the last complete comparison, or since the first one was due.
    std::uint64_t age_ms = 0;
    std::uint64_t differences = 0;  ///< found by the last comparison
    Extension extension = {};
};

struct HeldHints {
    std::string node_id;  ///< id of the owner that they are for, 32 hexadecimal digits
    std::uint64_t hints = 0;
    Extension extension = {};
};

struct UpkeepStatus {
    std::uint64_t pass_bound_ms = 0;  ///< longest time between two comparisons of a pair
    std::uint64_t pairs_owed = 0;     ///< number of (partition, other owner) pairs
    std::uint64_t never = 0;          ///< pairs not compared since the daemon started
    std::uint64_t late = 0;           ///< pairs whose last comparison is older than pass_bound_ms
    std::uint64_t oldest_ms = 0;      ///< largest age of a pair
    std::uint64_t passes = 0;         ///< comparisons since the daemon started
    std::uint64_t taken = 0;          ///< since the start: records received, which the node lacked
    std::uint64_t given = 0;          ///< since the start: records sent, which others lacked
    std::uint64_t damaged = 0;        ///< since the start: reads of a damaged record
    std::uint64_t mended = 0;         ///< since the start: damaged records that were repaired
    std::uint64_t hints_delivered = 0;
    std::uint64_t mending = 0;     ///< records that are being repaired now
    std::uint64_t rebuilding = 0;  ///< partitions that are being rebuilt now
    std::vector<HeldHints> hints;
    BackgroundPace pace;
    std::vector<PairAge> pairs;           ///< by partition, if requested
    std::uint64_t lost = 0;               ///< lost partitions of the cluster that the node knows of
    std::int64_t scrub_age_ms = -1;       ///< since the last complete scrub of its files; -1: none
    std::uint64_t scrub_interval_ms = 0;  ///< 0: the node does not scrub by itself
    Extension extension = {};
};

/// A partition of which too few owners have a whole copy, so that it may lack acknowledged writes.
struct PartitionLoss {
    unsigned partition = 0;
    std::int64_t since_ms = 0;  ///< when the loss was found, in milliseconds since 1970
    Extension extension = {};
};

/// The losses that one node knows of, and that no operator has accepted.
struct LossReport {
    std::vector<PartitionLoss> partitions;  ///< ascending
    /// Keys in these partitions of which the node has only the name. More keys may be lost.
    std::vector<std::string> keys;
    Extension extension = {};
};

/// Work left at a node that is about to be stopped (dyn-ring(1), drain).
struct DrainStatus {
    bool drained = false;        ///< other nodes take over what they can of its work
    std::uint64_t requests = 0;  ///< client requests in progress
    std::uint64_t idle_ms = 0;   ///< since the last client request; 0: some are in progress
    std::uint64_t hints = 0;     ///< number of hints that it stores
    Extension extension = {};
};

/// Where a scrub reads, and how far it has come.
struct ScrubPlace {
    unsigned partition = 0;
    /// An owner's id, 32 hexadecimal digits: reads the hints for it instead.
    std::string hints_for;
    std::string next;  ///< start of the next slice; empty: the first record
    /// Reads the pages of all files from the disk instead. ScrubSlice::damaged then counts files.
    bool files = false;
    Extension extension = {};
};
struct ScrubSlice {
    std::uint64_t records = 0;
    std::uint64_t octets = 0;
    std::uint64_t damaged = 0;
    std::int64_t oldest_ms = 0;  ///< wall time of the oldest version among hints; 0: none
    std::uint64_t rest_ms = 0;   ///< the node asks for a pause of this length
    bool ended = false;          ///< there are no more slices
    Extension extension = {};
};

/// A reason why a node keeps tombstones.
struct PurgeWait {
    /// A reason at the node itself: starting, out_of_date, rebuilding, hints, uncounted, strays,
    /// damaged; or at a member: silent, other_ring, starting, behind, refuses, differs
    /// (dynamo-wire(7), gc).
    std::string reason;
    std::string node_id;       ///< id of the member, 32 hexadecimal digits; empty: the node itself
    std::uint64_t number = 0;  ///< a count, a time or a fence number, depending on the reason
    Extension extension = {};
};

/// Which tombstones a node keeps, and how close they are to removal. The fence is a number that all
/// members raise together; a record can be removed some numbers after its last change.
struct PurgeStatus {
    std::uint64_t fence = 0;    ///< the node's fence number
    std::uint64_t records = 0;  ///< records with a tombstone, or with a longer clock than they need
    std::uint64_t due = 0;      ///< records that are old enough at the requested fence number
    /// Fence number at which all of them are old enough; 0: there are none.
    std::uint64_t needed = 0;
    std::uint64_t reduced = 0;  ///< records reduced since the daemon started
    std::uint64_t next_ms = 0;  ///< time until the next step
    std::vector<PurgeWait> waits;
    Extension extension = {};
};

struct TreeCheck {
    bool right = false;
    std::uint64_t records = 0;
    Extension extension = {};
};

}  // namespace dynamo
