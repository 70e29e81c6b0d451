// Lists the keys with a prefix in all partitions of this node, from its index.
//
// Threads: event loop only
// Errors:  storage
#pragma once

#include "daemon/node/answers/view.h"

namespace dynamo {

[[nodiscard]] Result<wire::RangeReply> answer(const NodeView& node,
                                              const wire::RangeRequest& request);
[[nodiscard]] Result<wire::ReverseRangeReply> answer(const NodeView& node,
                                                     const wire::ReverseRangeRequest& request);

}  // namespace dynamo
