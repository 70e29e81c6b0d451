// Waits until a key is present, absent or changed. The cluster need not be up yet.
//
// Threads: one owner; blocks
// Errors:  temporary ones do not end the wait; the last one is returned when the limit is reached
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "cli/common/tool/options.h"
#include "dynamo/types.h"

namespace dynamo::cli {

struct WaitFor {
    std::string what;                                ///< "present", "absent" or "changed"
    std::optional<std::chrono::milliseconds> limit;  ///< none: until interrupted
    ContextToken since;         ///< changed: compare with this context; empty: with the first read
    std::int64_t since_ms = 0;  ///< when that was read, by this host's clock
    unsigned r = 0;
    bool trace = false;
};

/// Returns the read that showed the state; none if the limit was reached or after Ctrl-C.
[[nodiscard]] Result<std::optional<Got>> wait_for_key(const CommonOptions& common,
                                                      const std::string& key, const WaitFor& wait);

}  // namespace dynamo::cli
