// Checks a change that an operator asks for against the ring as all staged changes would make it
// (paper section 4.8.1).
//
// Threads: thread-safe
// Errors:  bad_request: the request is not valid; refused: the ring does not allow it
#pragma once

#include <map>
#include <string>

#include "libdynamo/ring/ring.h"
#include "libdynamo/wire/client_messages.h"

namespace dynamo {

struct CheckedChange {
    MemberOp::Kind kind = MemberOp::Kind::add;
    Member subject;
    std::string note;
    std::map<NodeId, std::uint64_t> kept{};  ///< only for a discard
    PrefixRule rule{};                       ///< only for a change of a rule
    Replication replication{};               ///< only for a change of N, R and W
};

/// Returns whether exactly this change is staged already: a client that got no reply sends its
/// request again.
[[nodiscard]] bool is_staged(const RingState& ring, const wire::StageRequest& request);

[[nodiscard]] Result<CheckedChange> check_change(const RingState& ring,
                                                 const wire::StageRequest& request);

}  // namespace dynamo
