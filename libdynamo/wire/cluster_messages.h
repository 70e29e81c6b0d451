// The messages between clients and daemons about the cluster: its ring, its nodes and their state
// (client_messages.h).
//
// Threads: value type
#pragma once

#include <string>
#include <vector>

#include "libdynamo/base/time.h"
#include "libdynamo/wire/codec.h"
#include "libdynamo/wire/traits.h"

namespace dynamo::wire {

/// Returns the ring, for clients that route requests themselves (paper section 6.4).
struct RingRequest {
    /// The client reads rules for prefixes. Otherwise the reply is a ring without them, with other
    /// digests, because older releases would refuse it.
    bool rules = false;
    /// Only a member answers. A node that was removed hears of changes late, or never.
    bool current = false;
    /// Like `rules`, for changes of N, R and W, and for forced removals.
    bool replication = false;
    bool tags = false;  ///< the client reads the tags of notes (state_codec.h)
    static constexpr Traits traits{.names_no_keys = true};
    static constexpr std::string_view op = "ring";
    static constexpr auto fields(auto&& use) {
        return use(field("rules", &RingRequest::rules), field("current", &RingRequest::current),
                   field("replication", &RingRequest::replication),
                   field("tags", &RingRequest::tags));
    }
};
struct RingReply {
    Bytes state;  ///< encode(RingState) of state_codec.h
    static constexpr Traits traits{.leaves_early = true};
    static constexpr auto fields(auto&& use) { return use(bin("state", &RingReply::state)); }
};

struct StatsRequest {
    /// Sample requests for keys for this long, and return the samples since the last such request.
    std::uint32_t sample_ms = 0;
    static constexpr Traits traits{.for_any_node = true, .names_no_keys = true};
    static constexpr std::string_view op = "stats";
    static constexpr auto fields(auto&& use) {
        return use(field("sample_ms", &StatsRequest::sample_ms));
    }
};
struct Stat {
    std::string name;  ///< dotted: "hints.held", "put.latency.p99" (microseconds)
    double value = 0;
    static constexpr auto fields(auto&& use) {
        return use(str("name", &Stat::name), field("value", &Stat::value));
    }
};
struct SampledRequest {
    Bytes key;
    bool writes = false;
    std::string client;  ///< its address
    static constexpr auto fields(auto&& use) {
        return use(bin("key", &SampledRequest::key), field("writes", &SampledRequest::writes),
                   str("client", &SampledRequest::client));
    }
};
struct StatsReply {
    std::vector<Stat> stats;  ///< sorted by name
    std::vector<SampledRequest> samples;
    std::uint64_t sampled = 0;     ///< the number of requests that the samples stand for
    std::uint64_t sampled_us = 0;  ///< the time in which they came
    static constexpr Traits traits{.leaves_early = true};
    static constexpr auto fields(auto&& use) {
        return use(field("stats", &StatsReply::stats), field("samples", &StatsReply::samples),
                   field("sampled", &StatsReply::sampled),
                   field("sampled_us", &StatsReply::sampled_us));
    }
};

/// Returns the status of one node and of its peers: a row of `dyn-ring status`.
struct StatusRequest {
    static constexpr Traits traits{.for_any_node = true, .names_no_keys = true};
    static constexpr std::string_view op = "status";
    static constexpr auto fields(auto&& use) { return use(); }
};
struct PeerStatus {
    Bytes node_id;
    bool suspected = false;
    std::int64_t silent_ms = 0;    ///< since its last message; -1: never heard
    std::uint64_t hints = 0;       ///< number of hints stored here for it
    std::string client_address;    ///< where it answers; empty: at the address in the ring
    bool refuses_key = false;      ///< the two do not accept each other's key pairs
    bool drained = false;          ///< by an operator, when it was last heard
    std::int64_t healthy_ms = -1;  ///< since it was last suspected; -1: it never was
    static constexpr auto fields(auto&& use) {
        return use(bin("node_id", &PeerStatus::node_id), field("suspected", &PeerStatus::suspected),
                   field("silent_ms", &PeerStatus::silent_ms), field("hints", &PeerStatus::hints),
                   str("client_address", &PeerStatus::client_address),
                   field("refuses_key", &PeerStatus::refuses_key),
                   field("drained", &PeerStatus::drained),
                   field("healthy_ms", &PeerStatus::healthy_ms));
    }
};
/// A problem with names, addresses or ids that an operator has to solve.
struct Warning {
    std::string what;
    std::string next;  ///< what to do about it, mostly a command
    static constexpr auto fields(auto&& use) {
        return use(str("what", &Warning::what), str("next", &Warning::next));
    }
};
struct StatusReply {
    Bytes node_id;
    std::uint64_t ring = 0;
    std::uint64_t stored_bytes = 0;
    std::uint64_t free_bytes = 0;
    std::uint64_t hints_held = 0;
    std::int64_t uptime_ms = 0;
    std::string durability;
    bool writes_refused = false;  ///< the disk has less free space than --min-free
    std::vector<PeerStatus> peers;
    bool drained = false;    ///< other nodes take over what they can of its work
    bool vote_open = false;  ///< a vote on the next ring is open: it may or may not be committed
    std::vector<Warning> warnings;
    std::uint64_t kept_free = 0;  ///< it refuses writes while its disk has fewer free bytes
    bool announcing = false;      ///< a member has yet to confirm a change that was staged here
    std::string release;
    std::string access;  ///< digest of what its access file grants to clients; empty: it has none
    std::string engine = {};
    static constexpr Traits traits{.leaves_early = true};
    static constexpr auto fields(auto&& use) {
        return use(
            bin("node_id", &StatusReply::node_id), field("ring", &StatusReply::ring),
            field("stored_bytes", &StatusReply::stored_bytes),
            field("free_bytes", &StatusReply::free_bytes),
            field("hints_held", &StatusReply::hints_held),
            field("uptime_ms", &StatusReply::uptime_ms),
            str("durability", &StatusReply::durability),
            field("writes_refused", &StatusReply::writes_refused),
            field("peers", &StatusReply::peers), field("drained", &StatusReply::drained),
            field("vote_open", &StatusReply::vote_open), field("warnings", &StatusReply::warnings),
            field("kept_free", &StatusReply::kept_free),
            field("announcing", &StatusReply::announcing), str("release", &StatusReply::release),
            str("access", &StatusReply::access), str("engine", &StatusReply::engine));
    }
};

/// Kinds besides those of a MemberOp: discard staged changes, or also what the head changed.
inline constexpr std::uint8_t stage_discard = 5;
inline constexpr std::uint8_t stage_cancel = 6;
/// A change of one member, of the rule for a prefix, or of N, R and W. The numbers of `kind` are
/// those of MemberOp::Kind, or those above.
struct StageRequest {
    std::uint8_t kind = 1;
    Bytes node_id;
    std::string name;
    std::string zone;
    std::uint32_t weight = 100;
    std::string client_address;
    std::string peer_address;
    std::string note;
    Bytes prefix;  ///< this and what follows: as in PrefixRule
    std::uint64_t ttl_ms = 0;
    bool last_write_wins = false;
    std::uint8_t consistency = 0;
    std::uint16_t copies = 0;
    std::uint16_t read_quorum = 0;
    std::uint16_t write_quorum = 0;
    /// The name of the client's user. The daemon adds the address and the key pair that it sees.
    std::string caller = {};
    static constexpr Traits traits{.changes = Traits::Changes::ring, .repeatable = false};
    static constexpr std::string_view op = "stage";
    static constexpr auto fields(auto&& use) {
        return use(field("kind", &StageRequest::kind), bin("node_id", &StageRequest::node_id),
                   str("name", &StageRequest::name), str("zone", &StageRequest::zone),
                   field("weight", &StageRequest::weight),
                   str("client_address", &StageRequest::client_address),
                   str("peer_address", &StageRequest::peer_address),
                   str("note", &StageRequest::note), bin("prefix", &StageRequest::prefix),
                   field("ttl_ms", &StageRequest::ttl_ms),
                   field("last_write_wins", &StageRequest::last_write_wins),
                   field("consistency", &StageRequest::consistency),
                   field("copies", &StageRequest::copies),
                   field("read_quorum", &StageRequest::read_quorum),
                   field("write_quorum", &StageRequest::write_quorum),
                   str("caller", &StageRequest::caller));
    }
};
/// How long members have to confirm a staged change. They need 2 s to accept a new address.
inline constexpr Duration longest_announcement = std::chrono::seconds(5);
struct StageReply {
    std::uint64_t staged = 0;  ///< number of operations that are staged
    bool announcing = false;   ///< as in StatusReply
    static constexpr auto fields(auto&& use) {
        return use(field("staged", &StageReply::staged),
                   field("announcing", &StageReply::announcing));
    }
};

struct PlanRequest {
    static constexpr Traits traits{.names_no_keys = true};
    static constexpr std::string_view op = "plan";
    static constexpr auto fields(auto&& use) { return use(); }
};
struct PlanReply {
    std::string plan;  ///< its id; also identifies the ring that it is based on
    Bytes epoch;       ///< encode(Epoch): the ring after a commit
    static constexpr auto fields(auto&& use) {
        return use(str("plan", &PlanReply::plan), bin("epoch", &PlanReply::epoch));
    }
};

struct CommitRequest {
    std::string plan;  ///< must be the present plan's id, otherwise stale_plan
    /// The number of partitions that would have fewer than W copies left: refused unless exact.
    std::uint64_t accept_loss = 0;
    std::string caller = {};  ///< as in StageRequest
    static constexpr Traits traits{.changes = Traits::Changes::ring, .repeatable = false};
    static constexpr std::string_view op = "commit";
    static constexpr auto fields(auto&& use) {
        return use(str("plan", &CommitRequest::plan),
                   field("accept_loss", &CommitRequest::accept_loss),
                   str("caller", &CommitRequest::caller));
    }
};
struct CommitReply {
    std::uint64_t ring = 0;  ///< the new ring version
    static constexpr auto fields(auto&& use) { return use(field("ring", &CommitReply::ring)); }
};

/// Commits the rule for a prefix, and nothing that is staged.
struct CommitRuleRequest {
    std::uint64_t ring = 0;  ///< must be the present version, otherwise stale_plan
    Bytes prefix;            ///< this and the next three: as in PrefixRule
    std::uint64_t ttl_ms = 0;
    bool last_write_wins = false;
    std::uint8_t consistency = 0;
    bool remove = false;
    std::string note;
    std::string caller = {};  ///< as in StageRequest
    static constexpr Traits traits{.changes = Traits::Changes::ring, .repeatable = false};
    static constexpr std::string_view op = "commit_rule";
    static constexpr auto fields(auto&& use) {
        return use(
            field("ring", &CommitRuleRequest::ring), bin("prefix", &CommitRuleRequest::prefix),
            field("ttl_ms", &CommitRuleRequest::ttl_ms),
            field("last_write_wins", &CommitRuleRequest::last_write_wins),
            field("consistency", &CommitRuleRequest::consistency),
            field("remove", &CommitRuleRequest::remove), str("note", &CommitRuleRequest::note),
            str("caller", &CommitRuleRequest::caller));
    }
};
struct CommitRuleReply : CommitReply {};

/// Takes members out and in, and commits nothing that is staged.
struct CommitOutRequest {
    std::uint64_t ring = 0;  ///< must be the present version, otherwise stale_plan
    std::vector<Bytes> out;  ///< ids of all members that are out afterwards
    std::string note;
    std::string caller = {};  ///< as in StageRequest
    static constexpr Traits traits{.changes = Traits::Changes::ring, .repeatable = false};
    static constexpr std::string_view op = "commit_out";
    static constexpr auto fields(auto&& use) {
        return use(field("ring", &CommitOutRequest::ring), bin("out", &CommitOutRequest::out),
                   str("note", &CommitOutRequest::note), str("caller", &CommitOutRequest::caller));
    }
};
struct CommitOutReply : CommitReply {};

/// Makes a waiting daemon create a cluster. One that has a ring keeps it.
struct CreateRequest {
    static constexpr Traits traits{.for_any_node = true, .by_admins = true};
    static constexpr std::string_view op = "create";
    static constexpr auto fields(auto&& use) { return use(); }
};
struct CreateReply : CommitReply {};

}  // namespace dynamo::wire
