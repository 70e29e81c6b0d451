// Stores a run of a load on one owner (libdynamo/admin/run_merger.h is the other end).
//
// The client does the replication: it sends each run to all owners. What needs more than this
// node's own copy, such as a register, a hint or a moving partition, is left to a merge of the key.
//
// Threads: that of the shard
// Errors:  bad_request; busy if the client's ring is outdated; those of storage
#pragma once

#include "daemon/node/local/local_store.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

[[nodiscard]] Result<wire::MergeRunReply> merge_run(NodeRuntime& runtime, LocalStore& store,
                                                    const wire::MergeRunRequest& request);

}  // namespace dynamo
