// Messages about a node's background maintenance: the state of repair, its rate limit, and the
// verification of stored data (man/dynamo-wire.7). Part of client_messages.h, whose rules apply
// here too.
//
// Threads: value type
#pragma once

#include <string_view>
#include <vector>

#include "libdynamo/wire/codec.h"
#include "libdynamo/wire/traits.h"

namespace dynamo::wire {

/// Returns the state of anti-entropy, hinted handoff and repair on this one node, and their rate
/// limit.
struct RepairRequest {
    bool pairs = false;           ///< include every (partition, other owner) pair, a page at a time
    std::uint16_t partition = 0;  ///< where the page of pairs starts
    static constexpr Traits traits{.for_any_node = true, .names_no_keys = true};
    static constexpr std::string_view op = "repair";
    static constexpr auto fields(auto&& use) {
        return use(field("pairs", &RepairRequest::pairs),
                   field("partition", &RepairRequest::partition));
    }
};
/// This node's comparisons of one partition with one of its other owners.
struct PairStatus {
    std::uint16_t partition = 0;
    Bytes node_id;
    bool compared = false;  ///< since this process started
    /// Time since the last complete comparison, or since the first was due.
    std::uint64_t age_ms = 0;
    std::uint64_t differences = 0;  ///< found by the last comparison
    static constexpr auto fields(auto&& use) {
        return use(field("partition", &PairStatus::partition), bin("node_id", &PairStatus::node_id),
                   field("compared", &PairStatus::compared), field("age_ms", &PairStatus::age_ms),
                   field("differences", &PairStatus::differences));
    }
};
struct HintCount {
    Bytes node_id;  ///< the owner that the hints are for; it may have left the ring
    std::uint64_t hints = 0;
    static constexpr auto fields(auto&& use) {
        return use(bin("node_id", &HintCount::node_id), field("hints", &HintCount::hints));
    }
};
/// The rate limit of background work (paper section 6.5).
struct Pace {
    std::uint64_t rate = 0;       ///< bytes of records per second, for all kinds of work together
    bool fixed = false;           ///< set by an operator; otherwise the latency of requests decides
    bool idle = false;            ///< there are too few requests to be delayed by it
    std::uint64_t p99_us = 0;     ///< latency of the requests of the last seconds
    std::uint64_t target_us = 0;  ///< p99 above which background work slows down; 0: not known yet
    static constexpr auto fields(auto&& use) {
        return use(field("rate", &Pace::rate), field("fixed", &Pace::fixed),
                   field("idle", &Pace::idle), field("p99_us", &Pace::p99_us),
                   field("target_us", &Pace::target_us));
    }
};
struct RepairReply {
    std::uint64_t pass_bound_ms = 0;  ///< longest time between two comparisons of a pair
    std::uint64_t pairs_owed = 0;     ///< number of (partition, other owner) pairs
    std::uint64_t never = 0;          ///< pairs not compared since this process started
    std::uint64_t late = 0;           ///< pairs whose last comparison is older than pass_bound_ms
    std::uint64_t oldest_ms = 0;      ///< the largest PairStatus::age_ms
    std::uint64_t passes = 0;         ///< comparisons since this process started
    std::uint64_t taken = 0;          ///< since the start: states received, which this node lacked
    std::uint64_t given = 0;          ///< since the start: states sent, which others lacked
    std::uint64_t damaged = 0;        ///< since the start: reads of a damaged record
    std::uint64_t mended = 0;         ///< since the start: damaged records that were repaired
    std::uint64_t hints_delivered = 0;
    std::uint64_t mending = 0;     ///< records that are being repaired now
    std::uint64_t rebuilding = 0;  ///< partitions that are being rebuilt now
    std::vector<HintCount> hints;
    Pace pace;
    std::vector<PairStatus> pairs;        ///< by partition
    std::uint32_t next = 0;               ///< the partition where the next page starts; 0: none
    std::uint64_t lost = 0;               ///< partitions with a loss that no operator has accepted
    std::int64_t scrub_age_ms = -1;       ///< since all files were last read; -1: they never were
    std::uint64_t scrub_interval_ms = 0;  ///< 0: the node does not scrub by itself
    static constexpr auto fields(auto&& use) {
        return use(
            field("pass_bound_ms", &RepairReply::pass_bound_ms),
            field("pairs_owed", &RepairReply::pairs_owed), field("never", &RepairReply::never),
            field("late", &RepairReply::late), field("oldest_ms", &RepairReply::oldest_ms),
            field("passes", &RepairReply::passes), field("taken", &RepairReply::taken),
            field("given", &RepairReply::given), field("damaged", &RepairReply::damaged),
            field("mended", &RepairReply::mended),
            field("hints_delivered", &RepairReply::hints_delivered),
            field("mending", &RepairReply::mending), field("rebuilding", &RepairReply::rebuilding),
            field("hints", &RepairReply::hints), field("pace", &RepairReply::pace),
            field("pairs", &RepairReply::pairs), field("next", &RepairReply::next),
            field("lost", &RepairReply::lost), field("scrub_age_ms", &RepairReply::scrub_age_ms),
            field("scrub_interval_ms", &RepairReply::scrub_interval_ms));
    }
};

/// Sets the rate limit of this one node's background work, until its process ends.
struct ThrottleRequest {
    std::uint64_t rate = 0;  ///< bytes of records per second; 0: the latency of requests decides
    static constexpr Traits traits{.for_any_node = true, .by_admins = true};
    static constexpr std::string_view op = "throttle";
    static constexpr auto fields(auto&& use) { return use(field("rate", &ThrottleRequest::rate)); }
};
struct ThrottleReply {
    Pace pace;
    static constexpr auto fields(auto&& use) { return use(field("pace", &ThrottleReply::pace)); }
};

/// Sets the rate limit of this one node's moves. It is stored.
struct LimitMovesRequest {
    std::uint64_t rate = 0;  ///< bytes of states per second; 0: none
    bool for_all = false;    ///< all nodes get it; it is stored a second time, for nodes that join
    static constexpr Traits traits{.for_any_node = true, .by_admins = true};
    static constexpr std::string_view op = "limit_moves";
    static constexpr auto fields(auto&& use) {
        return use(field("rate", &LimitMovesRequest::rate),
                   field("for_all", &LimitMovesRequest::for_all));
    }
};
struct LimitMovesReply {
    std::uint64_t rate = 0;
    static constexpr auto fields(auto&& use) { return use(field("rate", &LimitMovesReply::rate)); }
};

/// Looks for owners of hints at once, even for those that refused hints a moment ago.
struct FlushRequest {
    static constexpr Traits traits{.by_admins = true};
    static constexpr std::string_view op = "flush";
    static constexpr auto fields(auto&& use) { return use(); }
};
struct FlushReply {
    std::uint64_t hints = 0;  ///< number of hints stored here
    static constexpr auto fields(auto&& use) { return use(field("hints", &FlushReply::hints)); }
};

enum class DrainStep : std::uint8_t { tell, begin, end };
template <>
struct LastOf<DrainStep> {
    static constexpr DrainStep value = DrainStep::end;
};

/// Makes other nodes take over what they can of this node's work for clients, before it is stopped.
struct DrainRequest {
    DrainStep step = DrainStep::tell;
    static constexpr Traits traits{.by_admins = true};
    static constexpr std::string_view op = "drain";
    static constexpr auto fields(auto&& use) { return use(field("step", &DrainRequest::step)); }
};
struct DrainReply {
    bool drained = false;        ///< after the step
    std::uint64_t requests = 0;  ///< client requests in progress
    std::uint64_t idle_ms = 0;   ///< since the last client request; 0: some are in progress
    std::uint64_t hints = 0;     ///< number of hints stored here
    static constexpr auto fields(auto&& use) {
        return use(field("drained", &DrainReply::drained), field("requests", &DrainReply::requests),
                   field("idle_ms", &DrainReply::idle_ms), field("hints", &DrainReply::hints));
    }
};

/// Reads and verifies a slice of the data stored on this one node: of a partition that it owns, or
/// of the hints for one owner. Damaged records of a partition are repaired from the other owners.
struct ScrubRequest {
    std::uint16_t partition = 0;
    Bytes hint_for;      ///< the owner whose hints are read; empty: the partition is read
    Bytes first;         ///< the row to start at; empty: the first
    bool files = false;  ///< read the pages of all files from the disk instead; `first` is a cursor
    static constexpr Traits traits{.by_admins = true};
    static constexpr std::string_view op = "scrub";
    static constexpr auto fields(auto&& use) {
        return use(field("partition", &ScrubRequest::partition),
                   bin("hint_for", &ScrubRequest::hint_for), bin("first", &ScrubRequest::first),
                   field("files", &ScrubRequest::files));
    }
};
struct ScrubReply {
    std::uint64_t records = 0;
    std::uint64_t octets = 0;    ///< their size as stored
    std::uint64_t damaged = 0;   ///< number of damaged records
    std::int64_t oldest_ms = 0;  ///< wall time of the oldest version among undamaged hints; 0: none
    Bytes next;                  ///< start of the next slice; empty: this is the last
    std::uint64_t rest_ms = 0;   ///< the node asks for a pause of this length
    static constexpr Traits traits{.shows_records = true};
    static constexpr auto fields(auto&& use) {
        return use(field("records", &ScrubReply::records), field("octets", &ScrubReply::octets),
                   field("damaged", &ScrubReply::damaged),
                   field("oldest_ms", &ScrubReply::oldest_ms), bin("next", &ScrubReply::next),
                   field("rest_ms", &ScrubReply::rest_ms));
    }
};

/// Builds a partition's tree from the records and compares it with the stored one.
struct CheckRequest {
    std::uint16_t partition = 0;
    static constexpr Traits traits{.by_admins = true};
    static constexpr std::string_view op = "check";
    static constexpr auto fields(auto&& use) {
        return use(field("partition", &CheckRequest::partition));
    }
};
struct CheckReply {
    bool done = false;   ///< otherwise the check is running: ask again
    bool right = false;  ///< if done: the trees were equal; otherwise the new one replaced the old
    std::uint64_t records = 0;  ///< if done: number of records in the partition
    static constexpr auto fields(auto&& use) {
        return use(field("done", &CheckReply::done), field("right", &CheckReply::right),
                   field("records", &CheckReply::records));
    }
};

/// Returns which tombstones this one node keeps, and what it waits for before they can be removed:
/// a page of the records, and with the first page the reasons (man/dynamo-wire.7, gc).
struct GcRequest {
    bool now = false;          ///< take the next step at once, not when it is due
    std::uint64_t number = 0;  ///< the fence number for GcReply::due; 0: the current one
    Bytes first;               ///< `next` of the previous page; empty: the first page
    static constexpr Traits traits{.by_admins = true};
    static constexpr std::string_view op = "gc";
    static constexpr auto fields(auto&& use) {
        return use(field("now", &GcRequest::now), field("number", &GcRequest::number),
                   bin("first", &GcRequest::first));
    }
};
struct GcWait {
    std::string reason;        ///< "silent", "hints" and so on; more may be added
    Bytes node_id;             ///< the member that causes it; empty: the node that answers
    std::uint64_t number = 0;  ///< a count, a time or a fence number, depending on the reason
    static constexpr auto fields(auto&& use) {
        return use(str("reason", &GcWait::reason), bin("node_id", &GcWait::node_id),
                   field("number", &GcWait::number));
    }
};
struct GcReply {
    std::uint64_t fence = 0;    ///< the node's fence number
    std::uint64_t records = 0;  ///< records in the page that can be reduced
    std::uint64_t due = 0;      ///< records in the page that are old enough at the requested number
    /// Fence number at which all in the page are old enough; 0: there are none.
    std::uint64_t needed = 0;
    std::uint64_t reduced = 0;  ///< records reduced since this process started
    std::uint64_t next_ms = 0;  ///< time until the next step
    std::vector<GcWait> waits;  ///< with the first page
    Bytes next;                 ///< start of the next page; empty: this is the last
    static constexpr auto fields(auto&& use) {
        return use(field("fence", &GcReply::fence), field("records", &GcReply::records),
                   field("due", &GcReply::due), field("needed", &GcReply::needed),
                   field("reduced", &GcReply::reduced), field("next_ms", &GcReply::next_ms),
                   field("waits", &GcReply::waits), bin("next", &GcReply::next));
    }
};

}  // namespace dynamo::wire
