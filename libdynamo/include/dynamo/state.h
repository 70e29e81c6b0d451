// The whole state of a key in a portable form, as backups need it.
//
//     const auto state = client->state("cart:7");          // in one cluster
//     const auto merged = other->merge("cart:7", *state);  // in another, or in the same one later
//
// A state has every version and every write that its holder has seen. So merging it neither
// restores replaced versions nor replaces newer ones.
//
// Threads: thread-safe
// Errors:  bad_request for bytes that are not a state
#pragma once

#include <string>
#include <string_view>

#include "dynamo/diff.h"

namespace dynamo {

/// Returns whether merging `from` into `into` would change it.
[[nodiscard]] Result<bool> would_change(const KeyState& into, const KeyState& from);

/// Returns the state's content as a copy that a node of `ring` could hold; without versions and
/// digest when the state is empty.
[[nodiscard]] Result<HeldCopy> copy_of(const RingView& ring, std::string_view key,
                                       const KeyState& state);

/// Returns the versions that a reader of the state gets at this time, without a context.
/// `latest_only`: as with last write wins.
[[nodiscard]] Result<Got> read_state(const KeyState& state, std::int64_t wall_ms, bool latest_only);

/// Returns the cluster of a context, in the form of RingView::cluster_id; empty when the token is
/// no complete context. Other clusters refuse it.
[[nodiscard]] std::string cluster_of(const ContextToken& context);

}  // namespace dynamo
