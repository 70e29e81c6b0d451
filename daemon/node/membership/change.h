// Checks a change that an operator asks for against the ring as all staged changes would make it
// (paper section 4.8.1).
//
// Threads: thread-safe
// Errors:  bad_request: the request is not valid; refused: the ring does not allow it
#pragma once

#include <set>

#include "libdynamo/ring/ring.h"
#include "libdynamo/wire/client_messages.h"

namespace dynamo {

/// Returns whether exactly this change is staged already: a client that got no reply sends its
/// request again.
[[nodiscard]] bool is_staged(const RingState& ring, const wire::StageRequest& request);

/// Returns the operation, without its issuer, number, time and caller.
[[nodiscard]] Result<MemberOp> check_change(const RingState& ring,
                                            const wire::StageRequest& request);

/// Returns the members that are to be out.
[[nodiscard]] Result<std::set<NodeId>> check_out(const RingState& ring,
                                                 const wire::CommitOutRequest& request);

}  // namespace dynamo
