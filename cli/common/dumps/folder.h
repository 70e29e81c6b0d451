// Finds the chains of dumps in a folder by their heads; the names do not matter.
//
// Threads: one owner
// Errors:  bad_request for a folder that cannot be read or has no such state; corrupt
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/kv/key_scope.h"
#include "dynamo/dump.h"

namespace dynamo::cli {

struct FoundDump {
    std::string path;
    DumpHead head;
    DumpOrigin origin;
    KeyScope scope;
    bool is_of_limited_client = false;
    std::uint64_t bytes = 0;
    /// Returns false for what is only a part of the cluster's state: a salvage, or NAME.incomplete.
    [[nodiscard]] bool is_backup() const;
};
[[nodiscard]] Result<FoundDump> find_dump(const std::string& path);

/// Adds ended_ms and live_keys; null if they are unknown.
void put_end(nlohmann::ordered_json& object, const DumpEnd& end);

/// Dumps that follow each other, the oldest first. If that is incremental, there is a gap before
/// it.
using FoundChain = std::vector<FoundDump>;
[[nodiscard]] std::vector<std::string> paths_of(const FoundChain& chain);

[[nodiscard]] bool is_folder(const std::string& path);

struct DumpFolder {
    std::string path;
    std::vector<FoundDump> dumps;    ///< the oldest first
    std::vector<Error> unreadable;   ///< files that look like dumps, or are named so
    std::int64_t unreadable_ms = 0;  ///< when the last of those, the latest, was written

    [[nodiscard]] static Result<DumpFolder> read(const std::string& path);
    /// Returns the folder that has this file; an empty one if it cannot be read.
    [[nodiscard]] static DumpFolder around(const std::string& file);

    [[nodiscard]] FoundChain chain_to(const FoundDump& last) const;
    /// Returns the chain of each backup that no other continues, by the time of that backup.
    [[nodiscard]] std::vector<FoundChain> chains() const;
    /// Returns the whole chain of the last backup, or of the last one that had ended at that time.
    /// The exact time of its start names a dump too.
    [[nodiscard]] Result<FoundChain> state_at(std::optional<std::int64_t> wall_ms) const;
};

/// Returns whether `link` has only the changes since `older`.
[[nodiscard]] bool continues(const FoundDump& link, const FoundDump& older);
/// Returns whether both are of the same keys of one cluster.
[[nodiscard]] bool has_same_keys(const FoundDump& one, const FoundDump& other);

}  // namespace dynamo::cli
