// Encodes objects, contexts and ring states. There is one canonical encoding of each, used on the
// wire, on disk and for digests.
//
// Canonical: equal values have equal bytes, however they were made. A decoder accepts only the
// bytes that the encoder would write. It refuses anything else: numbers not in their shortest form,
// unsorted entries, adjacent intervals, siblings that the clock does not cover.
//
//     clock     [[node, birth, first, last, first, last, ...], ...]
//     object    [1, clock, [[entry of the clock, counter, tombstone, wall_ms, value], ...]]
//               [2, clock, [[..., value, ends_ms, subtotal], ...]]
//                                          when a version has an end or is a subtotal
//     calls     beside an object, no msgpack: 11 bytes for each sibling that is no part of a sum
//               (, 6 bytes of forgotten_ms, 11 bytes for each replaced call)
//                                          without that part: 15 s before the last write
//     context   byte 1, [cluster, position, clock(, fastest)], 8 bytes of checksum over the rest;
//               a tag is the entry [16 bytes of 255, secret, 1, hash] of the clock, and the
//               calls are the entry [16 bytes of 252, forgotten_ms, 1, 1, call, call, ...]
//     member    [id, name, zone, weight, client address, peer address]
//     epoch     [1, number, parent, proposer, wall_ms, count, [member, ...], N, Q, table,
//                [version, ...], [[issuer, seq], ...](, [lost node, ...](, [rule, ...]
//                (, R, W, [[forced node, wall_ms], ...], lacking)))]
//                                           table: bin, 2 bytes big-endian per index
//     rule      [prefix, ttl_ms, true when the last write wins, consistency]
//     ring      [1, cluster, [name, N, Q, R, W(, true when the last write wins)],
//                [[issuer, [[seq, wall_ms, count, kind, member, note], ...]], ...], [epoch, ...]
//                (, [[version, [[node, partitions], ...]], ...], [[released node, number], ...])]
//                                           each epoch a bin; partitions: bin, a bit for each; a
//                                           discard has [[issuer, seq], ...] for the member, a
//                                           change of a rule has the rule, one of
//                                           replication [N, R, W]
//     note      words(, byte 0, tag "by ", "out " or "in ", caller)
//                                           with "out " and "in " the kind is that of `set`, so
//                                           older releases read every ring, and pass it on
//                                           unchanged
//
// The leading number is the version of the format. Ids, digests and values are bin, names are str.
//
// Threads: thread-safe
// Errors:  bad_request names the part; bad_context for a token
#pragma once

#include "dynamo/error.h"
#include "libdynamo/ring/ring.h"
#include "libdynamo/version/context.h"
#include "libdynamo/version/siblings.h"

namespace dynamo::wire {

/// What releases learnt to store, in this order. A node gossips the last one that it knows, and
/// nothing is stored that a member does not know.
enum class Stores : std::uint32_t {
    values = 1,        ///< format 1 of objects
    ends = 2,          ///< format 2: versions that end, and subtotals
    registers = 3,     ///< registers (daemon/node/registers), and rules for prefixes
    replication = 4,   ///< rings with another N, R or W, and with forced removals
    conditional = 5,   ///< writes on a condition (ConditionalWrite)
    deltas = 6,        ///< GossipSummary, GossipDelta and LossGroups
    attempts = 7,      ///< deadlines and resends (attempt.h); registers that list recent calls
    touches = 8,       ///< one dot with several expiries (version/siblings.h)
    dropped = 9,       ///< a tombstone with the dot of a value that has expired
    calls = 10,        ///< versions that name their call; writes that keep an expiry
    long_frames = 11,  ///< release 0.18: objects that are larger than max_frame_bytes (frames.h)
    targets = 11,      ///< the same release: out members, a new target while data moves, CopiesMade
};
inline constexpr Stores newest_stored = Stores::long_frames;
[[nodiscard]] Bytes encode(const Object& object);
/// Returns whether releases that know only format 1 cannot read the object.
[[nodiscard]] bool needs_longer_format(const Object& object);
/// The same for an encoded one.
[[nodiscard]] inline bool has_longer_format(BytesView encoded) {
    return encoded.size() > 1 && encoded[1] == 2;
}
[[nodiscard]] Result<Object> decode_object(BytesView bytes);

/// Returns what the object knows of calls. It travels and is stored beside the canonical encoding.
[[nodiscard]] Bytes encode_calls(const Object& object);
/// If `calls` is empty or invalid, all calls up to the object's last write count as forgotten.
[[nodiscard]] Result<Object> decode_object(BytesView bytes, BytesView calls);

/// Returns the token: a version byte, the encoding, a checksum. The tools convert it to base64.
[[nodiscard]] Bytes encode(const Context& context);
/// Returns bad_context when the bytes are no token, are damaged, or belong to another cluster or
/// key.
[[nodiscard]] Result<Context> decode_context(BytesView token, const ClusterId& cluster,
                                             const Position& key);

[[nodiscard]] Bytes encode(const Epoch& epoch);
[[nodiscard]] Result<Epoch> decode_epoch(BytesView bytes);
/// The operations need not begin at 1; they are not checked.
[[nodiscard]] Bytes encode(const RingHistory& history);
[[nodiscard]] Result<RingHistory> decode_history(BytesView bytes);
[[nodiscard]] Bytes encode(const RingState& state);
/// Also checks the state (ring.h), and that each epoch has its parent's digest.
[[nodiscard]] Result<RingState> decode_ring(BytesView bytes);

/// Returns whether the state needs a release that knows rules for prefixes.
[[nodiscard]] bool has_rules(const RingState& state);
/// Returns the state for clients of older releases: the same members, owners and numbers, but other
/// digests.
[[nodiscard]] RingState without_rules(RingState state);
/// The same two for changes of N, R and W, and for forced removals.
[[nodiscard]] bool has_replication(const RingState& state);
[[nodiscard]] RingState without_replication(RingState state);
/// Returns the state for clients that would show the tags of notes. The digests of epochs stay.
[[nodiscard]] RingState without_tags(RingState state);

/// Returns the id of an epoch: the SHA-256 of its encoding.
[[nodiscard]] Sha256 digest_of(const Epoch& epoch);
/// Returns the digest of the whole state. Nodes with equal digests have equal states and nothing to
/// gossip.
[[nodiscard]] Sha256 digest_of(const RingState& state);
/// Returns "p-" and eight hexadecimal digits of the digest of a planned epoch, for people.
[[nodiscard]] std::string plan_id(const Epoch& planned);

}  // namespace dynamo::wire
