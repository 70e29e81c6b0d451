// The difference between two ring states. A state grows with members times partitions, to megabytes
// at a thousand nodes, and most changes of it are a few bytes.
//
//     A  GossipDigest ───────────────────────────────►  B   the roots differ
//     A  ◄────────────────────── GossipSummary, answer  B
//     A  GossipDelta, GossipSummary ─────────────────►  B
//     A  ◄──────────────────────────────── GossipDelta  B
//
// A delta gives the same result as a join of the whole states. It is only for two states on one
// line of rings; splits and forced removals are decided with whole states.
//
// Threads: thread-safe
#pragma once

#include <optional>

#include "libdynamo/ring/ring.h"
#include "libdynamo/wire/delta_messages.h"

namespace dynamo {

/// `head` is the digest of the last epoch.
[[nodiscard]] wire::GossipSummary summary_of(const RingState& state, const Sha256& head);

/// Returns what `state`, whose summary is `own`, has beyond `theirs`; none if the whole state has
/// to be sent. `theirs` must not have a later ring.
[[nodiscard]] std::optional<wire::GossipDelta> delta_for(const RingState& state,
                                                         const wire::GossipSummary& own,
                                                         const wire::GossipSummary& theirs);

/// Returns false if the state surely has all of it. That saves a copy of the state.
[[nodiscard]] bool may_add(const RingState& state, const wire::GossipSummary& own,
                           const wire::GossipDelta& delta);

/// Returns `state` with the delta; none if that does not fit, or gives no valid state.
[[nodiscard]] std::optional<RingState> with_delta(RingState state, const wire::GossipSummary& own,
                                                  const wire::GossipDelta& delta);

}  // namespace dynamo
