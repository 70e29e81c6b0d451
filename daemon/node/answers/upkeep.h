// Lets operators see and control a node's background work (dyn-repair(1)).
//
// Shape:   a page of pairs and a slice of a scrub are bounded
// Threads: event loop only
// Errors:  bad_request for a partition that is not owned here; storage
#pragma once

#include "daemon/node/answers/view.h"

namespace dynamo {

[[nodiscard]] Result<wire::RepairReply> answer(const NodeView& node,
                                               const wire::RepairRequest& request);
[[nodiscard]] Result<wire::ThrottleReply> answer(const NodeView& node,
                                                 const wire::ThrottleRequest& request);
[[nodiscard]] Result<wire::LimitMovesReply> answer(const NodeView& node,
                                                   const wire::LimitMovesRequest& request);
[[nodiscard]] Result<wire::ScrubReply> answer(const NodeView& node,
                                              const wire::ScrubRequest& request);
[[nodiscard]] Result<wire::CheckReply> answer(const NodeView& node,
                                              const wire::CheckRequest& request);

}  // namespace dynamo
