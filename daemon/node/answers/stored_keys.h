// Lists the keys with a prefix that this node stores, whatever for.
//
// Shape:   a page has the limits of inspect.h
// Threads: event loop only
#pragma once

#include "daemon/node/answers/view.h"
#include "libdynamo/wire/client_messages.h"

namespace dynamo {

[[nodiscard]] Result<wire::StoredKeysReply> answer(const NodeView& node,
                                                   const wire::StoredKeysRequest& request);

}  // namespace dynamo
