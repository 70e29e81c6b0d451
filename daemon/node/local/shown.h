// What clients see of a stored object, and what of it has to stay for that.
#pragma once

#include <vector>

#include "daemon/node/runtime/runtime.h"
#include "libdynamo/version/siblings.h"

namespace dynamo {

/// Returns the object as readers see it now: tombstones in place of the versions that have ended,
/// one total in place of subtotals. Does not copy an object without any; `room` then stays unused.
[[nodiscard]] const Object& shown(const NodeRuntime& runtime, const Object& object, Object& room);

/// Returns how many differing live values readers of this cluster get now.
[[nodiscard]] std::size_t values_shown(const NodeRuntime& runtime, BytesView key,
                                       const Object& stored);

/// Returns when the last of the values expires that readers get and `among` covers; 0 if one of
/// them never does, none if there is no such value.
[[nodiscard]] std::optional<WallMs> last_expiry(const NodeRuntime& runtime, BytesView key,
                                                const Object& stored, const Clock& among);

/// Returns what has to stay once nothing that the object replaced can come back (reduced() in
/// siblings.h). `ended_by`: versions whose end is not later have ended.
[[nodiscard]] Object purged(const NodeRuntime& runtime, BytesView key, Object object,
                            WallMs ended_by);

/// Returns the versions as they are.
[[nodiscard]] std::vector<wire::VersionReply> versions_of(const Object& object);

}  // namespace dynamo
