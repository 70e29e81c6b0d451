// Compares a stretch of this node's rows with what another owner offers: the receiving side of
// anti-entropy (paper section 4.7). It keeps no state between two offers.
//
// Shape:   the reply is bounded in states and bytes; `resume` says where the bound was reached
// Threads: event loop only
// Errors:  those of storage are logged, and are the status of the reply
#pragma once

#include <optional>

#include "daemon/node/local/local_store.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

/// Returns the digest of a record's object for an offer; empty if the record is damaged. The other
/// end may then send its own state, and asks for none. An expiry is no difference: the digest is
/// that of what the sweeper will leave, and none if it leaves nothing. `by`:
/// NodeRuntime::expired_by().
[[nodiscard]] std::optional<Bytes> exchange_digest(const NodeRuntime& runtime, BytesView row,
                                                   BytesView record, WallMs by);

/// Returns ExchangeReply::checksum. A state that was damaged on its way would get a good checksum
/// on the disk.
[[nodiscard]] std::uint64_t checksum_of(const std::vector<wire::ExchangeState>& states);

/// Returns whether an offer is valid: rows ascending and within the stretch, digests of the right
/// length.
[[nodiscard]] bool is_sound(const wire::ExchangeOffer& offer);

/// Returns whether an offer of tree nodes is valid.
[[nodiscard]] bool is_sound(const wire::TreeOffer& offer);

/// Returns the bytes that count for the limit of moves.
[[nodiscard]] std::size_t wire_bytes(const std::vector<wire::ExchangeState>& states);
[[nodiscard]] std::size_t wire_bytes(const wire::ExchangeOffer& offer);
/// Returns whether one of the two nodes gains the partition, or the partner hands it over. Then
/// a comparison moves its records, whatever it was begun for.
[[nodiscard]] bool moves_records(const NodeRuntime& runtime, std::uint16_t partition,
                                 const NodeId& partner);

struct Offerer {
    NodeId node;
    std::uint64_t ring = 0;  ///< its version
};
/// Send the reply, unless the offer is invalid. `knows_copies`: which of them are complete here.
void answer_offer(NodeRuntime& runtime, LocalStore& store, const Offerer& from,
                  const wire::ExchangeOffer& offer, bool knows_copies);
void answer_offer(NodeRuntime& runtime, LocalStore& store, const Offerer& from,
                  const wire::TreeOffer& offer);

}  // namespace dynamo
