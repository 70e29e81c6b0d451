// Reads all records that are left in the data directory of a stopped node, or in one shard, without
// changing a file. This is the only part of the daemon that a tool links: dyn-repair salvage.
//
// Shape:   the log, the hints and one partition are in memory at a time
// Threads: one owner at a time
// Errors:  bad_request (no shard there), refused (a daemon runs on it, or a newer format), storage
#pragma once

#include <filesystem>
#include <functional>
#include <string>
#include <string_view>

#include "dynamo/dump.h"

namespace dynamo {

/// Is told the results in order. An error ends the salvage.
struct SalvageOutput {
    std::function<Result<void>(const DumpHead& head, const DumpOrigin& origin)> head;
    /// Records come in the order of a dump; hints are merged into them.
    std::function<Result<void>(std::string_view key, const KeyState& state)> record;
    /// The key is known, but its value is damaged, or some of its versions may be missing.
    std::function<void(std::string_view key, const std::string& why)> damaged_key;
    /// Keys may be missing whose names are unknown. Called once per partition.
    std::function<void(unsigned partition, const std::string& why)> incomplete_partition;
    std::function<void(const std::string& text)> remark;
    /// `share` is from 0 to 1.
    std::function<Result<void>(double share)> progress;
};

[[nodiscard]] Result<void> salvage_directory(const std::filesystem::path& directory,
                                             const SalvageOutput& output);

}  // namespace dynamo
