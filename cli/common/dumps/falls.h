// Finds the places in a folder of dumps where most keys have disappeared. The dumps before such a
// fall may be the last ones that have the data.
//
// Threads: one owner
// Errors:  none; a dump whose keys cannot be counted is left out
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/common/dumps/folder.h"

namespace dynamo::cli {

struct CountedDump {
    const FoundDump* dump = nullptr;
    std::uint64_t live_keys = 0;
};

struct Fall {
    /// One or two, the older first: the later one may have been running during the accident.
    std::vector<CountedDump> before;
    CountedDump after;
    /// Returns the warning, with the next steps.
    [[nodiscard]] std::string text(const std::string& folder) const;
};

/// Returns those that no later dump has accepted. They point into `folder`.
[[nodiscard]] std::vector<Fall> find_falls(const DumpFolder& folder);

}  // namespace dynamo::cli
