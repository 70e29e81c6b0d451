// What the tools say about lost partitions (dyn-repair(1), lost).
//
// Threads: any
#pragma once

#include <vector>

#include "cli/common/io/exit.h"
#include "dynamo/admin.h"

namespace dynamo::cli {

/// Returns the error for a listing that has passed a lost partition.
[[nodiscard]] Error lost_keys_error();
/// Returns the error for a listing that -r has let pass with few owners.
[[nodiscard]] Error few_owners_error();
/// Reports that keys may be missing. Returns `exit` if it is a failure, otherwise 7.
[[nodiscard]] int report_lost_keys(const Reporter& reporter, int exit);
/// Returns the lost partitions that the first answering seed knows of; none if it does not tell.
[[nodiscard]] std::vector<PartitionLoss> known_losses(Admin& admin);

}  // namespace dynamo::cli
