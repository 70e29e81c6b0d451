// The messages between clients and daemons: one struct per message, with one list of its fields
// (man/dynamo-wire.7).
//
// Requests and replies are sent as maps made from `fields`. New fields are only added at the end,
// with a default that has the meaning of a missing field. tests/golden/wire has the bytes of an
// example of each.
//
// Threads: value type
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "dynamo/types.h"
#include "libdynamo/wire/cluster_messages.h"
#include "libdynamo/wire/codec.h"
#include "libdynamo/wire/job_messages.h"
#include "libdynamo/wire/loss_messages.h"
#include "libdynamo/wire/one_of.h"
#include "libdynamo/wire/traits.h"
#include "libdynamo/wire/upkeep_messages.h"
#include "libdynamo/wire/watch_messages.h"

namespace dynamo::wire {

template <>
struct LastOf<PutMode> {
    static constexpr PutMode value = PutMode::blind;
};

/// Asks a daemon for its identity: the first request of a client. Operators also use it to find the
/// node id of an address.
struct HelloRequest {
    std::string client;  ///< the program's name, for logs
    static constexpr Traits traits{.for_any_node = true, .names_no_keys = true};
    static constexpr std::string_view op = "hello";
    static constexpr auto fields(auto&& use) { return use(str("client", &HelloRequest::client)); }
};
struct HelloReply {
    std::uint32_t proto_min = 1;
    std::uint32_t proto_max = 1;
    std::string server;
    std::vector<std::string> features;
    std::uint64_t max_key = 0;      ///< bytes
    std::uint64_t max_value = 0;    ///< bytes
    std::uint64_t max_context = 0;  ///< bytes
    std::string cluster;            ///< its name; empty when the daemon has not joined
    Bytes cluster_id;               ///< 16 bytes, or none
    std::string node;
    Bytes node_id;
    std::string zone;
    std::uint32_t weight = 0;
    std::string client_address;
    std::string peer_address;
    std::string state;            ///< "member", "waiting" (has not joined yet) or "removed"
    std::uint64_t ring = 0;       ///< current ring version; 0 when the daemon has not joined
    std::uint64_t steady_us = 0;  ///< its steady clock, for Attempt::deadline_us
    std::int64_t time_ms = 0;     ///< cluster time, for Attempt::began_ms
    static constexpr Traits traits{.leaves_early = true};
    static constexpr auto fields(auto&& use) {
        return use(field("proto_min", &HelloReply::proto_min),
                   field("proto_max", &HelloReply::proto_max), str("server", &HelloReply::server),
                   str("features", &HelloReply::features), field("max_key", &HelloReply::max_key),
                   field("max_value", &HelloReply::max_value),
                   field("max_context", &HelloReply::max_context),
                   str("cluster", &HelloReply::cluster), bin("cluster_id", &HelloReply::cluster_id),
                   str("node", &HelloReply::node), bin("node_id", &HelloReply::node_id),
                   str("zone", &HelloReply::zone), field("weight", &HelloReply::weight),
                   str("client_address", &HelloReply::client_address),
                   str("peer_address", &HelloReply::peer_address), str("state", &HelloReply::state),
                   field("ring", &HelloReply::ring), field("steady_us", &HelloReply::steady_us),
                   field("time_ms", &HelloReply::time_ms));
    }
};

/// One step of a traced request, up to the answer.
struct TraceStep {
    std::uint64_t at_us = 0;  ///< since the coordinator received the request
    Bytes node;        ///< the node that the step is about; the first step names the coordinator
    std::string what;  ///< "coordinates", "read asked", "read answered", ...: dynamo-wire(7)
    static constexpr auto fields(auto&& use) {
        return use(field("at_us", &TraceStep::at_us), bin("node", &TraceStep::node),
                   str("what", &TraceStep::what));
    }
};

struct GetRequest {
    Bytes key;
    std::uint32_t r = 0;  ///< 0: the cluster's R
    bool trace = false;   ///< return which nodes were asked, and when each answered
    /// The client asks R owners of this ring version itself: answer with the own copy, if it
    /// counts.
    std::uint64_t ring = 0;
    bool brief = false;  ///< with `ring`: only `digest` and `fence` are wanted
    static constexpr std::string_view op = "get";
    static constexpr auto fields(auto&& use) {
        return use(bin("key", &GetRequest::key), field("r", &GetRequest::r),
                   field("trace", &GetRequest::trace), field("ring", &GetRequest::ring),
                   field("brief", &GetRequest::brief));
    }
};
/// One version, as clients receive it.
struct VersionReply {
    Bytes value;
    bool tombstone = false;
    std::int64_t wall_ms = 0;
    Bytes node;                 ///< of its dot: the coordinator of the write
    std::string birth;          ///< of its dot, decimal: a 64-bit number
    std::uint64_t counter = 0;  ///< of its dot
    std::int64_t ends_ms = 0;   ///< when it ends, or has ended; 0: never
    static constexpr auto fields(auto&& use) {
        return use(bin("value", &VersionReply::value), field("tombstone", &VersionReply::tombstone),
                   field("wall_ms", &VersionReply::wall_ms), bin("node", &VersionReply::node),
                   str("birth", &VersionReply::birth), field("counter", &VersionReply::counter),
                   field("ends_ms", &VersionReply::ends_ms));
    }
};
struct GetReply {
    std::vector<VersionReply> versions;  ///< all siblings, tombstones too; empty when never written
    Bytes context;                       ///< covers all of them; also returned for an absent key
    std::uint64_t clock_entries = 0;
    std::vector<TraceStep> trace;
    bool is_counter = false;  ///< its one value is a total
    /// If this is one owner's copy and not the answer of R: 1 + its fence number. Otherwise 0.
    std::uint64_t fence = 0;
    Bytes digest;  ///< with `fence`: equal for equal copies; empty: the copy does not count
    static constexpr Traits traits{.shows_records = true};
    static constexpr auto fields(auto&& use) {
        return use(field("versions", &GetReply::versions), bin("context", &GetReply::context),
                   field("clock_entries", &GetReply::clock_entries),
                   field("trace", &GetReply::trace), field("is_counter", &GetReply::is_counter),
                   field("fence", &GetReply::fence), bin("digest", &GetReply::digest));
    }
};

struct PutRequest {
    Bytes key;
    Bytes value;
    PutMode mode = PutMode::observe;
    Bytes context;        ///< a token, with PutMode::context
    std::uint32_t w = 0;  ///< 0: the cluster's W
    /// Number of clocks to read with PutMode::observe; 0: the cluster's R.
    std::uint32_t observe_r = 0;
    /// Observe: replace several differing siblings instead of answering `conflict`.
    bool overwrite = false;
    bool if_absent = false;  ///< observe: `exists` when there is a value; best effort
    bool trace = false;
    static constexpr Traits traits{.changes = Traits::Changes::records, .repeatable = false};
    static constexpr std::string_view op = "put";
    static constexpr auto fields(auto&& use) {
        return use(bin("key", &PutRequest::key), bin("value", &PutRequest::value),
                   field("mode", &PutRequest::mode), bin("context", &PutRequest::context),
                   field("w", &PutRequest::w), field("observe_r", &PutRequest::observe_r),
                   field("overwrite", &PutRequest::overwrite),
                   field("if_absent", &PutRequest::if_absent), field("trace", &PutRequest::trace));
    }
};
struct PutReply {
    Bytes context;  ///< covers what the put's context covered, and the new version; nothing else
    bool existed = false;  ///< the coordinator saw a live value before the write
    std::vector<TraceStep> trace;
    static constexpr auto fields(auto&& use) {
        return use(bin("context", &PutReply::context), field("existed", &PutReply::existed),
                   field("trace", &PutReply::trace));
    }
};

/// A put whose value ends. Its own operation, because a daemon that does not know the field would
/// keep the value for ever.
struct TimedPutRequest : PutRequest {
    std::uint64_t ttl_ms =
        0;  ///< counted by the coordinator; at least 1, except with `keep_expiry`
    /// The expiry in cluster time. It replaces `ttl_ms`, which is then for older daemons.
    std::int64_t ends_ms = 0;
    bool keep_expiry = false;  ///< take the latest expiry of the values that it replaces, if any
    static constexpr std::string_view op = "put_ttl";
    static constexpr auto fields(auto&& use) {
        return PutRequest::fields([&](const auto&... of_put) {
            return use(of_put..., field("ttl_ms", &TimedPutRequest::ttl_ms),
                       field("ends_ms", &TimedPutRequest::ends_ms),
                       field("keep_expiry", &TimedPutRequest::keep_expiry));
        });
    }
};
struct TimedPutReply : PutReply {};

/// Adds to a counter. The coordinator waits for no read, because each node adds to its own
/// subtotal.
struct AddRequest {
    Bytes key;
    std::int64_t by = 1;
    std::uint32_t w = 0;  ///< 0: the cluster's W
    /// Unless the counter has an end already: it ends after this time; 0: never.
    std::uint64_t ttl_ms = 0;
    bool trace = false;
    std::int64_t ends_ms = 0;  ///< as in TimedPutRequest
    bool strict = false;       ///< only to a strongly consistent key, and not to "007" or "-0"
    static constexpr Traits traits{.changes = Traits::Changes::records, .repeatable = false};
    static constexpr std::string_view op = "add";
    static constexpr auto fields(auto&& use) {
        return use(bin("key", &AddRequest::key), field("by", &AddRequest::by),
                   field("w", &AddRequest::w), field("ttl_ms", &AddRequest::ttl_ms),
                   field("trace", &AddRequest::trace), field("ends_ms", &AddRequest::ends_ms),
                   field("strict", &AddRequest::strict));
    }
};
struct AddReply {
    std::int64_t total = 0;  ///< as far as the coordinator knows
    std::vector<TraceStep> trace;
    static constexpr Traits traits{.shows_records = true};
    static constexpr auto fields(auto&& use) {
        return use(field("total", &AddReply::total), field("trace", &AddReply::trace));
    }
};

/// Replaces all that a key has by a counter with the total `by`.
struct SetCounterRequest : AddRequest {
    static constexpr std::string_view op = "set_counter";
};
struct SetCounterReply : AddReply {};

/// Gives the values of a key another expiry. They keep their dots, so whatever replaces them still
/// does.
struct TouchRequest {
    Bytes key;
    std::uint64_t ttl_ms = 0;  ///< 0: none, or that of the prefix
    std::uint32_t w = 0;
    bool trace = false;
    std::int64_t ends_ms = 0;  ///< as in TimedPutRequest
    static constexpr Traits traits{.changes = Traits::Changes::records, .repeatable = false};
    static constexpr std::string_view op = "touch";
    static constexpr auto fields(auto&& use) {
        return use(bin("key", &TouchRequest::key), field("ttl_ms", &TouchRequest::ttl_ms),
                   field("w", &TouchRequest::w), field("trace", &TouchRequest::trace),
                   field("ends_ms", &TouchRequest::ends_ms));
    }
};
struct TouchReply : PutReply {};

/// A delete is a put of a tombstone. With PutMode::observe it replaces all siblings that it saw; if
/// it saw no live value, it writes nothing and answers `existed` false.
struct DelRequest {
    Bytes key;
    PutMode mode = PutMode::observe;
    Bytes context;
    std::uint32_t w = 0;
    std::uint32_t observe_r = 0;
    bool trace = false;
    static constexpr Traits traits{.changes = Traits::Changes::records, .repeatable = false};
    static constexpr std::string_view op = "del";
    static constexpr auto fields(auto&& use) {
        return use(bin("key", &DelRequest::key), field("mode", &DelRequest::mode),
                   bin("context", &DelRequest::context), field("w", &DelRequest::w),
                   field("observe_r", &DelRequest::observe_r), field("trace", &DelRequest::trace));
    }
};
struct DelReply {
    Bytes context;
    bool existed = false;
    std::vector<TraceStep> trace;
    static constexpr Traits traits{.shows_records = true};
    static constexpr auto fields(auto&& use) {
        return use(bin("context", &DelReply::context), field("existed", &DelReply::existed),
                   field("trace", &DelReply::trace));
    }
};

/// Returns all that R nodes know of a key, for a backup: like a get, but with the state itself.
struct StateRequest {
    Bytes key;
    std::uint32_t r = 0;  ///< 0: the cluster's R
    static constexpr std::string_view op = "state";
    static constexpr auto fields(auto&& use) {
        return use(bin("key", &StateRequest::key), field("r", &StateRequest::r));
    }
};
struct StateReply {
    Bytes state;              ///< encode(Object) of state_codec.h; empty when never written
    std::uint64_t fence = 0;  ///< 1 + the lowest fence number at which it was read
    static constexpr Traits traits{.shows_records = true};
    static constexpr auto fields(auto&& use) {
        return use(bin("state", &StateReply::state), field("fence", &StateReply::fence));
    }
};

/// Merges a state into a key, by the rules of a put except that no dot is assigned: the state's
/// versions have theirs already. Repeating it, at once or later, changes nothing more.
struct MergeRequest {
    Bytes key;
    Bytes state;          ///< encode(Object), with at least one version
    std::uint32_t w = 0;  ///< 0: the cluster's W
    /// From the StateReply: the merge is refused when tombstones that are newer than the state may
    /// have been removed since. 0: the state is always stored.
    std::uint64_t fence = 0;
    static constexpr Traits traits{.changes = Traits::Changes::records, .by_admins = true};
    static constexpr std::string_view op = "merge";
    static constexpr auto fields(auto&& use) {
        return use(bin("key", &MergeRequest::key), bin("state", &MergeRequest::state),
                   field("w", &MergeRequest::w), field("fence", &MergeRequest::fence));
    }
};
struct MergeReply {
    bool changed = false;  ///< the coordinator's copy lacked a part of the state
    static constexpr auto fields(auto&& use) { return use(field("changed", &MergeReply::changed)); }
};

/// Merges a run of states into this one owner's copy of a partition that does not move. No other
/// node is asked, so the client sends it to every owner.
struct MergeRunRequest {
    std::uint64_t ring = 0;  ///< the version in which the client has found the owners
    std::uint16_t partition = 0;
    std::vector<Bytes> keys;    ///< quickest in the order of their rows
    std::vector<Bytes> states;  ///< one for each key, as in MergeRequest
    /// Places of the states that another owner lacked, ascending. Watches hear of these even if a
    /// repair has brought them here first.
    std::vector<std::uint32_t> news = {};
    static constexpr std::size_t max_keys = 4096;
    static constexpr Traits traits{.changes = Traits::Changes::records, .by_admins = true};
    static constexpr std::string_view op = "merge_run";
    static constexpr auto fields(auto&& use) {
        return use(field("ring", &MergeRunRequest::ring),
                   field("partition", &MergeRunRequest::partition),
                   bin("keys", &MergeRunRequest::keys), bin("states", &MergeRunRequest::states),
                   field("news", &MergeRunRequest::news));
    }
};
/// Both lists have places in the run, ascending.
struct MergeRunReply {
    std::vector<std::uint32_t> unchanged;  ///< the copy had all of these states
    std::vector<std::uint32_t> skipped;    ///< not merged; a MergeRequest does it, or says why not
    static constexpr auto fields(auto&& use) {
        return use(field("unchanged", &MergeRunReply::unchanged),
                   field("skipped", &MergeRunReply::skipped));
    }
};

/// Returns what this one node holds of a key: its own copy, and hints. No other node is asked.
struct PeekRequest {
    Bytes key;
    static constexpr std::string_view op = "peek";
    static constexpr auto fields(auto&& use) { return use(bin("key", &PeekRequest::key)); }
};
struct PeekCopy {
    Bytes hint_for;        ///< the owner that the hint is for; empty: the node's own copy
    bool damaged = false;  ///< stored, but unreadable
    std::vector<VersionReply> versions;
    std::uint64_t clock_entries = 0;
    Bytes digest;  ///< 16 bytes; equal if and only if the states are equal
    Bytes seen;    ///< a context that covers every write that the copy has seen
    static constexpr auto fields(auto&& use) {
        return use(bin("hint_for", &PeekCopy::hint_for), field("damaged", &PeekCopy::damaged),
                   field("versions", &PeekCopy::versions),
                   field("clock_entries", &PeekCopy::clock_entries),
                   bin("digest", &PeekCopy::digest), bin("seen", &PeekCopy::seen));
    }
};
struct PeekReply {
    bool owner = false;       ///< the node is in the key's preference list
    bool rebuilding = false;  ///< its copy of the partition is not complete
    std::vector<PeekCopy> copies;
    static constexpr Traits traits{.shows_records = true};
    static constexpr auto fields(auto&& use) {
        return use(field("owner", &PeekReply::owner), field("rebuilding", &PeekReply::rebuilding),
                   field("copies", &PeekReply::copies));
    }
};

/// Returns a page of the keys that this one node holds of a partition it owns, in order of
/// position.
struct KeysRequest {
    std::uint16_t partition = 0;
    Bytes first;              ///< the row to start at; empty: the partition's first
    Bytes prefix;             ///< only keys with this prefix
    std::uint32_t limit = 0;  ///< largest number of rows; 0: the daemon's maximum
    /// Only rows under this node of the partition's tree (TreeRequest); 0, 0: the root, so all.
    std::uint8_t level = 0;
    std::uint32_t node = 0;
    bool allow_lost = false;  ///< list what is left of a lost partition instead of failing
    Bytes states_from;        ///< the node with this id adds the states to its rows
    /// Not sent: for a limited client the daemon sets the prefixes within `prefix` that it may see,
    /// sorted, and none within another. Empty: all of `prefix`.
    std::vector<Bytes> visible = {};
    bool consistent_states = false;  ///< states of consistent keys too; they may be outdated
    static constexpr std::string_view op = "keys";
    static constexpr auto fields(auto&& use) {
        return use(field("partition", &KeysRequest::partition), bin("first", &KeysRequest::first),
                   bin("prefix", &KeysRequest::prefix), field("limit", &KeysRequest::limit),
                   field("level", &KeysRequest::level), field("node", &KeysRequest::node),
                   field("allow_lost", &KeysRequest::allow_lost),
                   bin("states_from", &KeysRequest::states_from),
                   field("consistent_states", &KeysRequest::consistent_states));
    }
};
struct KeyRow {
    Bytes row;                 ///< 8 bytes of position, then the key
    Bytes digest;              ///< 16 bytes, as in PeekCopy; empty: the record is damaged
    std::uint32_t values = 0;  ///< number of differing live values; 0: deleted
    bool tombstone = false;    ///< one of its versions is a delete
    std::uint64_t bytes = 0;   ///< of its values
    Bytes state;               ///< as in StateReply, if it was asked for
    static constexpr auto fields(auto&& use) {
        return use(bin("row", &KeyRow::row), bin("digest", &KeyRow::digest),
                   field("values", &KeyRow::values), field("tombstone", &KeyRow::tombstone),
                   field("bytes", &KeyRow::bytes), bin("state", &KeyRow::state));
    }
};
struct KeysReply {
    std::vector<KeyRow> rows;  ///< sorted by row
    Bytes next;                ///< start of the next page; empty: this is the last
    bool lost = false;         ///< keys of the partition may be missing
    static constexpr Traits traits{.shows_records = true};
    static constexpr auto fields(auto&& use) {
        return use(field("rows", &KeysReply::rows), bin("next", &KeysReply::next),
                   field("lost", &KeysReply::lost));
    }
};

/// Returns all keys that this one node holds under a node of a partition's tree, in the order of
/// KeysRequest. The other owners need not list them, if their trees have the same hash.
struct KeyRunRequest {
    std::uint16_t partition = 0;
    std::uint8_t level = 0;
    std::uint32_t node = 0;
    static constexpr std::string_view op = "key_run";
    static constexpr auto fields(auto&& use) {
        return use(field("partition", &KeyRunRequest::partition),
                   field("level", &KeyRunRequest::level), field("node", &KeyRunRequest::node));
    }
};
/// The first three lists have an element for each key, as in KeyRow.
struct KeyRunReply {
    std::vector<Bytes> keys;
    std::vector<std::uint32_t> values;
    std::vector<std::uint64_t> bytes;
    std::vector<std::uint32_t> tombstones;  ///< places in `keys`
    /// Of their records, as in TreeNodesReply. All is empty if they are too many or one is damaged.
    Bytes sum;
    static constexpr Traits traits{.shows_records = true};
    static constexpr auto fields(auto&& use) {
        return use(bin("keys", &KeyRunReply::keys), field("values", &KeyRunReply::values),
                   field("bytes", &KeyRunReply::bytes),
                   field("tombstones", &KeyRunReply::tombstones), bin("sum", &KeyRunReply::sum));
    }
};

/// Returns a page of the keys with a prefix that this one node holds, of all its partitions, from
/// its index of keys.
struct RangeRequest {
    Bytes prefix;
    bool sorted = false;              ///< in the order of keys; otherwise in that of rows
    Bytes first;                      ///< the key or the row to start at
    Bytes last;                       ///< only keys before this one; empty: no bound
    std::uint32_t limit = 0;          ///< as in KeysRequest
    std::vector<Bytes> visible = {};  ///< as in KeysRequest
    static constexpr std::string_view op = "range";
    static constexpr auto fields(auto&& use) {
        return use(bin("prefix", &RangeRequest::prefix), field("sorted", &RangeRequest::sorted),
                   bin("first", &RangeRequest::first), bin("last", &RangeRequest::last),
                   field("limit", &RangeRequest::limit));
    }
};
/// `next` is a key if the request was sorted.
struct RangeReply : KeysReply {
    /// Partitions whose copies here are complete. The rows are of these. None without an index, or
    /// if too many keys have the prefix to be put in the order of rows.
    std::vector<std::uint16_t> partitions;
    bool building = false;  ///< the index is being built: ask again

    static constexpr auto fields(auto&& use) {
        return KeysReply::fields([&](const auto&... of_keys) {
            return use(of_keys..., field("partitions", &RangeReply::partitions),
                       field("building", &RangeReply::building));
        });
    }
};

/// The same range, always sorted, from its last key down. `next` is the highest key that is left.
struct ReverseRangeRequest : RangeRequest {
    static constexpr std::string_view op = "reverse_range";
};
struct ReverseRangeReply : RangeReply {};

/// Returns hashes from this one node's Merkle tree of a partition that it owns (paper section 4.7).
/// Equal hashes mean equal records under that node of the tree, on any two members of a cluster.
struct TreeRequest {
    std::uint16_t partition = 0;
    std::uint8_t level = 0;            ///< of `nodes`; 0 is the root
    std::vector<std::uint32_t> nodes;  ///< their places in the level
    std::uint8_t down = 0;    ///< the reply has the nodes so many levels below them; at most 4
    bool anew = false;        ///< rebuild the tree from the records first
    bool consistent = false;  ///< asks for `consistent_sum`; needs exactly one node
    static constexpr std::string_view op = "tree";
    static constexpr auto fields(auto&& use) {
        return use(field("partition", &TreeRequest::partition), field("level", &TreeRequest::level),
                   field("nodes", &TreeRequest::nodes), field("down", &TreeRequest::down),
                   field("anew", &TreeRequest::anew),
                   field("consistent", &TreeRequest::consistent));
    }
};
struct TreeNodesReply {
    bool complete = false;   ///< the tree is ready; otherwise it is being built: ask again
    std::uint8_t depth = 0;  ///< the level of the leaves
    std::uint8_t level = 0;  ///< of the sums: less than requested where the tree ends
    Bytes sums;              ///< 16 bytes per node, in the order of the request's nodes
    bool settled = false;    ///< the partition does not move, and is not lost
    /// The sum of the requested node, if no register under it is ahead of its record; else empty.
    Bytes consistent_sum = {};
    static constexpr Traits traits{.shows_records = true};
    static constexpr auto fields(auto&& use) {
        return use(field("complete", &TreeNodesReply::complete),
                   field("depth", &TreeNodesReply::depth), field("level", &TreeNodesReply::level),
                   bin("sums", &TreeNodesReply::sums), field("settled", &TreeNodesReply::settled),
                   bin("consistent_sum", &TreeNodesReply::consistent_sum));
    }
};

/// Returns the roots of several trees at once: most are equal, and need no further comparison.
struct RootsRequest {
    std::vector<std::uint16_t> partitions;  ///< at most 4096
    static constexpr std::string_view op = "roots";
    static constexpr auto fields(auto&& use) {
        return use(field("partitions", &RootsRequest::partitions));
    }
};
struct RootsReply {
    Bytes sums;  ///< 16 bytes for each that is not unknown, in the order of the request
    /// Partitions without a sum: not owned here, being rebuilt, or the tree is being built.
    std::vector<std::uint16_t> unknown;
    // One of each for each sum.
    std::vector<std::uint64_t> records = {};  ///< deleted keys included
    std::vector<std::uint64_t> bytes = {};    ///< of keys, values and versions
    static constexpr Traits traits{.shows_records = true};
    static constexpr auto fields(auto&& use) {
        return use(bin("sums", &RootsReply::sums), field("unknown", &RootsReply::unknown),
                   field("records", &RootsReply::records), field("bytes", &RootsReply::bytes));
    }
};

/// Returns keys with a prefix that this node stores, whatever for: as an owner, to hand them over,
/// or as hints.
struct StoredKeysRequest {
    Bytes prefix;
    bool hints = false;  ///< those of hints, instead of the others
    Bytes place;         ///< `next` of the last reply
    static constexpr std::string_view op = "stored_keys";
    static constexpr auto fields(auto&& use) {
        return use(bin("prefix", &StoredKeysRequest::prefix),
                   field("hints", &StoredKeysRequest::hints),
                   bin("place", &StoredKeysRequest::place));
    }
};
struct StoredKeysReply {
    std::vector<Bytes> keys;  ///< without deleted ones; a damaged record counts as a key
    Bytes next;               ///< where the next page begins; empty: this is the last
    static constexpr Traits traits{.shows_records = true};
    static constexpr auto fields(auto&& use) {
        return use(bin("keys", &StoredKeysReply::keys), bin("next", &StoredKeysReply::next));
    }
};

/// The body of every reply whose code is not 0.
struct ErrorReply {
    std::uint16_t code = 0;
    std::string name;
    std::string message;
    bool retryable = false;
    std::string applied;  ///< "no", "maybe" or applied_never
    std::string node;
    static constexpr auto fields(auto&& use) {
        return use(field("code", &ErrorReply::code), str("name", &ErrorReply::name),
                   str("message", &ErrorReply::message), field("retryable", &ErrorReply::retryable),
                   str("applied", &ErrorReply::applied), str("node", &ErrorReply::node));
    }
};

using ClientRequest =
    OneOf<HelloRequest, GetRequest, PutRequest, DelRequest, RingRequest, StatsRequest,
          StatusRequest, StageRequest, PlanRequest, CommitRequest, PeekRequest, KeysRequest,
          TreeRequest, RootsRequest, StateRequest, MergeRequest, RepairRequest, ThrottleRequest,
          FlushRequest, ScrubRequest, CheckRequest, GcRequest, JobRequest, JobsRequest,
          DrainRequest, KeyJobRequest, TimedPutRequest, AddRequest, WatchRequest, StoredKeysRequest,
          LostRequest, AcceptLossRequest, SetCounterRequest, RangeRequest, TouchRequest,
          ReverseRangeRequest, CreateRequest, CommitRuleRequest, LimitMovesRequest, MergeRunRequest,
          KeyRunRequest, CommitOutRequest>;
using ClientReply =
    OneOf<ErrorReply, HelloReply, GetReply, PutReply, DelReply, RingReply, StatsReply, StatusReply,
          StageReply, PlanReply, CommitReply, PeekReply, KeysReply, TreeNodesReply, RootsReply,
          StateReply, MergeReply, RepairReply, ThrottleReply, FlushReply, ScrubReply, CheckReply,
          GcReply, JobReply, JobsReply, DrainReply, KeyJobReply, TimedPutReply, AddReply,
          WatchReply, StoredKeysReply, LostReply, AcceptLossReply, SetCounterReply, RangeReply,
          TouchReply, ReverseRangeReply, CreateReply, CommitRuleReply, LimitMovesReply,
          MergeRunReply, KeyRunReply, CommitOutReply>;

}  // namespace dynamo::wire
