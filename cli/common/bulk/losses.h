// What the tools say about lost partitions (dyn-repair(1), lost).
//
// Threads: any
#pragma once

#include <set>

#include "cli/common/io/exit.h"
#include "cli/common/tool/options.h"

namespace dynamo::cli {

/// Returns the error for a listing that has passed a lost partition.
[[nodiscard]] Error lost_keys_error();
/// Returns the error for a listing that -r has let pass with few owners.
[[nodiscard]] Error few_owners_error();
/// Reports that keys may be missing. Returns `exit` if it is a failure, otherwise 7.
[[nodiscard]] int report_lost_keys(const Reporter& reporter, int exit);
/// Reports that the query for losses has failed. Returns 7.
[[nodiscard]] int report_unknown_losses(const Reporter& reporter, Error error);
/// Returns `exit`, or 7 and a message if one of the partitions may be lost; none stands for all.
/// Equal copies of a lost partition can lack the same keys.
[[nodiscard]] int check_losses(const CommonOptions& common, int exit,
                               const std::set<unsigned>& partitions = {});

}  // namespace dynamo::cli
