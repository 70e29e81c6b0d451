// Prints the records and bytes of partitions, for dyn-ring show.
//
// Threads: thread-safe
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/cluster/print.h"
#include "dynamo/admin.h"

namespace dynamo::cli {

/// By partition; none: no owner has told it.
using PartitionSizes = std::vector<std::optional<PartitionSize>>;

/// Returns one line.
[[nodiscard]] std::string size_line(const std::optional<PartitionSize>& size);
/// Returns the lines with the total and the largest partition.
[[nodiscard]] std::string totals_text(const PartitionSizes& sizes);
/// Returns a row for each partition. `plain_numbers`: bytes without a unit.
[[nodiscard]] Table sizes_table(const RingView& ring, const PartitionSizes& sizes,
                                bool plain_numbers);
/// Returns the fields `records` and `bytes`, which are null if the size is unknown.
[[nodiscard]] nlohmann::ordered_json size_json(const std::optional<PartitionSize>& size);

}  // namespace dynamo::cli
