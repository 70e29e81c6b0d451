// Whether the disk has room for one more delete.
//
// The engine may log the value that a delete removes. So one batch of deletes can fill the disk
// before the loop measures it again, and a log that cannot be written ends the process.
//
// Threads: the node's
#pragma once

#include "daemon/node/runtime/runtime.h"

namespace dynamo {

[[nodiscard]] inline bool may_deletes_fill_disk(const NodeRuntime& runtime) {
    constexpr std::uint64_t ample_bytes = std::uint64_t{1} << 30;
    return runtime.options.kept_free > 0 &&
           runtime.load.free_bytes < runtime.options.kept_free + ample_bytes;
}

/// Asks the engine, by the limit at which the loop refuses deletes.
[[nodiscard]] inline bool has_space_for_delete(NodeRuntime& runtime) {
    if (!may_deletes_fill_disk(runtime)) return true;
    const auto usage = runtime.storage.usage();
    return !usage || usage->free_bytes >= runtime.options.kept_free / 2;
}

}  // namespace dynamo
