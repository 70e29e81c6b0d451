// The messages between nodes: one struct per message, with one list of its fields. This header is
// their only description.
//
// They are sent as arrays made from `fields`. New fields are only added at the end, with a default
// that has the meaning of a missing field. tests/golden/wire has the bytes of an example of each.
//
// Threads: value type
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "libdynamo/wire/attempt.h"
#include "libdynamo/wire/codec.h"
#include "libdynamo/wire/delta_messages.h"
#include "libdynamo/wire/loss_messages.h"
#include "libdynamo/wire/one_of.h"
#include "libdynamo/wire/peer_status.h"
#include "libdynamo/wire/register_messages.h"
#include "libdynamo/wire/traits.h"

namespace dynamo::wire {

/// Asks for the receiver's state of a key. A fallback answers with its hint for the owner. With
/// `claims` no state is requested: the answer confirms that the claims were received.
struct ReadRequest {
    std::uint64_t id = 0;
    Bytes key;
    Bytes hint_for;  ///< the owner that the receiver replaces; empty: it is asked as an owner
    /// A context with writes of the receiver that a client has seen and the sender has not.
    Bytes claims;
    /// 16 bytes: digest of the state that the sender holds. An equal one is not sent back.
    Bytes known;
    static constexpr Traits traits{.leaves_early = true};
    static constexpr auto fields(auto&& use) {
        return use(field("id", &ReadRequest::id), bin("key", &ReadRequest::key),
                   bin("hint_for", &ReadRequest::hint_for), bin("claims", &ReadRequest::claims),
                   bin("known", &ReadRequest::known));
    }
};
struct ReadReply {
    std::uint64_t id = 0;
    PeerStatusCode status = PeerStatusCode::ok;
    Bytes object;  ///< encode(Object); empty when it has none
    std::uint64_t fence =
        0;  ///< the sender's fence number when it was read (daemon/node/runtime/fence.h)
    bool same = false;         ///< the state is the one that the request knows
    std::int64_t lost_ms = 0;  ///< Loss::lost_ms of the partition, unless it was accepted
    Bytes calls = {};          ///< encode_calls() of `object`
    static constexpr Traits traits{.is_answer = true};
    static constexpr auto fields(auto&& use) {
        return use(field("id", &ReadReply::id), field("status", &ReadReply::status),
                   bin("object", &ReadReply::object), field("fence", &ReadReply::fence),
                   field("same", &ReadReply::same), field("lost_ms", &ReadReply::lost_ms),
                   bin("calls", &ReadReply::calls));
    }
};

/// Asks the receiver to store a state durably, by merging it. Used for replication, hints, hinted
/// handoff, read repair and anti-entropy.
struct WriteRequest {
    std::uint64_t id = 0;  ///< 0: no answer is requested (read repair)
    Bytes hint_for;        ///< the owner that the receiver replaces; empty: it stores its own copy
    Bytes key;
    Bytes object;
    std::uint64_t fence = 0;  ///< the lowest fence number at which any part of it was read
    bool late = false;  ///< the receiver has missed it; otherwise a client is writing it just now
    Bytes calls = {};   ///< encode_calls() of `object`
    static constexpr Traits traits{.leaves_early = true};
    /// Those that come before a ConditionalWrite's own.
    static constexpr auto first_fields(auto&& use) {
        return use(field("id", &WriteRequest::id), bin("hint_for", &WriteRequest::hint_for),
                   bin("key", &WriteRequest::key), bin("object", &WriteRequest::object),
                   field("fence", &WriteRequest::fence), field("late", &WriteRequest::late));
    }
    static constexpr auto fields(auto&& use) {
        return first_fields([&](const auto&... first) {
            return use(first..., bin("calls", &WriteRequest::calls));
        });
    }
};
struct WriteReply {
    std::uint64_t id = 0;
    PeerStatusCode status = PeerStatusCode::ok;
    static constexpr Traits traits{.is_answer = true};
    static constexpr auto fields(auto&& use) {
        return use(field("id", &WriteReply::id), field("status", &WriteReply::status));
    }
};

/// A client's write that the sender has not stored yet. The receiver stores it only if the state
/// covers all that it holds (daemon/node/coordination/conditional_round.h).
struct ConditionalWrite : WriteRequest {
    std::uint64_t run = 0;  ///< of the receiver; another run stores nothing
    static constexpr auto fields(auto&& use) {
        return first_fields([&](const auto&... first) {
            return use(first..., field("run", &ConditionalWrite::run),
                       bin("calls", &WriteRequest::calls));
        });
    }
};
struct ConditionalReply {
    enum class Verdict : std::uint8_t {
        accepted = 0,  ///< a WriteReply follows when it is durable
        declined = 1,  ///< it is not stored, and never will be
        unknown = 2,   ///< it may have been stored
    };
    std::uint64_t id = 0;
    Verdict verdict = Verdict::unknown;
    static constexpr Traits traits{.leaves_early = true, .is_answer = true};
    static constexpr auto fields(auto&& use) {
        return use(field("id", &ConditionalReply::id),
                   field("verdict", &ConditionalReply::verdict));
    }
};
template <>
struct LastOf<ConditionalReply::Verdict> {
    static constexpr ConditionalReply::Verdict value = ConditionalReply::Verdict::unknown;
};

/// Forwards a client's write that the first node may not coordinate (paper section 4.5), at most
/// once.
///
/// It is executed at most once: only by the process run that it names, and only once per sender and
/// id. Otherwise a repeated put with PutMode::observe could replace later writes.
struct ForwardRequest {
    std::uint64_t id = 0;
    std::uint64_t run = 0;  ///< run of the receiver, from its envelopes; another run answers `busy`
    std::uint64_t timeout_us = 0;
    std::string op;        ///< "put", "del" or "merge"
    Bytes body;            ///< the client's body, as a map
    Attempt attempt = {};  ///< the client's, with the deadline in the time of the receiver
    static constexpr Traits traits{.leaves_early = true};
    static constexpr auto fields(auto&& use) {
        return use(field("id", &ForwardRequest::id), field("run", &ForwardRequest::run),
                   field("timeout_us", &ForwardRequest::timeout_us), str("op", &ForwardRequest::op),
                   bin("body", &ForwardRequest::body), field("attempt", &ForwardRequest::attempt));
    }
};
struct ForwardReply {
    std::uint64_t id = 0;
    std::uint16_t code = 0;
    std::string op;
    Bytes body;                   ///< for the client, as a map; an ErrorReply when code is not 0
    std::uint64_t steady_us = 0;  ///< the sender's clock, for the deadlines of later forwards
    static constexpr Traits traits{.is_answer = true};
    static constexpr auto fields(auto&& use) {
        return use(field("id", &ForwardReply::id), field("code", &ForwardReply::code),
                   str("op", &ForwardReply::op), bin("body", &ForwardReply::body),
                   field("steady_us", &ForwardReply::steady_us));
    }
};

/// Asks whether the receiver is up. There is no regular heartbeat (paper section 4.8.3).
struct Ping {
    std::uint64_t id = 0;
    static constexpr Traits traits{.for_any_node = true, .leaves_early = true};
    static constexpr auto fields(auto&& use) { return use(field("id", &Ping::id)); }
};
struct Pong {
    std::uint64_t id = 0;
    /// How many of the changes that were staged at the receiver the sender knows. Older releases do
    /// not say, and nobody waits for them to.
    std::uint64_t last_change = UINT64_MAX;
    static constexpr Traits traits{.for_any_node = true, .leaves_early = true, .is_answer = true};
    static constexpr auto fields(auto&& use) {
        return use(field("id", &Pong::id), field("last_change", &Pong::last_change));
    }
};

/// The root of the sender's ring state. A receiver with a different root answers with its own
/// state.
struct GossipDigest {
    /// 32 bytes: digest_of() the state; 16: GossipSummary::root; empty: the sender has no ring.
    Bytes root;
    std::int64_t wall_ms = 0;  ///< the sender's clock
    /// The last of wire::Stores that the sender knows (state_codec.h).
    std::uint32_t objects = 1;
    std::uint64_t losses = 0;     ///< checksum of the sender's LossTable; 0: it is empty
    std::uint64_t steady_us = 0;  ///< the sender's steady clock
    /// What the receiver's steady clock showed at least when this was sent; 0: unknown.
    std::uint64_t echo_us = 0;
    std::int64_t passed_ms = 0;       ///< a time that the sender has seen most members' clocks pass
    std::uint64_t token_lead_ms = 0;  ///< daemon/node/registers/token_lead.h
    bool drained = false;             ///< by an operator; that of the envelope has other causes too
    static constexpr Traits traits{.for_any_node = true, .leaves_early = true};
    static constexpr auto fields(auto&& use) {
        return use(bin("root", &GossipDigest::root), field("wall_ms", &GossipDigest::wall_ms),
                   field("objects", &GossipDigest::objects), field("losses", &GossipDigest::losses),
                   field("steady_us", &GossipDigest::steady_us),
                   field("echo_us", &GossipDigest::echo_us),
                   field("passed_ms", &GossipDigest::passed_ms),
                   field("token_lead_ms", &GossipDigest::token_lead_ms),
                   field("drained", &GossipDigest::drained));
    }
};
struct GossipState {
    Bytes state;          ///< encode(RingState)
    bool answer = false;  ///< the receiver sends its own state if it knows more
    static constexpr Traits traits{.for_any_node = true, .leaves_early = true};
    static constexpr auto fields(auto&& use) {
        return use(bin("state", &GossipState::state), field("answer", &GossipState::answer));
    }
};

/// One record of an ExchangeOffer: anti-entropy without trees compares records by their digests.
struct ExchangeItem {
    Bytes row;     ///< the record's storage key: 8 bytes of position, then the key
    Bytes digest;  ///< 16 bytes: digest of the canonical encoding of its object
    static constexpr auto fields(auto&& use) {
        return use(bin("row", &ExchangeItem::row), bin("digest", &ExchangeItem::digest));
    }
};
struct ExchangeOffer {
    std::uint64_t id = 0;
    std::uint16_t partition = 0;
    Bytes first;  ///< the range is [first, last); last empty: up to the partition's end
    Bytes last;
    std::vector<ExchangeItem> items;  ///< sorted by row
    /// The sender keeps none of these records: the receiver sends nothing back, and reports what it
    /// cannot store.
    bool hands_over = false;
    bool wants_run =
        false;             ///< the sender lacks most of these rows, and is idle: send many at once
    bool is_move = false;  ///< a change of the ring is its cause, so the limit of moves holds
    std::uint64_t max_bytes = 0;  ///< of the states in the reply; 0: the receiver decides
    static constexpr auto fields(auto&& use) {
        return use(field("id", &ExchangeOffer::id), field("partition", &ExchangeOffer::partition),
                   bin("first", &ExchangeOffer::first), bin("last", &ExchangeOffer::last),
                   field("items", &ExchangeOffer::items),
                   field("hands_over", &ExchangeOffer::hands_over),
                   field("wants_run", &ExchangeOffer::wants_run),
                   field("is_move", &ExchangeOffer::is_move),
                   field("max_bytes", &ExchangeOffer::max_bytes));
    }
};
/// The complete state of one key.
struct ExchangeState {
    Bytes key;
    Bytes object;      ///< encode(Object)
    Bytes calls = {};  ///< encode_calls() of it
    static constexpr auto fields(auto&& use) {
        return use(bin("key", &ExchangeState::key), bin("object", &ExchangeState::object),
                   bin("calls", &ExchangeState::calls));
    }
};
/// The differences between the offer and the receiver's records. It contains the states themselves,
/// so after merging it a node has everything that the sender had in the range.
struct ExchangeReply {
    std::uint64_t id = 0;
    PeerStatusCode status = PeerStatusCode::ok;
    std::vector<Bytes> want;  ///< rows of the offer that the sender lacks or that differ
    Bytes resume;  ///< the comparison stopped here, at a size limit; empty: it is complete
    std::vector<ExchangeState> states;  ///< states that the other node lacks or that differ
    std::uint64_t fence = 0;            ///< the fence number at which they were read
    /// The sender asks for a pause of this length before the next offer (section 6.5).
    std::uint64_t rest_us = 0;
    std::int64_t lost_ms = 0;    ///< Loss::lost_ms of the partition, unless it was accepted
    std::uint64_t checksum = 0;  ///< of `states`; 0: none
    static constexpr Traits traits{.shows_records = true, .is_answer = true};
    static constexpr auto fields(auto&& use) {
        return use(field("id", &ExchangeReply::id), field("status", &ExchangeReply::status),
                   bin("want", &ExchangeReply::want), bin("resume", &ExchangeReply::resume),
                   field("states", &ExchangeReply::states), field("fence", &ExchangeReply::fence),
                   field("rest_us", &ExchangeReply::rest_us),
                   field("lost_ms", &ExchangeReply::lost_ms),
                   field("checksum", &ExchangeReply::checksum));
    }
};

/// Nodes of the sender's Merkle tree of a partition (paper section 4.7), to be compared with the
/// receiver's.
struct TreeOffer {
    std::uint64_t id = 0;
    std::uint16_t partition = 0;
    std::uint8_t depth = 0;            ///< of the sender's tree
    std::uint8_t level = 0;            ///< of the nodes; 0 is the root
    std::vector<std::uint32_t> nodes;  ///< their places in the level, ascending
    Bytes sums;                        ///< 16 bytes per node
    static constexpr auto fields(auto&& use) {
        return use(field("id", &TreeOffer::id), field("partition", &TreeOffer::partition),
                   field("depth", &TreeOffer::depth), field("level", &TreeOffer::level),
                   field("nodes", &TreeOffer::nodes), bin("sums", &TreeOffer::sums));
    }
};
struct TreeReply {
    std::uint64_t id = 0;
    PeerStatusCode status = PeerStatusCode::ok;  ///< not_ready: it has no tree to compare with now
    std::uint8_t depth = 0;                      ///< of the sender's tree
    std::vector<std::uint32_t> nodes;            ///< nodes of the offer that differ
    std::int64_t lost_ms = 0;  ///< Loss::lost_ms of the partition, unless it was accepted
    bool is_building = false;  ///< with not_ready: it will have a tree, so ask again
    static constexpr Traits traits{.shows_records = true, .is_answer = true};
    static constexpr auto fields(auto&& use) {
        return use(field("id", &TreeReply::id), field("status", &TreeReply::status),
                   field("depth", &TreeReply::depth), field("nodes", &TreeReply::nodes),
                   field("lost_ms", &TreeReply::lost_ms),
                   field("is_building", &TreeReply::is_building));
    }
};

/// Asks whether the receiver knows the sender's process run, and for its fence number
/// (daemon/node/gc/tombstone_collector.h).
struct FenceAsk {
    std::uint64_t id = 0;
    std::uint64_t faults = 0;  ///< checksum of the sender's LossTable without `healed_ms`
    static constexpr auto fields(auto&& use) {
        return use(field("id", &FenceAsk::id), field("faults", &FenceAsk::faults));
    }
};
struct FenceReply {
    std::uint64_t id = 0;
    std::uint64_t fence = 0;
    /// All members know the sender's run, and its fence number is not behind.
    bool settled = false;
    bool noted = false;  ///< the fence number was stored; if not, the sender has lost its storage
    static constexpr Traits traits{.shows_records = true, .is_answer = true};
    static constexpr auto fields(auto&& use) {
        return use(field("id", &FenceReply::id), field("fence", &FenceReply::fence),
                   field("settled", &FenceReply::settled), field("noted", &FenceReply::noted));
    }
};

/// Records that the sender could reduce, sent to an owner that may have them in the same state.
struct PurgeOffer {
    std::uint64_t id = 0;
    std::uint16_t partition = 0;
    std::uint64_t fence = 0;  ///< the fence number that all members have reached
    std::vector<ExchangeItem> items;
    std::int64_t ended_by = 0;  ///< versions that end up to then count as tombstones
    static constexpr auto fields(auto&& use) {
        return use(field("id", &PurgeOffer::id), field("partition", &PurgeOffer::partition),
                   field("fence", &PurgeOffer::fence), field("items", &PurgeOffer::items),
                   field("ended_by", &PurgeOffer::ended_by));
    }
};
/// The records that the sender has in the same state, and for long enough.
struct PurgeReply {
    std::uint64_t id = 0;
    PeerStatusCode status = PeerStatusCode::ok;
    std::vector<std::uint32_t> agreed;  ///< indexes of the offer's items, ascending
    static constexpr Traits traits{.shows_records = true, .is_answer = true};
    static constexpr auto fields(auto&& use) {
        return use(field("id", &PurgeReply::id), field("status", &PurgeReply::status),
                   field("agreed", &PurgeReply::agreed));
    }
};
/// All owners have these records in the same state: the receiver reduces those that are still
/// unchanged.
struct PurgeOrder {
    std::uint16_t partition = 0;
    std::uint64_t fence = 0;
    std::vector<ExchangeItem> items;
    std::int64_t ended_by = 0;  ///< as in the offer
    static constexpr auto fields(auto&& use) {
        return use(field("partition", &PurgeOrder::partition), field("fence", &PurgeOrder::fence),
                   field("items", &PurgeOrder::items), field("ended_by", &PurgeOrder::ended_by));
    }
};

/// A question in a vote (daemon/node/membership/vote.h). The sender's id breaks ties between
/// rounds.
struct VoteAsk {
    std::uint64_t id = 0;
    std::uint64_t number = 0;  ///< of the ring version that is voted on
    std::uint64_t round =
        0;        ///< 0: `value` forces a removal; a refusal names who is heard in `accepted_by`
    Bytes value;  ///< encode(Epoch): accept this; empty: promise to accept no earlier ballot
    static constexpr auto fields(auto&& use) {
        return use(field("id", &VoteAsk::id), field("number", &VoteAsk::number),
                   field("round", &VoteAsk::round), bin("value", &VoteAsk::value));
    }
};
struct VoteReply {
    std::uint64_t id = 0;
    bool granted = false;
    std::uint64_t promised_round = 0;
    std::uint64_t accepted_round = 0;
    Bytes accepted_by;  ///< the node whose ballot that was
    Bytes value;  ///< the value accepted then; empty: none, or this answers a request to accept
    static constexpr Traits traits{.is_answer = true};
    static constexpr auto fields(auto&& use) {
        return use(field("id", &VoteReply::id), field("granted", &VoteReply::granted),
                   field("promised_round", &VoteReply::promised_round),
                   field("accepted_round", &VoteReply::accepted_round),
                   bin("accepted_by", &VoteReply::accepted_by), bin("value", &VoteReply::value));
    }
};

/// Tells the receiver about a problem with its identity that only the sender can see
/// (daemon/node/membership/identity.h).
struct IdentityNotice {
    enum class Kind : std::uint8_t {
        copy = 0,           ///< another daemon has the receiver's id: at `address`
        expected = 1,       ///< the ring has `member` at the receiver's address
        other_cluster = 2,  ///< the receiver's seed belongs to `cluster`, which has `members` nodes
    };
    Kind kind = Kind::copy;
    std::string cluster;  ///< name of the sender's cluster
    std::uint64_t members = 0;
    std::string member;   ///< the member's name
    std::string address;  ///< its client address; for `copy`, the other daemon's peer address
    static constexpr auto fields(auto&& use) {
        return use(field("kind", &IdentityNotice::kind), str("cluster", &IdentityNotice::cluster),
                   field("members", &IdentityNotice::members),
                   str("member", &IdentityNotice::member),
                   str("address", &IdentityNotice::address));
    }
};
template <>
struct LastOf<IdentityNotice::Kind> {
    static constexpr IdentityNotice::Kind value = IdentityNotice::Kind::other_cluster;
};

/// Where a member can be reached, if not at the address in the ring.
struct Place {
    Bytes node;
    std::string peer_address;
    std::string client_address;  ///< empty: not known to the sender
    static constexpr auto fields(auto&& use) {
        return use(bin("node", &Place::node), str("peer_address", &Place::peer_address),
                   str("client_address", &Place::client_address));
    }
};
struct Places {
    std::vector<Place> places;
    static constexpr auto fields(auto&& use) { return use(field("places", &Places::places)); }
};

/// From one new owner to another: the sender has copied these partitions, but may not have noted
/// that in the ring yet (daemon/node/moves/new_owners.h).
struct CopiesMade {
    Bytes partitions;  ///< a set of partitions (libdynamo/ring/partition_set.h)
    static constexpr auto fields(auto&& use) {
        return use(bin("partitions", &CopiesMade::partitions));
    }
};

using PeerMessage =
    OneOf<ReadRequest, ReadReply, WriteRequest, WriteReply, ForwardRequest, ForwardReply, Ping,
          Pong, GossipDigest, GossipState, ExchangeOffer, ExchangeReply, TreeOffer, TreeReply,
          FenceAsk, FenceReply, PurgeOffer, PurgeReply, PurgeOrder, VoteAsk, VoteReply,
          IdentityNotice, Places, RegisterAsk, RegisterReply, RegisterRowsAsk, RegisterRowsReply,
          LossTable, ConditionalWrite, ConditionalReply, GossipSummary, GossipDelta, LossGroups,
          CopiesMade>;

/// What makes a node answer late. A number that a later release adds counts as `none`.
enum class Bottleneck : std::uint8_t { none = 0, disk = 1, link = 2, processor = 3 };

/// The sender, the receiver and the sender's ring, once per peer frame. A frame for another cluster
/// or another node is dropped unread.
struct PeerEnvelope {
    Bytes cluster;  ///< 16 bytes; empty from a node that has not joined
    Bytes from;
    Bytes to;                  ///< empty when only the address is known (a seed)
    std::string peer_address;  ///< where the sender can be reached
    std::uint64_t run = 0;     ///< of the sender's process: 64 random bits
    std::uint64_t ring = 0;
    std::uint32_t fingerprint = 0;
    std::uint64_t fence = 0;  ///< every member has reached the number before this one
    /// Others should coordinate writes and act as fallbacks, as far as they can.
    bool drained = false;
    std::uint32_t sync_ms = 0;    ///< what a sync takes there when little waits for it
    std::uint8_t bottleneck = 0;  ///< a Bottleneck
    bool saturated = false;       ///< it refuses writes until its storage engine has caught up
    static constexpr auto fields(auto&& use) {
        return use(bin("cluster", &PeerEnvelope::cluster), bin("from", &PeerEnvelope::from),
                   bin("to", &PeerEnvelope::to), str("peer_address", &PeerEnvelope::peer_address),
                   field("run", &PeerEnvelope::run), field("ring", &PeerEnvelope::ring),
                   field("fingerprint", &PeerEnvelope::fingerprint),
                   field("fence", &PeerEnvelope::fence), field("drained", &PeerEnvelope::drained),
                   field("sync_ms", &PeerEnvelope::sync_ms),
                   field("bottleneck", &PeerEnvelope::bottleneck),
                   field("saturated", &PeerEnvelope::saturated));
    }
};

}  // namespace dynamo::wire
