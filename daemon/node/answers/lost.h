// Lists the losses of data that this node knows of, and accepts them
// (daemon/node/runtime/losses.h).
//
// Threads: event loop only
// Errors:  storage; bad_request for a partition that the ring does not have
#pragma once

#include "daemon/node/answers/view.h"

namespace dynamo {

[[nodiscard]] Result<wire::LostReply> answer(const NodeView& node,
                                             const wire::LostRequest& request);
[[nodiscard]] Result<wire::AcceptLossReply> answer(const NodeView& node,
                                                   const wire::AcceptLossRequest& request);

}  // namespace dynamo
